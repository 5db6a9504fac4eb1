# A second site: gateways that read from a standby and a bucket. See high-availability.md in the manual.
site: # after a promotion, remove this section
  name: frankfurt
  primaryUrl: https://registry.example.org
bucket:
  url: s3://acme-layers/production # the first site's bucket, or a replica of it
  region: eu-central-1
  mode: primary
  existingSecret: bucket
database:
  existingSecret: packhouse-postgresql
  key: primary # after a promotion: standby
  standby: {key: standby} # after a promotion, remove this line
secrets:
  encryption: packhouse-encryption # a copy of the first site's Secret
