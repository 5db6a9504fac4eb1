# Separates a copy of a registry from the original. Pass this file to Helm after the original's values; see "Rehearsing
# a recovery" in kubernetes-operations.md.

# The bundled PostgreSQL replaces an external one.
database:
  existingSecret: ""
  key: url
  url: ""
  userKey: ""
  directKey: ""
  readKey: ""
  readFromStandby: false
  caSecret: ""
  standby: {enabled: false, url: "", key: ""}
settings: {database.pooled: false, bucket.read_only: true}
storage: {ephemeral: false}
backup: {schedule: "0 0 31 2 *"} # never; keep it and bucket.read_only, by which a restore recognizes a rehearsal

# The original keeps its addresses.
publicUrl: ""
ingress: {enabled: false}
route: {enabled: false}
service:
  type: ClusterIP
  nodePort: 0
  clusterIP: ""
  externalTrafficPolicy: ""
  loadBalancerIP: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  annotations: null

# These act outside the namespace.
apply: {document: "", robotTokens: []}
extraObjects: []
monitoring: {serviceMonitor: false, rules: false, dashboard: false}
running: {enabled: false}
scanner: {enabled: false}
