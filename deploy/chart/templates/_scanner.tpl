{{/* Values of the scanners. The whole value `scanner` is undefined after `helm upgrade --reuse-values`. */}}

{{/* Not empty if the setup job creates the scanners' token. */}}
{{- define "packhouse.createsScannerToken" -}}
{{- with .Values.scanner }}{{ if and .enabled (not .tokenSecret) }}true{{ end }}{{ end }}
{{- end }}

{{- define "packhouse.scannerImage" -}}
{{- if .Values.scanner.image }}{{ .Values.scanner.image }}
{{- else if .Values.image.digest }}{{ fail "image.digest does not identify the scanner's image; set scanner.image" }}
{{- else }}{{ include "packhouse.image" . | replace (print .Values.image.repository ":") (print .Values.image.repository "-scanner:") }}
{{- end }}
{{- end }}

{{/* The gateways' certificate is issued for the public name, and not for their Service. */}}
{{- define "packhouse.scannerUrl" -}}
{{- if .Values.scanner.url }}{{ .Values.scanner.url }}
{{- else if .Values.tls.secretName }}
{{- include "packhouse.publicUrl" . | required "scanner.enabled with tls.secretName requires publicUrl or scanner.url, with a host name that the certificate has" }}
{{- else }}http://{{ include "packhouse.name" . }}-gateway
{{- end }}
{{- end }}

{{/* YAML reads an unquoted `off` as false. */}}
{{- define "packhouse.scannerDatabaseUrl" -}}
{{- $url := .Values.scanner.databaseUrl }}
{{- if kindIs "bool" $url }}off{{ else }}{{ $url | default "https://grype.anchore.io/databases" }}{{ end }}
{{- end }}
