---
# Source: packhouse/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: packhouse-database
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: database
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: database
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 5432, protocol: TCP}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: gateway
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: keeper
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: setup
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: preflight
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: backup
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: backup-tools
---
# Source: packhouse/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: packhouse-gateway
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: gateway
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 5000, protocol: TCP}]
  - ports: [{port: 9090, protocol: TCP}]
    from:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
---
# Source: packhouse/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: packhouse-keeper
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: keeper
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 7000, protocol: TCP}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: storage
  - ports: [{port: 9090, protocol: TCP}]
    from:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
---
# Source: packhouse/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: packhouse-preflight
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: preflight
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: preflight
  policyTypes: [Ingress]
---
# Source: packhouse/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: packhouse-setup
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: setup
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: setup
  policyTypes: [Ingress]
---
# Source: packhouse/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: packhouse-storage
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: storage
  policyTypes: [Ingress]
  ingress:
  - ports: [{port: 7001, protocol: TCP}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: gateway
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: keeper
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: storage
  - ports: [{port: 7002, protocol: TCP}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: gateway
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: keeper
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: storage
  - ports: [{port: 7003, protocol: TCP}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: gateway
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: keeper
  - ports: [{port: 7004, protocol: TCP}]
    from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: gateway
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: packhouse
          app.kubernetes.io/instance: packhouse
          app.kubernetes.io/component: keeper
  - ports: [{port: 9090, protocol: TCP}]
    from:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
---
# Source: packhouse/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: packhouse-test
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: test
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: test
  policyTypes: [Ingress]

---
# Source: packhouse/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: packhouse-storage
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: storage
---
# Source: packhouse/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: packhouse-gateway
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: gateway
---
# Source: packhouse/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: packhouse-keeper
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: keeper
---
# Source: packhouse/templates/disruption.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: packhouse-database
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: database
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/name: packhouse
    matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [database, standby]}]

---
# Source: packhouse/templates/rollout.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: packhouse-keeper
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
automountServiceAccountToken: false
---
# Source: packhouse/templates/setup.yaml
# Creates the Secrets once, through the Kubernetes API. They are not part of the release, so an upgrade does not change
# them, and an uninstall keeps them together with the volumes whose passwords they hold.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: packhouse-setup
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: setup
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
automountServiceAccountToken: false
---
# Source: packhouse/templates/database.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: packhouse-database
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: database
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
data:
  start: |
    # Starts PostgreSQL in the pod of the chart; $PASSWORD is that of the role packhouse, the arguments are for PostgreSQL.
    # If $REPLICATION is set, standbys can connect with that role.
    # shellcheck shell=sh
    set -eu
    
    major=$(postgres -V | sed 's/[^0-9]*\([0-9]*\).*/\1/')
    folder=/data/postgresql-$major
    
    # Never begins an empty database beside a full one.
    for other in /data/postgresql-*; do
    	if [ -d "$other" ] && [ "$other" != "$folder" ]; then
    		echo "the volume has a database of PostgreSQL ${other##*-}, and this image is PostgreSQL $major:" \
    			"take an image of ${other##*-} again (database.embedded.image), or dump and restore" >&2
    		exit 1
    	fi
    done
    
    # With the default, huge_pages=try, PostgreSQL gets SIGBUS on a node that has huge pages but grants the container none.
    # initdb accepts settings from version 16.
    initdb_setting=
    [ "$major" -lt 16 ] || initdb_setting=--set=huge_pages=off
    
    # In single-user mode a statement is a line, and PostgreSQL listens nowhere.
    run() {
    	postgres --single -c exit_on_error=on -c huge_pages=off -D "$@" >/dev/null
    }
    
    # add_rule DATA RULE: adds a line to pg_hba.conf, atomically and durably
    add_rule() {
    	! grep -qxF "$2" "$1/pg_hba.conf" || return 0
    	echo "$2" | cat "$1/pg_hba.conf" - >"$1/pg_hba.new"
    	sync "$1/pg_hba.new"
    	mv "$1/pg_hba.new" "$1/pg_hba.conf"
    	sync "$1"
    }
    
    if [ ! -d "$folder" ]; then
    	rm -rf /data/new # of a start that was interrupted
    	initdb -D /data/new -U postgres --data-checksums --encoding=UTF8 --locale=C.UTF-8 --auth-local=reject \
    		--auth-host=scram-sha-256 ${initdb_setting:+"$initdb_setting"}
    	add_rule /data/new 'host all all all scram-sha-256'
    	printf '%s\n' 'CREATE ROLE packhouse LOGIN' 'CREATE DATABASE packhouse OWNER packhouse' | run /data/new postgres
    	mv /data/new "$folder"
    	sync /data
    fi
    chmod 0700 "$folder" # Kubernetes gives the group rights, which PostgreSQL refuses
    # After a kill it names process 1, which is this shell now. The volume belongs to this pod alone.
    rm -f "$folder/postmaster.pid"
    
    attribute=NOREPLICATION
    if [ -n "${REPLICATION-}" ]; then
    	attribute=REPLICATION
    	add_rule "$folder" 'host replication packhouse all scram-sha-256'
    fi
    
    # Each time, so that another password needs only another Secret and a restart. Without the arguments, the checkpoint
    # of this run would remove WAL that a standby needs.
    printf "ALTER ROLE packhouse $attribute PASSWORD '%s'\n" "$(printf %s "$PASSWORD" | sed "s/'/''/g")" |
    	run "$folder" "$@" postgres
    
    # Docker Compose leaves this file when it restores the volume.
    if [ -e /data/restored.sql ]; then
    	run "$folder" -j "$@" packhouse </data/restored.sql
    	rm /data/restored.sql
    	sync /data
    fi
    
    exec postgres -D "$folder" --listen_addresses='*' --unix_socket_directories='' --wal_compression=lz4 \
    	--idle_in_transaction_session_timeout=60s --jit=off --huge_pages=off "$@"
---
# Source: packhouse/templates/preflight.yaml
# The checks before the next upgrade or rollback read this list. Its name does not depend on fullnameOverride.
apiVersion: v1
kind: ConfigMap
metadata:
  name: packhouse-deployed-daemons
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
data:
  daemons: packhouse-storage-0,packhouse-storage-1,packhouse-storage-2
---
# Source: packhouse/templates/database.yaml
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-packhouse-database-0
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: database
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
---
# Source: packhouse/templates/storage.yaml
# The chart creates the claims so that they can be resized: a StatefulSet's claim template is immutable.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-packhouse-storage-0
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 50Gi}}
---
# Source: packhouse/templates/storage.yaml
# The chart creates the claims so that they can be resized: a StatefulSet's claim template is immutable.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-packhouse-storage-1
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 50Gi}}
---
# Source: packhouse/templates/storage.yaml
# The chart creates the claims so that they can be resized: a StatefulSet's claim template is immutable.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-packhouse-storage-2
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 50Gi}}
---
# Source: packhouse/templates/rollout.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: packhouse-keeper
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
rules:
- {"apiGroups":["apps"],"resources":["statefulsets"],"verbs":["list"]}
- {"apiGroups":[""],"resources":["pods"],"verbs":["list"]}
- {"apiGroups":[""],"resourceNames":["packhouse-storage-0","packhouse-storage-1","packhouse-storage-2"],"resources":["pods"],"verbs":["delete"]}
---
# Source: packhouse/templates/setup.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: packhouse-setup
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: setup
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
rules:
- {"apiGroups":[""],"resources":["secrets"],"verbs":["create"]}
- {"apiGroups":[""],"resourceNames":["packhouse-admin"],"resources":["secrets"],"verbs":["get"]}
- {"apiGroups":["apps"],"resourceNames":["packhouse-database"],"resources":["statefulsets"],"verbs":["get"]}
- {"apiGroups":[""],"resourceNames":["packhouse-database-0"],"resources":["pods"],"verbs":["get","delete"]}
---
# Source: packhouse/templates/rollout.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: packhouse-keeper
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: packhouse-keeper}
subjects:
- {kind: ServiceAccount, name: packhouse-keeper}

---
# Source: packhouse/templates/setup.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: packhouse-setup
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: setup
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: packhouse-setup}
subjects:
- {kind: ServiceAccount, name: packhouse-setup}
---
# Source: packhouse/templates/database.yaml
apiVersion: v1
kind: Service
metadata:
  name: packhouse-database
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: database
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  selector:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: database
  ports:
  - {name: postgresql, port: 5432, targetPort: postgresql, protocol: TCP}
---
# Source: packhouse/templates/gateway.yaml
apiVersion: v1
kind: Service
metadata:
  name: packhouse-gateway
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  type: ClusterIP
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: gateway
  ports:
  - name: http
    port: 80
    targetPort: users
    protocol: TCP
---
# Source: packhouse/templates/keeper.yaml
# Storage daemons register with every keeper, and must reach a keeper before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: packhouse-keepers
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
  ports:
  - {name: announce, port: 7000, targetPort: announce, protocol: TCP}
---
# Source: packhouse/templates/storage.yaml
# Gives each pod a DNS name, by which gateways find it while the primary database is down. It becomes ready only after that.
apiVersion: v1
kind: Service
metadata:
  name: packhouse-storage
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
  ports:
  - {name: private, port: 9090, targetPort: private, protocol: TCP}
---
# Source: packhouse/templates/gateway.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: packhouse-gateway
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: gateway
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: gateway
  template:
    metadata:
      labels:
        app.kubernetes.io/name: packhouse
        app.kubernetes.io/instance: packhouse
        app.kubernetes.io/component: gateway
      annotations:
        kubectl.kubernetes.io/default-container: gateway
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 615
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: gateway
            app.kubernetes.io/instance: packhouse
            app.kubernetes.io/name: packhouse
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: gateway
            app.kubernetes.io/instance: packhouse
            app.kubernetes.io/name: packhouse
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      initContainers:
      - name: migrate
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command: [packhouse-metadb, migrate, --wait=10m]
        env:
        - name: PACKHOUSE_DATABASE_URL
          valueFrom: {secretKeyRef: {name: packhouse-database, key: url}}
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
      containers:
      - name: gateway
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command: [packhouse-gateway]
        args:
        - --gateway.name=$(POD_NAME)
        - "--gateway.bind=0.0.0.0,::"
        - --gateway.port=5000
        - --gateway.private=*:9090
        - --gateway.cache_dir=/var/cache/packhouse/chunks
        - --gateway.workers=2
        - --gateway.drain_delay=5s
        - --gateway.drain_timeout=10m
        - --cluster.key_file=/run/packhouse/key # generated by each pod; storage daemons learn its public key from the database
        env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - {name: PACKHOUSE_CLUSTER_KEY_TEMPORARY, value: "on"}
        - {name: PACKHOUSE_GATEWAY_PLAIN_HTTP, value: "on"} # the chart itself checks how the Service is exposed
        - {name: PACKHOUSE_GATEWAY_STORAGE_DOMAIN, value: packhouse-storage}
        - name: RELEASE_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: PACKHOUSE_DEPLOYMENT
          value: kubernetes/$(RELEASE_NAMESPACE)/packhouse-keeper
        - name: PACKHOUSE_DATABASE_URL
          valueFrom: {secretKeyRef: {name: packhouse-database, key: url}}
        - {name: PACKHOUSE_CLUSTER_SECRETS_KEY_FILE, value: /etc/packhouse/encryption/keys}
        ports:
        - {name: users, containerPort: 5000, protocol: TCP}
        - {name: private, containerPort: 9090, protocol: TCP}
        # A started gateway leaves the Service only if another one is healthy, so that clients get 503 instead of a refused connection while the database is down.
        startupProbe:
          exec:
            command:
            - sh
            - -c
            - |
              says=$(curl -sS -m 1 localhost:9090/readyz 2>&1)
              echo "$says"
              echo "$says" | grep -qv -e '^ok$' -e 'was restored or replaced' || exit 0
              read -r now _ </proc/uptime
              began=$(cut -d ' ' -f 22 /proc/1/stat) # in hundredths of a second
              [ $((${now%.*} - began / 100)) -gt 60 ] && curl -fsS -m 1 -o /dev/null localhost:9090/readyz
          periodSeconds: 1
          timeoutSeconds: 3
          failureThreshold: 600
        livenessProbe:
          httpGet: {path: /livez, port: private}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet: {path: "/readyz?for=service", port: private}
          periodSeconds: 2
          timeoutSeconds: 3
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 100m
            memory: 128Mi
        volumeMounts:
        - {name: keys, mountPath: /run/packhouse}
        - {name: chunk-cache, mountPath: /var/cache/packhouse}
        - {name: encryption, mountPath: /etc/packhouse/encryption, readOnly: true}
      volumes:
      - {name: keys, emptyDir: {medium: Memory}}
      - name: chunk-cache # no sizeLimit by default, because the kubelet would evict the pod; gateway.cache_size is the limit
        emptyDir: {}
      - name: encryption
        secret: {secretName: packhouse-encryption, optional: true}

---
# Source: packhouse/templates/keeper.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: packhouse-keeper
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: keeper
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: keeper
  template:
    metadata:
      labels:
        app.kubernetes.io/name: packhouse
        app.kubernetes.io/instance: packhouse
        app.kubernetes.io/component: keeper
      annotations:
        kubectl.kubernetes.io/default-container: keeper
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      serviceAccountName: packhouse-keeper
      serviceAccount: packhouse-keeper # Kubernetes fills in this alias; unless Helm manages it, a rollback cannot unset the account
      automountServiceAccountToken: true
      initContainers:
      - name: migrate
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command: [packhouse-metadb, migrate, --wait=10m]
        env:
        - name: PACKHOUSE_DATABASE_URL
          valueFrom: {secretKeyRef: {name: packhouse-database, key: url}}
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
      containers:
      - name: keeper
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - |
          case $POD_IPS in *:*) any='[::]' ;; *) any=0.0.0.0 ;; esac
          exec packhouse-metadb serve "--keeper.bind=$any:7000" "$@"
        - keeper
        args:
        - --keeper.private=*:9090
        - --cluster.daemons=packhouse-storage-0,packhouse-storage-1,packhouse-storage-2
        - --keeper.storage_pods=app.kubernetes.io/name=packhouse,app.kubernetes.io/instance=packhouse,app.kubernetes.io/component=storage
        env:
        - name: POD_IPS
          valueFrom: {fieldRef: {fieldPath: status.podIPs}}
        - name: RELEASE_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        - name: PACKHOUSE_DEPLOYMENT
          value: kubernetes/$(RELEASE_NAMESPACE)/packhouse-keeper
        - name: PACKHOUSE_DATABASE_URL
          valueFrom: {secretKeyRef: {name: packhouse-database, key: url}}
        - {name: PACKHOUSE_CLUSTER_SECRETS_KEY_FILE, value: /etc/packhouse/encryption/keys}
        - {name: PACKHOUSE_CLUSTER_KEY_FILE, value: /etc/packhouse/keys/keeper.key}
        - name: PACKHOUSE_CLUSTER_KEEPER_KEYS
          valueFrom: {secretKeyRef: {name: packhouse-cluster, key: keeper_keys}}
        - name: PACKHOUSE_CLUSTER_TOKEN
          valueFrom: {secretKeyRef: {name: packhouse-cluster, key: token}}
        ports:
        - {name: announce, containerPort: 7000, protocol: TCP}
        - {name: private, containerPort: 9090, protocol: TCP}
        startupProbe:
          httpGet: {path: /livez, port: private}
          periodSeconds: 1
          timeoutSeconds: 3
          failureThreshold: 600
        livenessProbe:
          httpGet: {path: /livez, port: private}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          httpGet: {path: /readyz, port: private}
          periodSeconds: 2
          timeoutSeconds: 3
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 50m
            memory: 64Mi
        volumeMounts:
        - {name: keys, mountPath: /etc/packhouse/keys, readOnly: true}
        - {name: encryption, mountPath: /etc/packhouse/encryption, readOnly: true}
      volumes:
      - name: keys
        secret: {secretName: packhouse-cluster, items: [{key: keeper.key, path: keeper.key}]}
      - name: encryption
        secret: {secretName: packhouse-encryption, optional: true}

---
# Source: packhouse/templates/database.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: packhouse-database
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: database
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  replicas: 1
  serviceName: packhouse-database
  selector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: database
  template:
    metadata:
      labels:
        app.kubernetes.io/name: packhouse
        app.kubernetes.io/instance: packhouse
        app.kubernetes.io/component: database
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 120
      initContainers:
      - name: user # PostgreSQL refuses to run as a user without a name
        image: docker.io/library/postgres:17.6-bookworm
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command: [sh, -c, 'echo "postgres:x:$(id -u):$(id -g)::/tmp:/bin/sh" >/tmp/passwd']
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
        volumeMounts:
        - {name: tmp, mountPath: /tmp}
      containers:
      - name: postgresql
        image: docker.io/library/postgres:17.6-bookworm
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command: [sh, /etc/packhouse/start]
        args:
        # rounded up: another number costs a restart
        - --max_connections=100
        env:
        - name: PASSWORD
          valueFrom: {secretKeyRef: {name: packhouse-database, key: password}}
        ports:
        - {name: postgresql, containerPort: 5432, protocol: TCP}
        # An hour, and no liveness probe: a recovery after a crash must not be killed.
        startupProbe:
          exec: {command: [pg_isready, -q, -h, localhost]}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 3600
        readinessProbe:
          exec: {command: [pg_isready, -q, -h, localhost]}
          periodSeconds: 5
          timeoutSeconds: 5
        lifecycle: # SIGINT: without waiting for who is connected
          preStop: {exec: {command: [sh, -c, kill -INT 1]}}
        resources:
          limits:
            memory: 1Gi
          requests:
            cpu: 100m
            memory: 256Mi
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: start, mountPath: /etc/packhouse, readOnly: true}
        - {name: tmp, mountPath: /tmp}
        - {name: tmp, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
      volumes:
      - {name: tmp, emptyDir: {}}
      - name: start
        configMap: {name: packhouse-database}
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}

---
# Source: packhouse/templates/storage.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: packhouse-storage
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: storage
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  replicas: 3
  serviceName: packhouse-storage
  podManagementPolicy: Parallel # the first cluster map requires all daemons
  updateStrategy: {type: OnDelete, rollingUpdate: null} # the keepers replace outdated pods
  selector:
    matchLabels:
      app.kubernetes.io/name: packhouse
      app.kubernetes.io/instance: packhouse
      app.kubernetes.io/component: storage
  template:
    metadata:
      labels:
        app.kubernetes.io/component: storage
        app.kubernetes.io/instance: packhouse
        app.kubernetes.io/name: packhouse
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: storage
                  app.kubernetes.io/instance: packhouse
                  app.kubernetes.io/name: packhouse
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      containers:
      - name: storage
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - mkdir -p /data/storage && exec packhouse-storage "$@"
        - storage
        args:
        - --storage.name=$(POD_NAME)
        - --storage.dir=/data/storage
        - --storage.bind=$(POD_IP)
        - --storage.port=7001
        - --storage.bulk_port=7002
        - --storage.read_port=7003
        - --storage.write_port=7004
        - --storage.private=*:9090
        - --keeper.announce=packhouse-keepers:7000
        env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: PACKHOUSE_STORAGE_HOST # not a flag, which the images of older releases would reject
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        - name: PACKHOUSE_CLUSTER_KEEPER_KEYS
          valueFrom: {secretKeyRef: {name: packhouse-cluster, key: keeper_keys}}
        - name: PACKHOUSE_CLUSTER_TOKEN
          valueFrom: {secretKeyRef: {name: packhouse-cluster, key: token}}
        ports:
        - {name: control, containerPort: 7001, protocol: TCP}
        - {name: bulk, containerPort: 7002, protocol: TCP}
        - {name: read, containerPort: 7003, protocol: TCP}
        - {name: write, containerPort: 7004, protocol: TCP}
        - {name: private, containerPort: 9090, protocol: TCP}
        startupProbe:
          httpGet: {path: /livez, port: private}
          periodSeconds: 1
          timeoutSeconds: 3
          failureThreshold: 600
        livenessProbe:
          httpGet: {path: /livez, port: private}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        # A daemon is ready only after its missing replicas are repaired, so that updates and node drains wait before they stop
        # the next one. Gateways ignore readiness and use every daemon that responds.
        readinessProbe:
          httpGet: {path: /settledz, port: private}
          periodSeconds: 5
          timeoutSeconds: 10
        resources:
          limits:
            memory: 512Mi
          requests:
            cpu: 100m
            memory: 128Mi
        volumeMounts:
        - {name: data, mountPath: /data}
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}

---
# Source: packhouse/templates/setup.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: packhouse-setup-84c9f769 # a Job is immutable
  labels:
    app.kubernetes.io/name: packhouse
    app.kubernetes.io/instance: packhouse
    app.kubernetes.io/component: setup
    app.kubernetes.io/version: "0.8.0"
    app.kubernetes.io/managed-by: Helm
spec:
  backoffLimit: 20
  template:
    metadata:
      labels:
        app.kubernetes.io/name: packhouse
        app.kubernetes.io/instance: packhouse
        app.kubernetes.io/component: setup
      annotations:
        checksum/database: 28f76c3d021d5a1cc8112838e7377c80b88e85aa738ce103512e7888b7f2066f
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      serviceAccountName: packhouse-setup
      automountServiceAccountToken: true
      restartPolicy: OnFailure
      initContainers:
      - name: encryption
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - |
          # setup KIND NAME: creates the Secret NAME-KIND unless it exists. KIND is database, cluster, encryption or admin.
          # setup database-pod NAME: deletes the PostgreSQL pod if it is outdated.
          # shellcheck shell=sh
          set -eu
          
          account=/var/run/secrets/kubernetes.io/serviceaccount
          api=https://kubernetes.default.svc
          namespace=namespaces/$(cat $account/namespace)
          url=$api/api/v1/$namespace/secrets
          secret=$2-$1
          
          # request ARGUMENT...: sets answer and status. Keeps the token out of the arguments, which are visible on the node.
          request() {
          	answer=$(curl -sS -m 30 --cacert $account/ca.crt -H @/dev/fd/3 -w ' %{http_code}' "$@" 3<<-HEADER
          		Authorization: Bearer $(cat $account/token)
          	HEADER
          	)
          	status=${answer##* }
          }
          
          fail() {
          	echo "cannot $1; the Kubernetes API returned: $answer" >&2
          	exit 1
          }
          
          # secret_exists SECRET
          secret_exists() {
          	request "$url/$1"
          	case $status in
          	200) ;;
          	404) return 1 ;;
          	*) fail "read the Secret $1" ;;
          	esac
          }
          
          # create_secret KEY VALUE...: keeps a Secret that another job has created meanwhile
          create_secret() {
          	data=
          	while [ $# -gt 0 ]; do
          		data="$data${data:+, }\"$1\": \"$2\""
          		shift 2
          	done
          	request -H 'Content-Type: application/json' --data-binary @- "$url" <<-JSON
          		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret",
          		"labels": {"app.kubernetes.io/name": "packhouse"}}, "stringData": {$data}}
          	JSON
          	case $status in
          	201) echo "created the Secret $secret" ;;
          	409) echo "the Secret $secret already exists" ;;
          	*) fail "create the Secret $secret" ;;
          	esac
          }
          
          # field NAME: the first string with this name in the last response
          field() { printf %s "$answer" | grep -o "\"$1\": *\"[^\"]*" | sed 's/.*"//; q'; }
          
          random_word() { head -c 24 /dev/urandom | od -An -v -tx1 | tr -d ' \n'; }
          
          case $1 in
          database)
          	password=$(random_word)
          	create_secret password "$password" url "postgresql://packhouse:$password@$secret:5432/packhouse"
          	;;
          database-pod)
          	# A StatefulSet does not replace a pod that is not ready, so a rollback would leave a broken one in place.
          	request "$api/apis/apps/v1/$namespace/statefulsets/$2-database"
          	revision=$(field updateRevision)
          	pod=$api/api/v1/$namespace/pods/$2-database-0
          	request "$pod"
          	if [ -n "$revision" ] && [ "$status" = 200 ] && [ "$(field controller-revision-hash)" != "$revision" ]; then
          		request -X DELETE --json "{\"preconditions\": {\"uid\": \"$(field uid)\"}}" "$pod"
          		echo "deleting the outdated pod $2-database-0: status $status"
          	fi
          	;;
          cluster)
          	public=$(packhouse-metadb key --cluster.key_file=/tmp/keeper.key)
          	create_secret keeper.key "$(tr '\n' ' ' </tmp/keeper.key)" keeper_keys "$public" token "$(random_word)"
          	;;
          encryption)
          	create_secret keys "$(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n')"
          	;;
          admin)
          	if secret_exists "$secret"; then
          		echo "the Secret $secret already exists"
          		exit
          	fi
          	packhouse-metadb migrate --wait 10m
          	# An interrupted run continues with the same token.
          	[ -s /tmp/token ] || packhouse-metadb admin-token --new >/tmp/token
          	packhouse-metadb admin-token --login site-admin --file /tmp/token
          	create_secret login site-admin token "$(cat /tmp/token)"
          	;;
          esac
        - setup
        - encryption
        - packhouse
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
        volumeMounts:
        - {name: tmp, mountPath: /tmp}
      - name: database
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - |
          # setup KIND NAME: creates the Secret NAME-KIND unless it exists. KIND is database, cluster, encryption or admin.
          # setup database-pod NAME: deletes the PostgreSQL pod if it is outdated.
          # shellcheck shell=sh
          set -eu
          
          account=/var/run/secrets/kubernetes.io/serviceaccount
          api=https://kubernetes.default.svc
          namespace=namespaces/$(cat $account/namespace)
          url=$api/api/v1/$namespace/secrets
          secret=$2-$1
          
          # request ARGUMENT...: sets answer and status. Keeps the token out of the arguments, which are visible on the node.
          request() {
          	answer=$(curl -sS -m 30 --cacert $account/ca.crt -H @/dev/fd/3 -w ' %{http_code}' "$@" 3<<-HEADER
          		Authorization: Bearer $(cat $account/token)
          	HEADER
          	)
          	status=${answer##* }
          }
          
          fail() {
          	echo "cannot $1; the Kubernetes API returned: $answer" >&2
          	exit 1
          }
          
          # secret_exists SECRET
          secret_exists() {
          	request "$url/$1"
          	case $status in
          	200) ;;
          	404) return 1 ;;
          	*) fail "read the Secret $1" ;;
          	esac
          }
          
          # create_secret KEY VALUE...: keeps a Secret that another job has created meanwhile
          create_secret() {
          	data=
          	while [ $# -gt 0 ]; do
          		data="$data${data:+, }\"$1\": \"$2\""
          		shift 2
          	done
          	request -H 'Content-Type: application/json' --data-binary @- "$url" <<-JSON
          		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret",
          		"labels": {"app.kubernetes.io/name": "packhouse"}}, "stringData": {$data}}
          	JSON
          	case $status in
          	201) echo "created the Secret $secret" ;;
          	409) echo "the Secret $secret already exists" ;;
          	*) fail "create the Secret $secret" ;;
          	esac
          }
          
          # field NAME: the first string with this name in the last response
          field() { printf %s "$answer" | grep -o "\"$1\": *\"[^\"]*" | sed 's/.*"//; q'; }
          
          random_word() { head -c 24 /dev/urandom | od -An -v -tx1 | tr -d ' \n'; }
          
          case $1 in
          database)
          	password=$(random_word)
          	create_secret password "$password" url "postgresql://packhouse:$password@$secret:5432/packhouse"
          	;;
          database-pod)
          	# A StatefulSet does not replace a pod that is not ready, so a rollback would leave a broken one in place.
          	request "$api/apis/apps/v1/$namespace/statefulsets/$2-database"
          	revision=$(field updateRevision)
          	pod=$api/api/v1/$namespace/pods/$2-database-0
          	request "$pod"
          	if [ -n "$revision" ] && [ "$status" = 200 ] && [ "$(field controller-revision-hash)" != "$revision" ]; then
          		request -X DELETE --json "{\"preconditions\": {\"uid\": \"$(field uid)\"}}" "$pod"
          		echo "deleting the outdated pod $2-database-0: status $status"
          	fi
          	;;
          cluster)
          	public=$(packhouse-metadb key --cluster.key_file=/tmp/keeper.key)
          	create_secret keeper.key "$(tr '\n' ' ' </tmp/keeper.key)" keeper_keys "$public" token "$(random_word)"
          	;;
          encryption)
          	create_secret keys "$(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n')"
          	;;
          admin)
          	if secret_exists "$secret"; then
          		echo "the Secret $secret already exists"
          		exit
          	fi
          	packhouse-metadb migrate --wait 10m
          	# An interrupted run continues with the same token.
          	[ -s /tmp/token ] || packhouse-metadb admin-token --new >/tmp/token
          	packhouse-metadb admin-token --login site-admin --file /tmp/token
          	create_secret login site-admin token "$(cat /tmp/token)"
          	;;
          esac
        - setup
        - database
        - packhouse
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
        volumeMounts:
        - {name: tmp, mountPath: /tmp}
      - name: database-pod
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - |
          # setup KIND NAME: creates the Secret NAME-KIND unless it exists. KIND is database, cluster, encryption or admin.
          # setup database-pod NAME: deletes the PostgreSQL pod if it is outdated.
          # shellcheck shell=sh
          set -eu
          
          account=/var/run/secrets/kubernetes.io/serviceaccount
          api=https://kubernetes.default.svc
          namespace=namespaces/$(cat $account/namespace)
          url=$api/api/v1/$namespace/secrets
          secret=$2-$1
          
          # request ARGUMENT...: sets answer and status. Keeps the token out of the arguments, which are visible on the node.
          request() {
          	answer=$(curl -sS -m 30 --cacert $account/ca.crt -H @/dev/fd/3 -w ' %{http_code}' "$@" 3<<-HEADER
          		Authorization: Bearer $(cat $account/token)
          	HEADER
          	)
          	status=${answer##* }
          }
          
          fail() {
          	echo "cannot $1; the Kubernetes API returned: $answer" >&2
          	exit 1
          }
          
          # secret_exists SECRET
          secret_exists() {
          	request "$url/$1"
          	case $status in
          	200) ;;
          	404) return 1 ;;
          	*) fail "read the Secret $1" ;;
          	esac
          }
          
          # create_secret KEY VALUE...: keeps a Secret that another job has created meanwhile
          create_secret() {
          	data=
          	while [ $# -gt 0 ]; do
          		data="$data${data:+, }\"$1\": \"$2\""
          		shift 2
          	done
          	request -H 'Content-Type: application/json' --data-binary @- "$url" <<-JSON
          		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret",
          		"labels": {"app.kubernetes.io/name": "packhouse"}}, "stringData": {$data}}
          	JSON
          	case $status in
          	201) echo "created the Secret $secret" ;;
          	409) echo "the Secret $secret already exists" ;;
          	*) fail "create the Secret $secret" ;;
          	esac
          }
          
          # field NAME: the first string with this name in the last response
          field() { printf %s "$answer" | grep -o "\"$1\": *\"[^\"]*" | sed 's/.*"//; q'; }
          
          random_word() { head -c 24 /dev/urandom | od -An -v -tx1 | tr -d ' \n'; }
          
          case $1 in
          database)
          	password=$(random_word)
          	create_secret password "$password" url "postgresql://packhouse:$password@$secret:5432/packhouse"
          	;;
          database-pod)
          	# A StatefulSet does not replace a pod that is not ready, so a rollback would leave a broken one in place.
          	request "$api/apis/apps/v1/$namespace/statefulsets/$2-database"
          	revision=$(field updateRevision)
          	pod=$api/api/v1/$namespace/pods/$2-database-0
          	request "$pod"
          	if [ -n "$revision" ] && [ "$status" = 200 ] && [ "$(field controller-revision-hash)" != "$revision" ]; then
          		request -X DELETE --json "{\"preconditions\": {\"uid\": \"$(field uid)\"}}" "$pod"
          		echo "deleting the outdated pod $2-database-0: status $status"
          	fi
          	;;
          cluster)
          	public=$(packhouse-metadb key --cluster.key_file=/tmp/keeper.key)
          	create_secret keeper.key "$(tr '\n' ' ' </tmp/keeper.key)" keeper_keys "$public" token "$(random_word)"
          	;;
          encryption)
          	create_secret keys "$(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n')"
          	;;
          admin)
          	if secret_exists "$secret"; then
          		echo "the Secret $secret already exists"
          		exit
          	fi
          	packhouse-metadb migrate --wait 10m
          	# An interrupted run continues with the same token.
          	[ -s /tmp/token ] || packhouse-metadb admin-token --new >/tmp/token
          	packhouse-metadb admin-token --login site-admin --file /tmp/token
          	create_secret login site-admin token "$(cat /tmp/token)"
          	;;
          esac
        - setup
        - database-pod
        - packhouse
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
        volumeMounts:
        - {name: tmp, mountPath: /tmp}
      - name: cluster
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - |
          # setup KIND NAME: creates the Secret NAME-KIND unless it exists. KIND is database, cluster, encryption or admin.
          # setup database-pod NAME: deletes the PostgreSQL pod if it is outdated.
          # shellcheck shell=sh
          set -eu
          
          account=/var/run/secrets/kubernetes.io/serviceaccount
          api=https://kubernetes.default.svc
          namespace=namespaces/$(cat $account/namespace)
          url=$api/api/v1/$namespace/secrets
          secret=$2-$1
          
          # request ARGUMENT...: sets answer and status. Keeps the token out of the arguments, which are visible on the node.
          request() {
          	answer=$(curl -sS -m 30 --cacert $account/ca.crt -H @/dev/fd/3 -w ' %{http_code}' "$@" 3<<-HEADER
          		Authorization: Bearer $(cat $account/token)
          	HEADER
          	)
          	status=${answer##* }
          }
          
          fail() {
          	echo "cannot $1; the Kubernetes API returned: $answer" >&2
          	exit 1
          }
          
          # secret_exists SECRET
          secret_exists() {
          	request "$url/$1"
          	case $status in
          	200) ;;
          	404) return 1 ;;
          	*) fail "read the Secret $1" ;;
          	esac
          }
          
          # create_secret KEY VALUE...: keeps a Secret that another job has created meanwhile
          create_secret() {
          	data=
          	while [ $# -gt 0 ]; do
          		data="$data${data:+, }\"$1\": \"$2\""
          		shift 2
          	done
          	request -H 'Content-Type: application/json' --data-binary @- "$url" <<-JSON
          		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret",
          		"labels": {"app.kubernetes.io/name": "packhouse"}}, "stringData": {$data}}
          	JSON
          	case $status in
          	201) echo "created the Secret $secret" ;;
          	409) echo "the Secret $secret already exists" ;;
          	*) fail "create the Secret $secret" ;;
          	esac
          }
          
          # field NAME: the first string with this name in the last response
          field() { printf %s "$answer" | grep -o "\"$1\": *\"[^\"]*" | sed 's/.*"//; q'; }
          
          random_word() { head -c 24 /dev/urandom | od -An -v -tx1 | tr -d ' \n'; }
          
          case $1 in
          database)
          	password=$(random_word)
          	create_secret password "$password" url "postgresql://packhouse:$password@$secret:5432/packhouse"
          	;;
          database-pod)
          	# A StatefulSet does not replace a pod that is not ready, so a rollback would leave a broken one in place.
          	request "$api/apis/apps/v1/$namespace/statefulsets/$2-database"
          	revision=$(field updateRevision)
          	pod=$api/api/v1/$namespace/pods/$2-database-0
          	request "$pod"
          	if [ -n "$revision" ] && [ "$status" = 200 ] && [ "$(field controller-revision-hash)" != "$revision" ]; then
          		request -X DELETE --json "{\"preconditions\": {\"uid\": \"$(field uid)\"}}" "$pod"
          		echo "deleting the outdated pod $2-database-0: status $status"
          	fi
          	;;
          cluster)
          	public=$(packhouse-metadb key --cluster.key_file=/tmp/keeper.key)
          	create_secret keeper.key "$(tr '\n' ' ' </tmp/keeper.key)" keeper_keys "$public" token "$(random_word)"
          	;;
          encryption)
          	create_secret keys "$(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n')"
          	;;
          admin)
          	if secret_exists "$secret"; then
          		echo "the Secret $secret already exists"
          		exit
          	fi
          	packhouse-metadb migrate --wait 10m
          	# An interrupted run continues with the same token.
          	[ -s /tmp/token ] || packhouse-metadb admin-token --new >/tmp/token
          	packhouse-metadb admin-token --login site-admin --file /tmp/token
          	create_secret login site-admin token "$(cat /tmp/token)"
          	;;
          esac
        - setup
        - cluster
        - packhouse
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
        volumeMounts:
        - {name: tmp, mountPath: /tmp}
      containers:
      - name: admin
        image: localhost/packhouse:0.8.0
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        terminationMessagePolicy: FallbackToLogsOnError
        command:
        - sh
        - -c
        - |
          # setup KIND NAME: creates the Secret NAME-KIND unless it exists. KIND is database, cluster, encryption or admin.
          # setup database-pod NAME: deletes the PostgreSQL pod if it is outdated.
          # shellcheck shell=sh
          set -eu
          
          account=/var/run/secrets/kubernetes.io/serviceaccount
          api=https://kubernetes.default.svc
          namespace=namespaces/$(cat $account/namespace)
          url=$api/api/v1/$namespace/secrets
          secret=$2-$1
          
          # request ARGUMENT...: sets answer and status. Keeps the token out of the arguments, which are visible on the node.
          request() {
          	answer=$(curl -sS -m 30 --cacert $account/ca.crt -H @/dev/fd/3 -w ' %{http_code}' "$@" 3<<-HEADER
          		Authorization: Bearer $(cat $account/token)
          	HEADER
          	)
          	status=${answer##* }
          }
          
          fail() {
          	echo "cannot $1; the Kubernetes API returned: $answer" >&2
          	exit 1
          }
          
          # secret_exists SECRET
          secret_exists() {
          	request "$url/$1"
          	case $status in
          	200) ;;
          	404) return 1 ;;
          	*) fail "read the Secret $1" ;;
          	esac
          }
          
          # create_secret KEY VALUE...: keeps a Secret that another job has created meanwhile
          create_secret() {
          	data=
          	while [ $# -gt 0 ]; do
          		data="$data${data:+, }\"$1\": \"$2\""
          		shift 2
          	done
          	request -H 'Content-Type: application/json' --data-binary @- "$url" <<-JSON
          		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret",
          		"labels": {"app.kubernetes.io/name": "packhouse"}}, "stringData": {$data}}
          	JSON
          	case $status in
          	201) echo "created the Secret $secret" ;;
          	409) echo "the Secret $secret already exists" ;;
          	*) fail "create the Secret $secret" ;;
          	esac
          }
          
          # field NAME: the first string with this name in the last response
          field() { printf %s "$answer" | grep -o "\"$1\": *\"[^\"]*" | sed 's/.*"//; q'; }
          
          random_word() { head -c 24 /dev/urandom | od -An -v -tx1 | tr -d ' \n'; }
          
          case $1 in
          database)
          	password=$(random_word)
          	create_secret password "$password" url "postgresql://packhouse:$password@$secret:5432/packhouse"
          	;;
          database-pod)
          	# A StatefulSet does not replace a pod that is not ready, so a rollback would leave a broken one in place.
          	request "$api/apis/apps/v1/$namespace/statefulsets/$2-database"
          	revision=$(field updateRevision)
          	pod=$api/api/v1/$namespace/pods/$2-database-0
          	request "$pod"
          	if [ -n "$revision" ] && [ "$status" = 200 ] && [ "$(field controller-revision-hash)" != "$revision" ]; then
          		request -X DELETE --json "{\"preconditions\": {\"uid\": \"$(field uid)\"}}" "$pod"
          		echo "deleting the outdated pod $2-database-0: status $status"
          	fi
          	;;
          cluster)
          	public=$(packhouse-metadb key --cluster.key_file=/tmp/keeper.key)
          	create_secret keeper.key "$(tr '\n' ' ' </tmp/keeper.key)" keeper_keys "$public" token "$(random_word)"
          	;;
          encryption)
          	create_secret keys "$(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n')"
          	;;
          admin)
          	if secret_exists "$secret"; then
          		echo "the Secret $secret already exists"
          		exit
          	fi
          	packhouse-metadb migrate --wait 10m
          	# An interrupted run continues with the same token.
          	[ -s /tmp/token ] || packhouse-metadb admin-token --new >/tmp/token
          	packhouse-metadb admin-token --login site-admin --file /tmp/token
          	create_secret login site-admin token "$(cat /tmp/token)"
          	;;
          esac
        - setup
        - admin
        - packhouse
        resources:
          requests: {cpu: 10m, memory: 32Mi}
          limits: {memory: 128Mi}
        volumeMounts:
        - {name: tmp, mountPath: /tmp}
        env:
        - name: PACKHOUSE_DATABASE_URL
          valueFrom: {secretKeyRef: {name: packhouse-database, key: url}}
      volumes:
      - {name: tmp, emptyDir: {medium: Memory}}
