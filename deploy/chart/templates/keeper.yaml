{{- if not (include "packhouse.site" .) }}
{{- $name := include "packhouse.name" . }}
{{- $who := dict "root" $ "component" "keeper" "values" .Values.keeper }}
{{- $rollout := eq (include "packhouse.updateStrategy" .) "OnDelete" }}
# Storage daemons register with every keeper, and must reach a keeper before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-keepers
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "packhouse.selector" $who | nindent 4 }}
  ports:
  - {name: announce, port: 7000, targetPort: announce, protocol: TCP}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-keeper
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  replicas: {{ .Values.keeper.replicas }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {{- include "packhouse.selector" $who | nindent 6 }}
  template:
    {{- include "packhouse.podMetadata" $who | nindent 4 }}
    spec:
      {{- include "packhouse.podSecurity" $who | nindent 6 }}
      {{- if or $rollout (include "packhouse.hasAccounts" .) }}{{ include "packhouse.useAccount" $who | nindent 6 }}{{ end }}
      automountServiceAccountToken: {{ $rollout }}
      {{- with include "packhouse.spread" $who }}{{ . | nindent 6 }}{{ end }}
      initContainers: {{- include "packhouse.migrate" $who | nindent 6 }}
      {{- with include "packhouse.trustInit" . }}{{ . | nindent 6 }}{{ end }}
      containers:
      - name: keeper
        {{- include "packhouse.container" . | nindent 8 }}
        command:
        - sh
        - -c
        - |
          case $POD_IPS in *:*) any='[::]' ;; *) any=0.0.0.0 ;; esac
          exec packhouse-metadb serve "--keeper.bind=$any:7000" "$@"
        - keeper
        args:
        - --keeper.private=*:9090
        - --cluster.daemons={{ include "packhouse.daemons" . }}
        {{- if $rollout }}
        - --keeper.storage_pods={{ include "packhouse.selector" (dict "root" $ "component" "storage") | replace ": " "=" | replace "\n" "," }}
        {{- end }}
        {{- if .Values.keeper.forgesSecret }}
        - --keeper.forges=/etc/packhouse/forges/forges.json
        {{- end }}
        {{- if .Values.backup.enabled }}
        - --keeper.trash_window={{ add 1 .Values.backup.keep }}d # longer than the oldest dump is kept
        {{- end }}
        {{- if and .Values.storage.ephemeral (not (hasKey .Values.settings "keeper.replace_after")) }}
        - --keeper.replace_after=10s # a new pod always has an empty disk
        {{- end }}
        {{- with include "packhouse.settings" (dict "root" $ "reader" "keeper") }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with include "packhouse.outgoingSetting" . }}{{ . | nindent 8 }}{{ end }}
        env:
        - name: POD_IPS
          valueFrom: {fieldRef: {fieldPath: status.podIPs}}
        {{- include "packhouse.deploymentEnv" . | nindent 8 }}
        {{- include "packhouse.databaseUrl" . | nindent 8 }}
        {{- with include "packhouse.directEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.standbyEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.encryptionEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.outgoingEnv" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.bucketEnv" (dict "root" $ "reader" "keeper") }}{{ . | nindent 8 }}{{ end }}
        - {name: PACKHOUSE_CLUSTER_KEY_FILE, value: /etc/packhouse/keys/keeper.key}
        {{- include "packhouse.keys" . | nindent 8 }}
        {{- with .Values.keeper.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
        ports:
        - {name: announce, containerPort: 7000, protocol: TCP}
        - {name: private, containerPort: 9090, protocol: TCP}
        {{- include "packhouse.probes" dict | nindent 8 }}
        readinessProbe:
          httpGet: {path: /readyz, port: private}
          periodSeconds: 2
          timeoutSeconds: 3
        resources: {{- toYaml .Values.keeper.resources | nindent 10 }}
        volumeMounts:
        - {name: keys, mountPath: /etc/packhouse/keys, readOnly: true}
        {{- if .Values.keeper.forgesSecret }}
        - {name: forges, mountPath: /etc/packhouse/forges, readOnly: true}
        {{- end }}
        {{- with include "packhouse.encryptionMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.databaseMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.outgoingMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.trustMount" . }}{{ . | nindent 8 }}{{ end }}
        {{- with include "packhouse.bucketMount" . }}{{ trim . | nindent 8 }}{{ end }}
        {{- with .Values.keeper.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
      - name: keys
        secret: {secretName: {{ include "packhouse.clusterSecret" . }}, items: [{key: keeper.key, path: keeper.key}]}
      {{- with .Values.keeper.forgesSecret }}
      - name: forges
        secret: {secretName: {{ . }}}
      {{- end }}
      {{- with include "packhouse.encryptionVolume" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.databaseVolume" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.outgoingVolume" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.trustVolumes" . }}{{ . | nindent 6 }}{{ end }}
      {{- with include "packhouse.bucketVolume" . }}{{ trim . | nindent 6 }}{{ end }}
      {{- with .Values.keeper.extraVolumes }}{{ toYaml . | nindent 6 }}{{ end }}
{{- end }}
