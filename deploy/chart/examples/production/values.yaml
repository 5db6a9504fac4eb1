# A new production registry on at least three nodes. The cluster needs Traefik, CloudNativePG, the Prometheus operator
# and a metrics server. In Traefik's chart, set ports.websecure.transport.respondingTimeouts.readTimeout to 0.
#
# Copy this file and postgresql.yaml, and replace the names, networks and sizes. Create the namespace and the Secrets
# `registry-tls` and `bucket` as kubernetes.md in the manual shows. Then run:
#
#   kubectl -n packhouse apply -f postgresql.yaml
#   kubectl -n packhouse wait --for=condition=Ready --timeout=15m -f postgresql.yaml
#   helm upgrade --install packhouse deploy/chart -n packhouse -f values.yaml --wait
#
# With Argo CD, first sync the Secrets and postgresql.yaml in a separate Application. The chart's checks need the
# database's Secrets, and run before Argo CD creates any other object of their Application.
#
# Afterward, save the Secrets outside the cluster, and continue with production.md in the manual: single
# sign-on, scanning, rate limits, retention and quotas depend on your organization.
image:
  repository: mirror.example.org/packhouse
ingress:
  enabled: true
  className: traefik
  host: registry.example.org
  tlsSecretName: registry-tls
  annotations:
    traefik.ingress.kubernetes.io/router.entrypoints: websecure # no plain HTTP
service:
  trafficDistribution: PreferSameNode # Traefik bypasses it, and needs retries: see "Losing a node" in the manual
settings:
  gateway.trusted_proxies: 10.244.0.0/16 # Traefik's pods; any pod in this network can claim a client's address
  gateway.proxy_headers: x-forwarded
gateway:
  autoscaling: {enabled: true, min: 3, max: 12} # a higher maximum needs more max_connections in postgresql.yaml
  resources:
    requests: {cpu: 500m}
storage:
  size: 2Ti
  spread: required # each further daemon needs another node
database: # CloudNativePG creates these Secrets and Services
  existingSecret: packhouse-db-app # for the password; its `uri` would not verify the server's name
  caSecret: packhouse-db-ca
  caKey: ca.crt
  url: postgresql://packhouse@packhouse-db-rw:5432/packhouse?sslmode=verify-full
  standby:
    url: postgresql://packhouse@packhouse-db-ro:5432/packhouse?sslmode=verify-full
  embedded:
    image: docker.io/library/postgres:18.7-trixie # for backups and rehearsals; the major version of postgresql.yaml
bucket: # keeps the layers and the dumps outside the cluster
  url: s3://acme-layers/production
  endpoint: https://s3.example.org
  existingSecret: bucket
  mode: primary
backup:
  enabled: true
  toBucket: true
  recipients: [age1xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx] # replace with your age public key
monitoring:
  serviceMonitor: true
  rules: true
  dashboard: true
  labels: {release: prometheus} # the labels that your Prometheus selects
running: {enabled: true, tokenSecret: holds} # protects this cluster's running images of `acme` from retention rules
apply:
  robotTokens: [{robot: acme+holds, secret: holds}]
  document: |
    organizations:
      acme:
        owners: [site-admin]
        robots: {holds: {}}
        package_roles: [{robot: acme+holds, role: read}]
