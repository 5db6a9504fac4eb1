{{- $bucket := .Values.bucket | default dict }}
{{- if $bucket.url }}
{{- if and (eq ($bucket.credentials | default "file") "file") (not $bucket.existingSecret) }}
{{- fail "bucket.existingSecret must name a Secret with the key `credentials`, or with those in bucket.keys; to use a role instead, set bucket.credentials" }}
{{- end }}
{{- if and $bucket.role (hasKey .Values.settings "bucket.role") }}{{ fail "bucket.role is also in settings; remove one" }}{{ end }}
{{- if hasPrefix "azure:" $bucket.url }}
{{- $credentials := $bucket.credentials | default "file" }}
{{- $annotations := (.Values.serviceAccount | default dict).annotations | default dict }}
{{- if regexMatch "^azure://[^/]+/[^/]*--" $bucket.url }}
{{- fail "bucket.url: the name of an Azure container cannot have consecutive hyphens" }}
{{- else if eq $credentials "container" }}
{{- fail "bucket.credentials: for Azure, use file, web_identity (workload identity) or instance (managed identity)" }}
{{- else if and (ne $credentials "file") (hasPrefix "http:" ($bucket.endpoint | default "")) }}
{{- fail "bucket.endpoint must start with https://, because an identity sends its access token with each request" }}
{{- else if and (eq $credentials "web_identity") (not (or $bucket.role (get .Values.settings "bucket.role") (get $annotations "azure.workload.identity/client-id"))) }}
{{- fail "workload identity needs a client ID: set azure.workload.identity/client-id in serviceAccount.annotations, or bucket.role" }}
{{- end }}
{{- end }}
{{- else }}
{{- range $name, $_ := omit .Values.settings "bucket.read_only" }}
{{- if hasPrefix "bucket." $name }}{{ fail (printf "settings: %s requires the chart value bucket.url" $name) }}{{ end }}
{{- end }}
{{- end }}
{{- if .Values.storage.ephemeral }}
{{- if not (and $bucket.url (eq ($bucket.mode | default "copy") "primary")) }}
{{- fail "storage.ephemeral requires bucket.url and bucket.mode primary: in any other mode, layers are lost with the pods" }}
{{- end }}
{{- if include "packhouse.bucketReadOnly" . }}
{{- fail "storage.ephemeral cannot be combined with bucket.read_only, which keeps new layers only on the pods' disks" }}
{{- end }}
{{- end }}
{{- if and .Values.backup.toBucket (not (and $bucket.url .Values.backup.enabled)) }}
{{- fail "backup.toBucket requires backup.enabled and bucket.url" }}
{{- end }}
{{- if and .Release.IsInstall (include "packhouse.lacksRecipient" .) }}
{{- fail "backup.toBucket requires age public keys in backup.recipients, or backup.unencrypted=true if readers of the bucket may have the metadata and password hashes" }}
{{- end }}
{{- if include "packhouse.hasAccounts" . }}
{{- /* Each component has its own account, because only the keepers may delete pods. With OnDelete, rollout.yaml has theirs. */}}
{{- $components := list "gateway" }}
{{- if ne (include "packhouse.updateStrategy" .) "OnDelete" }}{{ $components = append $components "keeper" }}{{ end }}
{{- if .Values.backup.toBucket }}{{ $components = append $components "backup" }}{{ end }}
{{- range $components }}
---
{{ include "packhouse.account" (dict "root" $ "component" . "annotations" ($.Values.serviceAccount | default dict).annotations) }}
{{- end }}
{{- end }}
