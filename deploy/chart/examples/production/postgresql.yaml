# The database for values.yaml in this directory. Requires the CloudNativePG operator, version 1.28 or later.
# It is separate from the release, so that neither a rollback nor an uninstall can delete it.
apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: packhouse-db
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  instances: 3
  # Backups and rehearsals use the chart's database.embedded.image. Keep both images at the same major version.
  # In an existing Cluster, another major version starts an offline upgrade.
  imageName: ghcr.io/cloudnative-pg/postgresql:18-standard-trixie
  affinity: {podAntiAffinityType: required, topologyKey: kubernetes.io/hostname}
  postgresql:
    synchronous:
      method: any
      number: 1
      dataDurability: required # pushes fail while both standbys are down
      # Promote only a standby that has every commit. Packhouse cannot compare the standbys behind a Service.
      failoverQuorum: true
    parameters:
      # 6 for each of 24 gateway workers and 2 keepers, twice that during an upgrade, and a reserve
      max_connections: "400"
      shared_buffers: 1GB
  smartShutdownTimeout: 5 # by default, a stopping server waits three minutes for the registry's open connections
  bootstrap:
    initdb: {database: packhouse, owner: packhouse, dataChecksums: true}
  storage: {size: 50Gi}
  resources:
    requests: {cpu: "1", memory: 4Gi}
    limits: {memory: 4Gi}
