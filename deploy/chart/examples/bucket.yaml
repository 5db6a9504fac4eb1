# Layers and database dumps in Amazon S3, with an IAM role for service accounts. Only PostgreSQL holds other state.
bucket:
  url: s3://acme-layers/production
  region: eu-central-1
  mode: primary
  credentials: web_identity # for access keys, remove this line and set existingSecret
serviceAccount:
  annotations:
    eks.amazonaws.com/role-arn: arn:aws:iam::111122223333:role/packhouse
storage:
  ephemeral: true
  size: 100Gi
backup:
  enabled: true
  toBucket: true
  recipients: [age1xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx] # replace with your age public key
database:
  existingSecret: packhouse-postgresql
