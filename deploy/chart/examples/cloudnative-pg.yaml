# An external PostgreSQL that CloudNativePG manages. Apply this Cluster first; the operator then creates the Secret below.
#
#   apiVersion: postgresql.cnpg.io/v1
#   kind: Cluster
#   metadata: {name: packhouse-db}
#   spec:
#     instances: 3
#     minSyncReplicas: 1 # so that a failover loses no push
#     maxSyncReplicas: 1
#     bootstrap: {initdb: {database: packhouse, owner: packhouse}}
#     storage: {size: 20Gi}
database:
  existingSecret: packhouse-db-app
  key: uri
  standby: # the operator's Service for the standbys; the password is in the same Secret
    url: postgresql://packhouse@packhouse-db-ro:5432/packhouse
