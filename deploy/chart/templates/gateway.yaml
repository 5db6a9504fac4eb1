{{/*
The startup probe. It succeeds when pushes work or wait only for `adopt`, or after a minute if only pulls work. Its output
appears in the pod's events.
*/}}
{{- define "packhouse.gatewayStarted" -}}
says=$(curl -sS -m 1 localhost:9090/readyz 2>&1)
echo "$says"
echo "$says" | grep -qv -e '^ok$' -e 'was restored or replaced' || exit 0
read -r now _ </proc/uptime
began=$(cut -d ' ' -f 22 /proc/1/stat) # in hundredths of a second
[ $((${now%.*} - began / 100)) -gt 60 ] && curl -fsS -m 1 -o /dev/null localhost:9090/readyz
{{- end }}

{{/* service.trafficDistribution, or nothing if this version of Kubernetes does not accept it by default. */}}
{{- define "packhouse.trafficDistribution" -}}
{{- with .Values.service.trafficDistribution }}
{{- if semverCompare (ternary ">=1.31-0" ">=1.34-0" (eq . "PreferClose")) $.Capabilities.KubeVersion.Version }}{{ . }}{{ end }}
{{- end }}
{{- end }}

{{- $name := include "packhouse.name" . }}
{{- $who := dict "root" $ "component" "gateway" "values" .Values.gateway }}
{{- $scaled := .Values.gateway.autoscaling.enabled }}
{{- $drain := include "packhouse.seconds" .Values.gateway.drain | int }}
{{- $delay := include "packhouse.seconds" .Values.gateway.drainDelay | int }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-gateway
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if not (or (eq .Values.service.type "ClusterIP") .Values.tls.secretName .Values.publicUrl) }}
  {{- fail (printf "service.type %s requires tls.secretName. If a load balancer terminates TLS, or to confirm plain HTTP, set publicUrl instead" .Values.service.type) }}
  {{- end }}
  type: {{ .Values.service.type }}
  {{- range $key := list "loadBalancerIP" "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with get $.Values.service $key }}
  {{- if ne $.Values.service.type "LoadBalancer" }}
  {{- fail (printf "service.%s requires service.type LoadBalancer" $key) }}
  {{- end }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- with .Values.service.clusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  {{- with .Values.service.externalTrafficPolicy }}
  {{- if eq $.Values.service.type "ClusterIP" }}{{ fail "service.externalTrafficPolicy requires service.type NodePort or LoadBalancer" }}{{ end }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with include "packhouse.trafficDistribution" . }}
  trafficDistribution: {{ . }}
  {{- end }}
  {{- if semverCompare ">=1.23-0" .Capabilities.KubeVersion.Version }}
  ipFamilyPolicy: PreferDualStack
  {{- end }}
  selector: {{- include "packhouse.selector" $who | nindent 4 }}
  ports:
  - name: {{ ternary "https" "http" (ne .Values.tls.secretName "") }}
    port: {{ ternary 443 80 (ne .Values.tls.secretName "") }}
    targetPort: users
    protocol: TCP
    {{- with .Values.service.nodePort }}
    {{- if eq $.Values.service.type "ClusterIP" }}{{ fail "service.nodePort requires service.type NodePort or LoadBalancer" }}{{ end }}
    nodePort: {{ int . }}
    {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-gateway
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  {{- if not $scaled }}
  replicas: {{ .Values.gateway.replicas }}
  {{- end }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {{- include "packhouse.selector" $who | nindent 6 }}
  template:
    {{- include "packhouse.podMetadata" $who | nindent 4 }}
    spec:
      {{- include "packhouse.podSecurity" $who | nindent 6 }}
      {{- if include "packhouse.hasAccounts" . }}{{ include "packhouse.useAccount" $who | nindent 6 }}{{ end }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add $delay $drain 10 }}
      {{- $spread := list }}
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      {{- $spread = append $spread (dict "topologyKey" . "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway") }}
      {{- end }}
      {{- include "packhouse.spread" (set (omit $who) "default" $spread) | nindent 6 }}
      initContainers: {{- include "packhouse.migrate" $who | nindent 6 }}
      {{- with include "packhouse.trustInit" . }}{{ . | nindent 6 }}{{ end }}
      containers:
      - name: gateway
        {{- include "packhouse.container" . | nindent 8 }}
        command: [packhouse-gateway]
        args:
        - --gateway.name=$(POD_NAME)
        - "--gateway.bind=0.0.0.0,::"
        - --gateway.port=5000
        - --gateway.private=*:9090
        - --gateway.cache_dir=/var/cache/packhouse/chunks
        - --gateway.workers={{ .Values.gateway.workers }}
        - --gateway.drain_delay={{ .Values.gateway.drainDelay }}
        - --gateway.drain_timeout={{ .Values.gateway.drain }}
        - --cluster.key_file=/run/packhouse/key # generated by each pod; storage daemons learn its public key from the database
        {{- with include "packhouse.publicUrl" . }}
        - --gateway.public_url={{ . }}
        {{- end }}
        {{- if .Values.tls.secretName }}
        - --gateway.tls_certificate=/etc/packhouse/tls/tls.crt
        - --gateway.tls_key=/etc/packhouse/tls/tls.key
        {{- end }}
        {{- with include "packhouse.settings" (dict "root" $ "reader" "gateway") }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with include "packhouse.outgoingSetting" . }}{{ . | nindent 8 }}{{ end }}
        {{- with .Values.outgoing.remoteNetworks }}
        - {{ print "--gateway.remote_networks=" (join "," .) | quote }}
        {{- end }}
        env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - {name: PACKHOUSE_CLUSTER_KEY_TEMPORARY, value: "on"}
        - {name: PACKHOUSE_GATEWAY_PLAIN_HTTP, value: "on"} # the chart itself checks how the Service is exposed
        - {name: PACKHOUSE_GATEWAY_STORAGE_DOMAIN, value: {{ $name }}-storage}
        {{- include "packhouse.deploymentEnv" . | nindent 8 }}
        {{- include "packhouse.databaseUrl" . | nindent 8 }}
        {{- with include "packhouse.standbyEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.readEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.encryptionEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.siteEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.outgoingEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.bucketEnv" (dict "root" $ "reader" "gateway") }}{{ . | nindent 8 }}{{ end }}
        {{- with .Values.gateway.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
        ports:
        - {name: users, containerPort: 5000, protocol: TCP}
        - {name: private, containerPort: 9090, protocol: TCP}
        # A started gateway leaves the Service only if another one is healthy, so that clients get 503 instead of a refused connection while the database is down.
        {{- include "packhouse.probes" (dict "startup" (include "packhouse.gatewayStarted" .)) | nindent 8 }}
        readinessProbe:
          httpGet: {path: "/readyz?for=service", port: private}
          periodSeconds: 2
          timeoutSeconds: 3
        resources: {{- toYaml .Values.gateway.resources | nindent 10 }}
        volumeMounts:
        - {name: keys, mountPath: /run/packhouse}
        - {name: chunk-cache, mountPath: /var/cache/packhouse}
        {{- if .Values.tls.secretName }}
        - {name: tls, mountPath: /etc/packhouse/tls, readOnly: true}
        {{- end }}
        {{- with include "packhouse.encryptionMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.databaseMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.outgoingMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.trustMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.bucketMount" . }}{{ trim . | nindent 8 }}{{ end }}
        {{- with .Values.gateway.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
      - {name: keys, emptyDir: {medium: Memory}}
      - name: chunk-cache # no sizeLimit by default, because the kubelet would evict the pod; gateway.cache_size is the limit
        {{- toYaml (.Values.gateway.cacheVolume | default (dict "emptyDir" (dict))) | nindent 8 }}
      {{- with .Values.tls.secretName }}
      - name: tls
        secret: {secretName: {{ . }}}
      {{- end }}
      {{- with include "packhouse.encryptionVolume" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.databaseVolume" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.outgoingVolume" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.trustVolumes" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.bucketVolume" . }}{{ trim . | nindent 6 }}{{ end }}
      {{- with .Values.gateway.extraVolumes }}{{ toYaml . | nindent 6 }}{{ end }}
{{- if $scaled }}
---
{{- $new := .Capabilities.APIVersions.Has "autoscaling/v2" }}
apiVersion: autoscaling/{{ ternary "v2" "v2beta2" $new }}
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}-gateway
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}-gateway}
  minReplicas: {{ .Values.gateway.autoscaling.min }}
  maxReplicas: {{ .Values.gateway.autoscaling.max }}
  metrics:
  - type: Resource
    resource: {name: cpu, target: {type: Utilization, averageUtilization: {{ .Values.gateway.autoscaling.cpu }}}}
  behavior:
    scaleDown: # slowly, because a push can take a long time
      policies: [{type: Pods, value: 1, periodSeconds: 300}]
{{- end }}
