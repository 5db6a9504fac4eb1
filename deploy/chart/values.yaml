# The defaults work if the nodes have the image and the cluster has a default StorageClass.
# values.schema.json rejects values that are not listed here.

# In a subchart, `enabled` is accepted for the dependency's `condition`, and `global` is ignored.
# instanceOverride replaces the release's name in names and labels, so that a release can contain two registries.
instanceOverride: "" # it cannot change after installation
fullnameOverride: "" # the prefix of all object names; it cannot change after installation
commonLabels: {} # for all objects and pods; a change restarts every pod, including PostgreSQL

# For the gateways, keepers, storage daemons and scanners, unless they have their own. labelSelector defaults to the pods
# of that component. Without constraints, gateways prefer different nodes and zones.
topologySpreadConstraints: []

# For `helm test` and all jobs except backups, which have their own values. By default, a job has the node selector,
# node affinity, tolerations and priority of the gateways, the keepers (setup) or PostgreSQL (its pre-upgrade check).
jobs:
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {} # such as sidecar.istio.io/inject: "false"
  podLabels: {}

# CAs that are trusted in addition to the public ones, except for PostgreSQL. Pods read them when they start.
# Example: [{secret: company-ca}, {configMap: trust-bundle, key: bundle.pem}]. The default key is ca.crt.
extraCAs: []

extraObjects: [] # further manifests of the release, as mappings, or as strings that Helm renders as templates

image:
  # Build the image with deploy/image. Then import it on each node, or push it to a registry and set `repository`.
  # Do not use the registry that you are installing: it cannot serve its own image before it starts.
  repository: localhost/packhouse
  tag: "" # default: the chart's appVersion
  digest: "" # sha256:…; takes precedence over the tag
  pullPolicy: IfNotPresent # also applies to PostgreSQL, so a change restarts it
  pullSecrets: [] # names of Secrets; these also apply to PostgreSQL

# The URL at which clients reach the registry. Default: https://HOST, where HOST is ingress.host or route.host.
publicUrl: ""

# Packhouse settings, such as gateway.blob_max: 20Gi. Use any name or alias listed in settings.md in the manual.
settings: {}

apply: # a job runs `packhouse apply` after each installation and upgrade; see apply.md in the manual
  # Prefer a string to a mapping, in which Helm reads 1.10 as 1.1 and `on` as true:
  # document: |
  #   authoritative: true
  #   organizations: {acme: {owners: [site-admin]}}
  prune: false # also removes the objects that an earlier document declared
  takeOver: false # also changes or removes the objects that another configuration manages
  secrets: [] # names of existing Secrets; the document refers to their keys as {file: /secrets/NAME/KEY}
  # Secrets that the job creates, each with a robot's token: as an image pull secret, and under `username` and `token`.
  # Example: {robot: acme+pull, secret: pull}. Optional keys: namespace, and scopes (default: [read:packages]).
  robotTokens: []
  tokenSecret: "" # a Secret whose `token` the job uses; default: that of the user site-admin
  timeoutSeconds: 900 # including the wait for the registry
  extraEnv: [] # variables for {env: NAME} in the document
  podAnnotations: {}
  podLabels: {}

bucket: # stores layers in an S3-compatible bucket or in Azure Blob Storage; see bucket.md in the manual
  url: "" # s3://NAME/PREFIX or azure://ACCOUNT/CONTAINER/PREFIX; the bucket must exist
  endpoint: "" # such as https://s3.example.org; default: Amazon S3, or Azure's public cloud
  region: "" # default: us-east-1
  mode: copy # copy, tier, primary or drain
  credentials: file # `file` reads existingSecret; to use a role, set `web_identity`, `container` or `instance`
  role: "" # the role's ARN or the identity's client ID, unless an annotation of the ServiceAccounts provides it
  existingSecret: "" # a Secret whose `credentials` has the lines AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…, or AZURE_STORAGE_KEY=…
  keys: {} # if that Secret has separate keys: {accessKeyId: KEY, secretAccessKey: KEY}, optionally with sessionToken; for Azure, accountKey or sasToken
  caSecret: "" # a Secret whose ca.crt signed the endpoint's certificate
  redirect: never # which layers clients download directly from the bucket: `never`, `cold` (those not on the disks) or `all`

site: # installs a second site, which runs only gateways; see high-availability.md in the manual
  name: "" # such as frankfurt; remove it after a promotion
  primaryUrl: "" # the URL of the first site, which rejected changes refer to

serviceAccount:
  annotations: {} # for the accounts of gateways, keepers and backups, such as eks.amazonaws.com/role-arn or azure.workload.identity/client-id

storage:
  replicas: 3 # the number of storage daemons, each with its own volume
  size: 50Gi # of each volume; can be increased later
  storageClassName: "" # default: the cluster's default class
  ephemeral: false # true: an emptyDir of that size replaces each volume; requires bucket.mode primary
  zones: [] # zone names; each zone gets `replicas` daemons. Choose them before installation
  zoneLabel: topology.kubernetes.io/zone # the node label that holds the zone; "" allows any node
  spread: preferred # preferred: separate nodes if possible; required: at most one daemon per node
  # OnDelete: the keepers restart outdated daemons one at a time. RollingUpdate: Kubernetes restarts them.
  # Default: OnDelete, or RollingUpdate if secrets.create is false.
  updateStrategy: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  topologySpreadConstraints: []
  affinity: {} # applies in addition to the rules for zones and spread
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

gateway:
  replicas: 2
  workers: 2 # worker processes per gateway
  drain: 10m # how long a stopping gateway waits for running pushes and pulls
  drainDelay: 5s # how long load balancers need to notice that a gateway is stopping
  cacheVolume: {} # volume source for the chunk cache, such as `ephemeral`; the default is an emptyDir
  autoscaling:
    enabled: false
    min: 2
    max: 10
    cpu: 70 # target CPU utilization, in percent of the CPU request
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  topologySpreadConstraints: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

keeper:
  replicas: 2 # keepers share the background work, such as repair and garbage collection
  forgesSecret: "" # a Secret with forges.json and tokens, to sync organizations from GitHub, GitLab or Gitea
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}
  nodeSelector: {}
  tolerations: []
  topologySpreadConstraints: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  extraEnv: [] # extraEnv, extraVolumes and extraVolumeMounts also apply to the setup job, which connects to the database
  extraVolumes: []
  extraVolumeMounts: []

scanner: # scans images for vulnerabilities and verifies signatures; see scanner.md in the manual
  enabled: false
  replicas: 1 # each runs one job at a time, and has its own copy of the vulnerability database
  image: "" # built by `deploy/image --scanner`; default: image.repository with the suffix -scanner, and image.tag
  databaseUrl: https://grype.anchore.io/databases # the source of the vulnerability database, or "off"
  scratchSize: 60Gi # the limit of the emptyDir for that database and for the image that is being scanned
  tokenSecret: "" # a Secret whose `token` is from `packhouse scanner add`; by default the setup job creates one
  # The URL at which the scanner reaches the registry.
  # Default: the gateways' Service, or the public URL if tls.secretName is set.
  url: ""
  caSecret: "" # if a private CA signed the certificate at that URL, a Secret with that CA's ca.crt
  # NetworkPolicy egress rules. The scanner can always reach the gateways and DNS.
  # Default: a rule that opens the ports of `url`, `databaseUrl` and outgoing.proxy.
  egress: []
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 4Gi}
  nodeSelector: {}
  tolerations: []
  topologySpreadConstraints: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}

database:
  existingSecret: "" # a Secret with the URL of an external PostgreSQL; without it, the chart runs one PostgreSQL pod
  key: url # the key of the URL in that Secret
  # If that Secret has separate keys instead, the URL without the password. $(KEY) inserts the value of a key, as in
  # postgresql://$(host):$(port)/packhouse?sslmode=require
  url: ""
  userKey: "" # the key of the user name, unless `url` contains it
  passwordKey: password # the key of the password for `url` and standby.url
  directKey: "" # if that URL leads to a connection pooler, the key of a URL that bypasses it; backups and restores use it
  readKey: "" # the key of the URLs of external standbys that share the lookups of pulls, separated by spaces
  readFromStandby: false # true: the server in `standby` shares the lookups of pulls instead
  caSecret: "" # a Secret whose ca.crt signed the external server's certificate
  caKey: "" # mount only this key of that Secret, as ca.crt; set it if the Secret also holds the CA's private key
  evictable: true # false: a node drain waits until you delete the bundled PostgreSQL's pod, so that you choose the time of the outage
  standby: # gateways serve pulls from a standby while the primary is down; set one of these values
    enabled: false # adds a standby to the bundled PostgreSQL, with the values of `embedded`; a change restarts the primary
    url: "" # the URL of an external standby, without the password
    key: "" # the key of an external standby's complete URL in existingSecret
  embedded: # the bundled PostgreSQL; a change restarts it
    # For a new installation, set docker.io/library/postgres:18.7-trixie. The default never changes, because that would
    # restart the database during an upgrade, and another major version cannot read its data.
    image: docker.io/library/postgres:17.6-bookworm
    parameters: {} # such as shared_buffers: 256MB; huge_pages is off by default
    shmSize: "" # the size of /dev/shm, for parallel queries; default: the container runtime's, usually 64Mi
    size: 10Gi
    storageClassName: ""
    resources:
      requests: {cpu: 100m, memory: 256Mi}
      limits: {memory: 1Gi}
    nodeSelector: {}
    tolerations: []
    affinity: {}
    priorityClassName: ""
    podAnnotations: {}
    podLabels: {}
    extraEnv: []
    extraVolumes: []
    extraVolumeMounts: []

secrets:
  create: true # false: create the Secrets yourself; there is then no setup job and no `helm test`
  cluster: "" # a Secret with the cluster keys; used only if `create` is false, which requires it and `encryption`
  encryption: "" # an existing Secret whose `keys` encrypt the secrets in the database; by default one is created

tls:
  secretName: "" # a Secret with tls.crt and tls.key; the gateways then serve HTTPS

ingress:
  enabled: false
  className: nginx # such as traefik; "" selects the cluster's default class
  host: "" # the public URL becomes https://HOST; for an ingress without TLS, set publicUrl to http://HOST
  tlsSecretName: ""
  extraHosts: [] # such as {host: mirror.example.org}, optionally with its own tlsSecretName
  annotations: {}

route: # a Gateway API HTTPRoute
  enabled: false
  host: ""
  extraHosts: [] # further host names
  parentRefs: []
  # By default, requests have no time limit, because a push can take long. For a controller that rejects the field, set {}.
  # timeouts: {request: 0s, backendRequest: 0s}
  annotations: {}
  backendTls: # the BackendTLSPolicy that is created if tls.secretName is set
    enabled: true
    hostname: "" # a name in the certificate; default: host
    caConfigMap: "" # a ConfigMap whose ca.crt signed the certificate; default: the system's CAs

service:
  type: ClusterIP # or LoadBalancer or NodePort, which require tls.secretName or publicUrl
  nodePort: 0 # 0: Kubernetes chooses the port
  clusterIP: "" # a fixed address; it cannot change after installation
  externalTrafficPolicy: "" # Local preserves the clients' addresses for the audit log and the rate limits
  trafficDistribution: "" # PreferSameNode or PreferSameZone (Kubernetes 1.34), or PreferClose (1.31); omitted on older versions
  loadBalancerIP: ""
  loadBalancerClass: "" # it cannot change while the type is LoadBalancer
  loadBalancerSourceRanges: [] # the networks that may connect
  annotations: {}

preflight: # jobs that check the images, settings and Secrets before an upgrade changes anything
  enabled: true
  timeoutSeconds: 240 # per job, including the image pull; keep it below Helm's --timeout
  podAnnotations: {}
  podLabels: {}

networkPolicy:
  enabled: true
  monitoringNamespace: monitoring # the namespace whose pods may scrape metrics

backup: # scheduled database dumps, on a separate volume; without backups, `packhouse status` fails after two days
  enabled: false
  schedule: "0 3 * * *"
  keep: 7 # days to keep dumps, of which at least three remain; deleted layers stay on disk one day longer than this
  toBucket: false # also uploads each dump to the bucket; needs recipients or unencrypted
  recipients: [] # age public keys (age1…) to which dumps are encrypted
  unencrypted: false # uploads dumps without recipients, which reveals metadata and password hashes
  size: 20Gi
  storageClassName: ""
  image: "" # needs a pg_dump at least as new as the server; default: database.embedded.image
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

outgoing: # connections to other registries, identity providers, webhook receivers and forges
  proxy: "" # such as http://proxy.example.org:3128
  proxySecret: "" # a Secret whose `url` is the proxy's URL; use it instead of `proxy` if the URL contains a password
  noProxy: [] # domains, addresses and networks that are reached directly
  remoteNetworks: [] # private addresses and networks that caches and replication rules may connect to
  caSecret: "" # a Secret whose ca.crt replaces the system's CAs; to keep them, use extraCAs

running: # periodically places holds on the images that run in this cluster, so that retention rules and caches keep them
  enabled: false # requires a public URL; the job gets permission to list the pods of all namespaces
  schedule: "17 */6 * * *"
  cluster: kubernetes # the name that identifies this cluster's holds in the registry; a second site's default is site.name
  tokenSecret: "" # a Secret whose `token` has the scope read:packages; the token's owner needs a role on the packages of the running images
  caSecret: "" # if a private CA signed the certificate at publicUrl, a Secret with that CA's ca.crt

monitoring: # serviceMonitor and rules require the Prometheus operator
  serviceMonitor: false # a ServiceMonitor that scrapes all pods
  rules: false # a PrometheusRule with the alerts
  dashboard: false # a ConfigMap with the dashboard, for Grafana's sidecar
  labels: {} # labels that the operator and the sidecar select, such as release: prometheus

# The user and group of all pods. Set it to null on OpenShift, which assigns them.
runAsUser: 65532
