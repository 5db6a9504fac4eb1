# Adds a scanner for vulnerabilities and signatures. Use it in addition to compose.yaml; see docs/scanner.md.
#
#   docker compose -f compose.yaml -f compose.scanner.yaml up -d --wait

x-scanner: &scanner
  image: ${COMPOSE_PROJECT_NAME}-server
  pull_policy: never
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 20m, max-file: "5"}

services:
  # Registers the scanner, writes its token, and exits.
  scanner-setup:
    <<: *scanner
    command:
      - bash
      - -ec
      - |
        root=/usr/lib/packhouse
        . $$root/deploy/host/lib/common.sh
        token=$$(packhouse-metadb scanner-token --config=/data/packhouse.conf --name scanner-1 --file /token/token)
        install_file /token/token 0600 packhouse <<<"$$token"
    env_file:
      - {path: .env, required: false}
    volumes: ["keeper:/data:ro", "scanner-token:/token"]
    depends_on:
      keeper: {condition: service_healthy}

  # The scanner parses untrusted files, so it gets neither .env nor the network of the database and the storage daemons.
  scanner:
    <<: *scanner
    command: [packhouse-scanner, serve]
    restart: unless-stopped
    mem_limit: ${SCANNER_MEMORY:-4g}
    networks: [scanner]
    environment:
      PACKHOUSE_SCANNER_URL: ${PACKHOUSE_SCANNER_URL:-http://gateway:5000}
      PACKHOUSE_SCANNER_TOKEN_FILE: /token/token
      PACKHOUSE_SCANNER_DIR: /data
      PACKHOUSE_SCANNER_TOOLS: /tools
      # Variables without a value come from .env.
      PACKHOUSE_SCANNER_CA_FILE:
      PACKHOUSE_SCANNER_DATABASE_URL:
      PACKHOUSE_SCANNER_IMAGE_MAX:
      PACKHOUSE_SCANNER_TIMEOUT:
      PACKHOUSE_GATEWAY_OUTGOING_CA:
      PACKHOUSE_GATEWAY_OUTGOING_PROXY:
      PACKHOUSE_GATEWAY_OUTGOING_NO_PROXY:
      PACKHOUSE_LOG_LEVEL:
      PACKHOUSE_LOG_FORMAT:
    volumes:
      - scanner:/data
      - scanner-token:/token:ro
      # The directory with syft, grype and cosign. User 65532 must be able to run them.
      - type: bind
        source: ${SCANNER_TOOLS_DIR:-/opt/packhouse/scanner-tools}
        target: /tools
        read_only: true
    depends_on:
      scanner-setup: {condition: service_completed_successfully}
      gateway: {condition: service_healthy}

  gateway:
    networks: [default, scanner]

networks:
  scanner:

volumes:
  scanner:
  scanner-token:
