# For releases that were installed with this file. Start new ones from production/values.yaml.
# These values use ingress-nginx and an external PostgreSQL, and configure neither a standby nor backups.
image:
  repository: mirror.example.org/packhouse
ingress:
  enabled: true
  host: registry.example.org
  tlsSecretName: registry-tls
storage:
  size: 2Ti
  storageClassName: fast
  spread: required
  nodeSelector: {disks: packhouse}
  tolerations:
  - {key: disks, operator: Exists, effect: NoSchedule}
gateway:
  autoscaling: {enabled: true, min: 3, max: 12}
database:
  existingSecret: packhouse-postgresql # kubectl create secret generic packhouse-postgresql --from-literal=url=postgresql://…?sslmode=verify-full
  caSecret: packhouse-postgresql-ca
settings:
  gateway.trusted_proxies: 10.244.0.0/16 # the ingress-nginx pods
  gateway.proxy_headers: x-forwarded # the headers that ingress-nginx sets
  gateway.blob_max: 20G
