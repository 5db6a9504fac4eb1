# For releases that were installed with this file. Start new ones from production/values.yaml.
# If your Cluster has minSyncReplicas and maxSyncReplicas, a failover can lose pushes. Replace them with
# `postgresql.synchronous` from production/postgresql.yaml.
database:
  existingSecret: packhouse-db-app
  key: uri
  standby: # the operator's Service for the standbys; the password is in the same Secret
    url: postgresql://packhouse@packhouse-db-ro:5432/packhouse
