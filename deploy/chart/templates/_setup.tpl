{{/* The pod that creates the Secrets. The encryption key comes first because other pods do not wait for it, and the administrator's token comes last. */}}
{{- define "packhouse.setupPod" -}}
{{- $ := .root }}
{{- $name := include "packhouse.name" $ }}
{{- $checksum := dict }}
{{- if not $.Values.database.existingSecret }}
{{- /* Runs the job again whenever the database pod changes, which includes a rollback. */}}
{{- $_ := set $checksum "checksum/database" (include "packhouse.databasePod" (dict "root" $ "component" "database") | sha256sum) }}
{{- end }}
{{- include "packhouse.podMetadata" (set (omit .) "annotations" $checksum) }}
spec:
  {{- include "packhouse.podSecurity" . | nindent 2 }}
  serviceAccountName: {{ $name }}-setup
  automountServiceAccountToken: true
  restartPolicy: OnFailure
  initContainers:
  {{- if not $.Values.secrets.encryption }}
  - name: encryption
    {{- include "packhouse.setupContainer" (dict "root" $ "script" "encryption") | nindent 4 }}
  {{- end }}
  {{- if not $.Values.database.existingSecret }}
  - name: database
    {{- include "packhouse.setupContainer" (dict "root" $ "script" "database") | nindent 4 }}
  - name: database-pod
    {{- include "packhouse.setupContainer" (dict "root" $ "script" "database-pod") | nindent 4 }}
  {{- end }}
  - name: cluster
    {{- include "packhouse.setupContainer" (dict "root" $ "script" "cluster") | nindent 4 }}
  containers:
  {{- range ternary (list "admin" "scanner") (list "admin") (include "packhouse.createsScannerToken" $ | ne "") }}
  - name: {{ . }}
    {{- include "packhouse.setupContainer" (dict "root" $ "script" .) | nindent 4 }}
    {{- with $.Values.keeper.extraVolumeMounts }}{{ toYaml . | nindent 4 }}{{ end }}
    env: {{- include "packhouse.databaseUrl" $ | nindent 4 }}
    {{- with $.Values.keeper.extraEnv }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- end }}
  volumes:
  - {name: tmp, emptyDir: {medium: Memory}}
  {{- with include "packhouse.databaseVolume" $ }}{{ . | nindent 2 }}{{ end }}
  {{- with $.Values.keeper.extraVolumes }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "packhouse.setupContainer" -}}
{{- include "packhouse.container" .root }}
command:
- sh
- -c
- |
  {{- .root.Files.Get "setup.sh" | trim | nindent 2 }}
  {{- if eq .script "scanner" }}{{ .root.Files.Get "setup-scanner.sh" | trim | nindent 2 }}{{ end }}
- setup
- {{ .script }}
- {{ include "packhouse.name" .root }}
{{ include "packhouse.smallResources" .root }}
volumeMounts:
- {name: tmp, mountPath: /tmp}
{{- with include "packhouse.databaseMount" .root }}{{ . | nindent 0 }}{{ end }}
{{- end }}
