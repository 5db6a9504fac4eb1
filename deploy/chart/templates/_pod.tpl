{{/* Fragments that all pods share, including the settings that the Pod Security level "restricted" requires. */}}

{{/* (dict "root" $ "component" "gateway" "values" .Values.gateway), optionally with "annotations" */}}
{{- define "packhouse.podMetadata" -}}
metadata:
  labels:
    {{- include "packhouse.stableLabels" . | nindent 4 }}
    {{- $identity := ternary (dict "azure.workload.identity/use" "true") dict (eq (include "packhouse.usesWorkloadIdentity" .) "true") }}
    {{- with merge $identity (.values.podLabels | default dict) }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- $own := ternary (dict "kubectl.kubernetes.io/default-container" .component) dict (has .component (list "gateway" "keeper")) }}
  {{- with merge $own (.annotations | default dict) (.values.podAnnotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{- define "packhouse.podSecurity" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- with .root.Values.runAsUser }}
  runAsUser: {{ int64 . }}
  runAsGroup: {{ int64 . }}
  fsGroup: {{ int64 . }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
{{- range . }}
- name: {{ . }}
{{- end }}
{{- end }}
{{- with .values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .affinity | default .values.affinity }}
affinity: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.tolerations }}
tolerations: {{- toYaml . | nindent 0 }}
{{- end }}
{{- with .values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- end }}

{{/*
The "values" of a job's pod, as JSON: (dict "root" $ "like" .Values.gateway), optionally with the job's "own" values.
The value `jobs` overrides the placement of the component "like", whose affinity to other pods is not inherited.
*/}}
{{- define "packhouse.jobValues" -}}
{{- $values := pick .like "nodeSelector" "tolerations" "priorityClassName" }}
{{- $_ := set $values "affinity" (pick (.like.affinity | default dict) "nodeAffinity") }}
{{- range $key, $value := .root.Values.jobs }}{{ if $value }}{{ $_ := set $values $key $value }}{{ end }}{{ end }}
{{- mergeOverwrite (deepCopy $values) (pick (.own | default dict) "podLabels" "podAnnotations") | toJson }}
{{- end }}

{{/* The component's topologySpreadConstraints, or else the general ones, or else "default". They select its pods by default. */}}
{{- define "packhouse.spread" -}}
{{- $selector := dict "matchLabels" (include "packhouse.selector" . | fromYaml) }}
{{- with .values.topologySpreadConstraints | default .root.Values.topologySpreadConstraints | default .default -}}
topologySpreadConstraints:
{{- range . }}
- {{ set (omit .) "labelSelector" (dig "labelSelector" $selector .) | toYaml | indent 2 | trim }}
{{- end }}
{{- end }}
{{- end }}

{{/* Appends a term to the user's affinity, in place: (dict "to" $affinity "kind" "podAffinity" "when" "required" "term" $term) */}}
{{- define "packhouse.addAffinity" -}}
{{- $key := printf "%sDuringSchedulingIgnoredDuringExecution" .when -}}
{{- $term := ternary .term (dict "weight" 100 "podAffinityTerm" .term) (eq .when "required") -}}
{{- $_ := mergeOverwrite .to (dict .kind (dict $key (append (dig .kind $key list .to) $term))) -}}
{{- end }}

{{/* An affinity term for the nodes that run a component: (dict "root" $ "component" "storage") */}}
{{- define "packhouse.nodesOf" -}}
topologyKey: kubernetes.io/hostname
labelSelector:
  matchLabels: {{- include "packhouse.selector" . | nindent 4 }}
{{- end }}

{{- define "packhouse.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{- define "packhouse.container" -}}
image: {{ include "packhouse.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{ include "packhouse.containerSecurity" . }}
{{- end }}

{{/* Resources for short-lived containers. */}}
{{- define "packhouse.smallResources" -}}
resources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 128Mi}
{{- end }}

{{/* The database URL. The pod does not start until the Secret exists. */}}
{{- define "packhouse.databaseUrl" -}}
{{- if .Values.database.url }}{{ include "packhouse.databaseKeys" . }}
{{- else if .Values.database.userKey }}{{ fail "database.userKey requires database.url" }}
{{- else -}}
- name: PACKHOUSE_DATABASE_URL
  valueFrom: {secretKeyRef: {name: {{ include "packhouse.databaseSecret" . }}, key: {{ .Values.database.key }}}}
{{- end }}
{{- if .Values.database.caSecret }}
- name: PGSSLROOTCERT
  value: /etc/packhouse/database/ca.crt
{{- end }}
{{- end }}

{{/* Tells the programs which Deployment runs the server's commands, so that they can print them for kubectl. */}}
{{- define "packhouse.deploymentEnv" -}}
{{- $component := ternary "keeper" "gateway" (empty (include "packhouse.site" .)) -}}
- name: RELEASE_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
- name: PACKHOUSE_DEPLOYMENT
  value: kubernetes/$(RELEASE_NAMESPACE)/{{ include "packhouse.name" . }}-{{ $component }}
{{- end }}

{{/* Variables from the Secret with the cluster keys, with which pods authenticate each other. */}}
{{- define "packhouse.keys" -}}
{{- with include "packhouse.clusterSecret" . -}}
- name: PACKHOUSE_CLUSTER_KEEPER_KEYS
  valueFrom: {secretKeyRef: {name: {{ . }}, key: keeper_keys}}
- name: PACKHOUSE_CLUSTER_TOKEN
  valueFrom: {secretKeyRef: {name: {{ . }}, key: token}}
{{- end }}
{{- end }}

{{/* The encryption key. Its path is a variable so that commands in the pod find it, and it is mounted so that a new key needs no restart. */}}
{{- define "packhouse.encryptionEnv" -}}
- {name: PACKHOUSE_CLUSTER_SECRETS_KEY_FILE, value: /etc/packhouse/encryption/keys}
{{- end }}

{{- define "packhouse.encryptionMount" -}}
- {name: encryption, mountPath: /etc/packhouse/encryption, readOnly: true}
{{- end }}

{{/* Optional, so that pods start and serve pulls while the Secret is missing. */}}
{{- define "packhouse.encryptionVolume" -}}
{{- with include "packhouse.encryptionSecret" . -}}
- name: encryption
  secret: {secretName: {{ . }}, optional: true}
{{- end }}
{{- end }}

{{- define "packhouse.databaseMount" -}}
{{- if .Values.database.caSecret -}}
- {name: database-ca, mountPath: /etc/packhouse/database, readOnly: true}
{{- end }}
{{- end }}

{{- define "packhouse.databaseVolume" -}}
{{- with .Values.database.caSecret -}}
- name: database-ca
  secret: {secretName: {{ . }}{{ with $.Values.database.caKey }}, items: [{key: {{ quote . }}, path: ca.crt}]{{ end }}}
{{- end }}
{{- end }}

{{/* The CA and the proxy that gateways and keepers use for outgoing requests. */}}
{{- define "packhouse.outgoingSetting" -}}
{{- $flags := list -}}
{{- with .Values.outgoing -}}
{{- if and .proxy .proxySecret }}{{ fail "outgoing.proxy and outgoing.proxySecret are both set; remove one" }}{{ end -}}
{{- if contains "@" (.proxy | default "") }}{{ fail "outgoing.proxy has a password, which would be visible in the pods' arguments; use outgoing.proxySecret" }}{{ end -}}
{{- if .caSecret }}{{ $flags = append $flags "--gateway.outgoing_ca=/etc/packhouse/outgoing/ca.crt" }}{{ end -}}
{{- with .proxy }}{{ $flags = append $flags (print "--gateway.outgoing_proxy=" .) }}{{ end -}}
{{- with .noProxy }}{{ $flags = append $flags (print "--gateway.outgoing_no_proxy=" (join "," .)) }}{{ end -}}
{{- end -}}
{{- if $flags }}{{ toYaml $flags }}{{ end }}
{{- end }}

{{- define "packhouse.outgoingEnv" -}}
{{- with .Values.outgoing.proxySecret -}}
- name: PACKHOUSE_GATEWAY_OUTGOING_PROXY
  valueFrom: {secretKeyRef: {name: {{ . }}, key: url}}
{{- end }}
{{- end }}

{{- define "packhouse.outgoingMount" -}}
{{- if .Values.outgoing.caSecret -}}
- {name: outgoing-ca, mountPath: /etc/packhouse/outgoing, readOnly: true}
{{- end }}
{{- end }}

{{- define "packhouse.outgoingVolume" -}}
{{- with .Values.outgoing.caSecret -}}
- name: outgoing-ca
  secret: {secretName: {{ . }}}
{{- end }}
{{- end }}

{{/* An init container that migrates the database, or waits until another pod has done so. Concurrent migrations are safe. */}}
{{- define "packhouse.migrate" -}}
- name: migrate
  {{- include "packhouse.container" .root | nindent 2 }}
  command: [packhouse-metadb, migrate, --wait=10m]
  {{- with include "packhouse.settings" (dict "root" .root "reader" "keeper" "pattern" "^(log|database)\\.") }}
  args: {{- . | nindent 2 }}
  {{- end }}
  env: {{- include "packhouse.databaseUrl" .root | nindent 2 }}
  {{- if eq .component "gateway" }}{{ with include "packhouse.standbyEnv" .root }}{{ . | nindent 2 }}{{ end }}{{ end }}
  {{- with .values.extraEnv }}{{ toYaml . | nindent 2 }}{{ end }}
  {{- include "packhouse.smallResources" . | nindent 2 }}
  {{- if or .root.Values.database.caSecret .values.extraVolumeMounts }}
  volumeMounts:
  {{- with include "packhouse.databaseMount" .root }}{{ . | nindent 2 }}{{ end }}
  {{- with .values.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
  {{- end }}
{{- end }}

{{- define "packhouse.probes" -}}
startupProbe:
  {{- if .startup }}
  exec:
    command:
    - sh
    - -c
    - |
      {{- .startup | nindent 6 }}
  {{- else }}
  httpGet: {path: /livez, port: private}
  {{- end }}
  periodSeconds: 1
  timeoutSeconds: 3
  failureThreshold: 600
livenessProbe:
  httpGet: {path: /livez, port: private}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
{{- end }}
