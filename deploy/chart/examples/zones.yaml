# Two storage daemons in each of three zones. Every layer has a replica in each zone.
storage:
  replicas: 2
  zones: [zone-a, zone-b, zone-c]
service:
  type: LoadBalancer
tls:
  secretName: registry-tls
publicUrl: https://registry.example.org
