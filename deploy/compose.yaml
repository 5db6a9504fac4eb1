# A complete registry on one Docker host: run `docker compose up` in this directory.
# Put settings in a file named .env next to this one; see docs/compose.md.
name: packhouse

x-container: &container
  restart: unless-stopped
  init: true
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 1m
  logging:
    driver: json-file
    options: {max-size: 20m, max-file: "5"}

x-build: &build
  context: ..
  dockerfile: deploy/Dockerfile
  args:
    BASE_IMAGE: ${PACKHOUSE_BASE_IMAGE:-debian:13}

x-healthcheck: &healthcheck
  test: [CMD, curl, -sS, --fail-with-body, --noproxy, "*", "http://127.0.0.1:9090/readyz"]
  interval: 5s
  timeout: 5s
  start_period: 2m

x-packhouse: &packhouse
  <<: *container
  # The setup service builds this image.
  image: ${COMPOSE_PROJECT_NAME}-server
  pull_policy: never
  env_file:
    - {path: .env, required: false}
  environment:
    PACKHOUSE_DEPLOYMENT: compose
    PACKHOUSE_DIR: /data
    PACKHOUSE_BIND: ${PACKHOUSE_BIND:-127.0.0.1}
    PACKHOUSE_URL: ${PACKHOUSE_GATEWAY_PUBLIC_URL:-http://localhost:${PACKHOUSE_PORT:-5080}}
  healthcheck: *healthcheck

x-storage: &storage
  <<: *packhouse
  depends_on:
    setup: {condition: service_completed_successfully}

x-volumes: &volumes
  <<: *packhouse
  entrypoint: [volumes]
  restart: "no"
  network_mode: none
  healthcheck: {disable: true}
  volumes:
    - database:/volumes/database
    - keeper:/volumes/keeper
    - gateway:/volumes/gateway
    - storage-1:/volumes/storage-1
    - storage-2:/volumes/storage-2
    - storage-3:/volumes/storage-3

services:
  # Generates the secrets, gives each service the ones that it needs, and exits.
  setup:
    <<: *volumes
    build: *build
    command: [setup]

  # For `docker compose run volumes backup|verify|restore`. The backup goes to stdout and must not be logged.
  volumes:
    <<: *volumes
    profiles: [tools]
    logging: {driver: none}

  database:
    <<: *container
    build: {<<: *build, target: database}
    command: [database, start, "--max_connections=${POSTGRES_MAX_CONNECTIONS:-100}"]
    shm_size: 256m
    volumes: ["database:/data"]
    healthcheck:
      <<: *healthcheck
      test: [CMD, pg_isready, -h, 127.0.0.1]
      start_period: 1h # crash recovery can be slow
    depends_on:
      setup: {condition: service_completed_successfully}

  keeper:
    <<: *packhouse
    command: [start, keeper]
    volumes: ["keeper:/data"]
    depends_on:
      database: {condition: service_healthy}

  storage-1:
    <<: *storage
    command: [start, storage, --storage.name=storage-1]
    volumes: ["storage-1:/data"]

  storage-2:
    <<: *storage
    command: [start, storage, --storage.name=storage-2]
    volumes: ["storage-2:/data"]

  storage-3:
    <<: *storage
    command: [start, storage, --storage.name=storage-3]
    volumes: ["storage-3:/data"]

  gateway:
    <<: *packhouse
    command: [start, gateway]
    ports: ["${PACKHOUSE_BIND:-127.0.0.1}:${PACKHOUSE_PORT:-5080}:5000"]
    volumes: ["gateway:/data"]
    depends_on:
      keeper: {condition: service_healthy}
      # The registry also works without one of the storage daemons.
      storage-1: {condition: service_healthy, required: false}
      storage-2: {condition: service_healthy, required: false}
      storage-3: {condition: service_healthy, required: false}

volumes:
  database:
  keeper:
  gateway:
  storage-1:
  storage-2:
  storage-3:
