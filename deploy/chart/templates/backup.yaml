{{- define "packhouse.lacksRecipient" -}}
{{- with .Values.backup }}{{ if and .toBucket (not .recipients) (not .unencrypted) }}true{{ end }}{{ end }}
{{- end }}

{{/* (dict "root" $ "component" … "values" .Values.backup "container" FIELDS "upload" COMMAND), optionally with "affinity" */}}
{{- define "packhouse.backupPod" -}}
{{- $ := .root }}
{{- $name := include "packhouse.name" $ }}
{{- include "packhouse.podSecurity" . }}
{{- if .values.toBucket }}
{{ include "packhouse.useAccount" (dict "root" $ "component" "backup") }}
{{- end }}
automountServiceAccountToken: false
{{- $restores := eq .component "backup-tools" }}
{{- $dumpsFirst := and .values.toBucket (eq .component "backup") }}
{{- $noRecipient := and $dumpsFirst (include "packhouse.lacksRecipient" $) }}
{{- $trust := and .values.toBucket (include "packhouse.trustInit" $) }}
{{- $relay := and (include "packhouse.pooled" $) (not $.Values.database.directKey) }}
{{- if or $dumpsFirst $trust $relay .values.recipients }}
initContainers:
{{- with $trust }}{{ . | nindent 0 }}{{ end }}
{{- end }}
{{- if .values.recipients }}
{{- /* The PostgreSQL image has no age, so it uses the one from the registry's image. */}}
- name: age
  {{- include "packhouse.container" $ | nindent 2 }}
  command: [cp, /usr/bin/age, /age/age]
  {{- include "packhouse.smallResources" $ | nindent 2 }}
  volumeMounts:
  - {name: age, mountPath: /age}
{{- end }}
{{- if $relay }}
- name: relay
  {{- include "packhouse.container" $ | nindent 2 }}
  command: [sh, -c, {{ $.Files.Get "backup-relay.sh" | quote }}]
  {{- include "packhouse.smallResources" $ | nindent 2 }}
  volumeMounts:
  - {name: relay, mountPath: /relay}
{{- end }}
{{- if not $dumpsFirst }}
containers:
{{- end }}
- name: backup
  image: {{ .values.image | default $.Values.database.embedded.image }}
  imagePullPolicy: {{ $.Values.image.pullPolicy }}
  {{- include "packhouse.containerSecurity" . | nindent 2 }}
  {{- toYaml .container | nindent 2 }}
  env:
  - {name: DAYS, value: {{ .values.keep | quote }}}
  {{- with .values.recipients }}
  - {name: RECIPIENTS, value: {{ join " " . | quote }}}
  {{- end }}
  {{- if $dumpsFirst }}
  - {name: TO_BUCKET, value: "yes"}
  {{- else if .values.toBucket }}
  - {name: UPLOAD_JOB, value: cronjob/{{ $name }}-backup}
  {{- end }}
  {{- if $noRecipient }}
  - {name: NO_RECIPIENT, value: "yes"}
  {{- end }}
  {{- if $restores }}
  - {name: DAEMONS, value: {{ include "packhouse.daemons" $ | quote }}}
  - {name: ALL_DAEMONS, value: "yes"}
  - {name: SQL_DIR, value: /script}
  {{- if and (include "packhouse.bucketUrl" $) (not (include "packhouse.bucketReadOnly" $)) }}
  - {name: WRITABLE_BUCKET, value: "yes"}
  {{- end }}
  {{- /* These two values identify the rehearsal.yaml of every release. */}}
  {{- if and (include "packhouse.bucketReadOnly" $) (eq .values.schedule "0 0 31 2 *") }}
  - {name: REHEARSAL, value: "yes"}
  {{- end }}
  - {name: KEY_PLACE, value: the Secret {{ include "packhouse.encryptionSecret" $ }}}
  {{- with include "packhouse.encryptionEnv" $ }}{{ . | nindent 2 }}{{ end }}
  {{- end }}
  {{- include "packhouse.databaseUrl" $ | nindent 2 }}
  {{- with include "packhouse.directEnv" $ }}{{ . | nindent 2 }}{{ end }}
  {{- if include "packhouse.pooled" $ }}
  - {name: POOLED, value: "yes"}
  {{- end }}
  {{- with .values.extraEnv }}{{ toYaml . | nindent 2 }}{{ end }}
  volumeMounts:
  - {name: backup, mountPath: /backup}
  {{- if .values.recipients }}
  - {name: age, mountPath: /usr/local/bin/age, subPath: age, readOnly: true}
  {{- end }}
  {{- if $relay }}
  - {name: relay, mountPath: /relay, readOnly: true}
  - {name: relay, mountPath: /usr/local/bin/packhouse-metadb, subPath: run, readOnly: true}
  {{- end }}
  - {name: script, mountPath: /usr/local/bin/backup, subPath: backup, readOnly: true}
  {{- if $restores }}
  - {name: script, mountPath: /script, readOnly: true}
  {{- end }}
  {{- with and $restores (include "packhouse.encryptionMount" $) }}{{ . | nindent 2 }}{{ end }}
  {{- with include "packhouse.databaseMount" $ }}{{ . | nindent 2 }}{{ end }}
  {{- with .values.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- if .values.toBucket }}
{{- if $dumpsFirst }}
containers:
{{- end }}
- name: bucket
  {{- include "packhouse.container" $ | nindent 2 }}
  command: {{ toJson .upload }}
  {{- include "packhouse.smallResources" $ | nindent 2 }}
  env:
  - {name: DAYS, value: {{ .values.keep | quote }}}
  {{- if $noRecipient }}
  - {name: NO_RECIPIENT, value: "yes"}
  {{- end }}
  {{- include "packhouse.databaseUrl" $ | nindent 2 }}
  {{- if include "packhouse.pooled" $ }}
  - {name: PACKHOUSE_DATABASE_POOLED, value: "on"}
  {{- end }}
  {{- include "packhouse.bucketEnv" (dict "root" $ "reader" "keeper") | nindent 2 }}
  {{- with .values.extraEnv }}{{ toYaml . | nindent 2 }}{{ end }}
  volumeMounts:
  - {name: backup, mountPath: /backup}
  {{- with include "packhouse.databaseMount" $ }}{{ . | nindent 2 }}{{ end }}
  {{- with include "packhouse.trustMount" $ }}{{ . | nindent 2 }}{{ end }}
  {{- with include "packhouse.bucketMount" $ }}{{ trim . | nindent 2 }}{{ end }}
  {{- with .values.extraVolumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}
volumes:
- name: backup
  persistentVolumeClaim: {claimName: {{ $name }}-backup}
- name: script
  configMap: {name: {{ $name }}-backup, defaultMode: 365} # 0555
{{- with and $restores (include "packhouse.encryptionVolume" $) }}{{ . | nindent 0 }}{{ end }}
{{- if .values.recipients }}
- name: age
  emptyDir: {}
{{- end }}
{{- if $relay }}
- name: relay
  emptyDir: {}
{{- end }}
{{- with include "packhouse.databaseVolume" $ }}{{ . | nindent 0 }}{{ end }}
{{- if .values.toBucket }}{{ include "packhouse.bucketVolume" $ }}{{ end }}
{{- if $trust }}{{ include "packhouse.trustVolumes" $ | nindent 0 }}{{ end }}
{{- with .values.extraVolumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end }}

{{- if and .Values.backup.enabled (not (include "packhouse.site" .)) }}
{{- $name := include "packhouse.name" . }}
{{- $who := dict "root" $ "component" "backup" "values" .Values.backup }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backup
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.stableLabels" (omit $who "values") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.storageClassName }}
  storageClassName: {{ . }}
  {{- end }}
  resources: {requests: {storage: {{ .Values.backup.size }}}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-backup
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
data:
  backup: |
    #!/bin/sh
    {{- .Files.Get "backup.sh" | trim | nindent 4 }}
  {{- (.Files.Glob "sql/*").AsConfig | nindent 2 }}
---
# An idle pod in which operators list, export and restore dumps. It also binds a volume that waits for its first consumer.
{{- $tools := dict "root" $ "component" "backup-tools" "values" .Values.backup "annotations" (dict "checksum/script" (.Files.Get "backup.sh" | sha256sum) "kubectl.kubernetes.io/default-container" "backup") }}
{{- $resources := dict "requests" (dict "cpu" "10m" "memory" "32Mi") "limits" (dig "resources" "limits" dict .Values.backup) }}
{{- $_ := set $tools "container" (dict "command" (list "sleep" "2147483647") "resources" $resources) }}
{{- $_ := set $tools "upload" $tools.container.command }}
{{- /* The scheduler also applies these preferences to a database pod that it places after this one. */}}
{{- if not .Values.database.existingSecret }}
{{- $_ := set $tools "affinity" (deepCopy (.Values.backup.affinity | default dict)) }}
{{- range list "kubernetes.io/hostname" (.Values.storage.zoneLabel | default "topology.kubernetes.io/zone") }}
{{- $term := set (include "packhouse.nodesOf" (dict "root" $ "component" "database") | fromYaml) "topologyKey" . }}
{{- include "packhouse.addAffinity" (dict "to" $tools.affinity "kind" "podAntiAffinity" "when" "preferred" "term" $term) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-backup
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $tools | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "packhouse.selector" $tools | nindent 6 }}
  template:
    {{- include "packhouse.podMetadata" $tools | nindent 4 }}
    spec:
      terminationGracePeriodSeconds: 1
      {{- include "packhouse.backupPod" $tools | nindent 6 }}
---
{{- /* The volume attaches to one node, so the job runs on the node of the idle pod. */}}
{{- $_ := set $who "affinity" (deepCopy (.Values.backup.affinity | default dict)) }}
{{- include "packhouse.addAffinity" (dict "to" $who.affinity "kind" "podAffinity" "when" "required" "term" (include "packhouse.nodesOf" $tools | fromYaml)) }}
{{- $_ := set $who "container" (dict "command" (list "backup") "args" (list "dump") "resources" .Values.backup.resources) }}
{{- $_ := set $who "upload" (list "sh" "-c" (.Files.Get "backup-upload.sh")) }}
apiVersion: batch/{{ ternary "v1" "v1beta1" (semverCompare ">=1.21-0" .Capabilities.KubeVersion.Version) }}
kind: CronJob
metadata:
  name: {{ $name }}-backup
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        {{- include "packhouse.podMetadata" $who | nindent 8 }}
        spec:
          restartPolicy: Never
          {{- include "packhouse.backupPod" $who | nindent 10 }}
{{- end }}
