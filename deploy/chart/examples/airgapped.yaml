# An air-gapped cluster: both images come from an internal registry, and no pod may use the Kubernetes API.
# The chart therefore cannot create its Secrets. Create them before you install:
#
#   PASSWORD=$(openssl rand -hex 24)
#   kubectl -n packhouse create secret generic packhouse-database --from-literal=password=$PASSWORD \
#     --from-literal=url=postgresql://packhouse:$PASSWORD@packhouse-database:5432/packhouse
#   KEEPER=$(podman run --rm --user 0 -v .:/keys mirror.example.org/packhouse:0.8.0 \
#     packhouse-metadb key --cluster.key_file=/keys/keeper.key)
#   kubectl -n packhouse create secret generic packhouse-cluster --from-file=keeper.key \
#     --from-literal=keeper_keys=$KEEPER --from-literal=token=$(openssl rand -hex 24)
#   kubectl -n packhouse create secret generic packhouse-encryption --from-literal=keys=$(openssl rand -hex 32)
image:
  repository: mirror.example.org/packhouse
  pullSecrets: [mirror]
database:
  embedded:
    image: mirror.example.org/postgres:18.7-trixie # an existing installation must keep its major version
secrets:
  create: false
  cluster: packhouse-cluster
  encryption: packhouse-encryption
