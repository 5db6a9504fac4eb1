# Clients connect through a Gateway API Gateway named "public", which terminates TLS.
route:
  enabled: true
  host: registry.example.org
  parentRefs:
  - {name: public, namespace: gateways}
