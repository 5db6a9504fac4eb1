{{/* Names and labels. Selectors must never change, because they are immutable in Kubernetes. */}}

{{- define "packhouse.instance" -}}
{{- .Values.instanceOverride | default .Release.Name }}
{{- end }}

{{/* (list NAME LENGTH): a name that is too long is truncated, and ends with a hash so that it stays unique. */}}
{{- define "packhouse.shorten" -}}
{{- $name := first . }}
{{- if le (len $name) (last .) }}{{ $name }}
{{- else }}{{ trunc (sub (last .) 7 | int) $name | trimAll "-." }}-{{ sha256sum $name | trunc 6 }}
{{- end }}
{{- end }}

{{/*
A line of an object's metadata. `helm template` without a namespace reports "default". The line is then omitted, so
that kubectl can apply the result to any namespace.
*/}}
{{- define "packhouse.namespace" -}}
{{- if ne .Release.Namespace "default" }}
  namespace: {{ quote .Release.Namespace }}
{{- end }}
{{- end }}

{{- define "packhouse.name" -}}
{{- $name := include "packhouse.instance" . -}}
{{- if not (contains "packhouse" $name) }}{{ $name = print $name "-packhouse" }}{{ end -}}
{{- $name = .Values.fullnameOverride | default (include "packhouse.shorten" (list $name 36)) -}}
{{- if gt (len $name) 36 }}
{{- fail (printf "the name prefix %s has more than 36 characters: shorten fullnameOverride" $name) }}
{{- end }}
{{- $name }}
{{- end }}

{{/* (dict "root" $ "component" "gateway") */}}
{{- define "packhouse.selector" -}}
app.kubernetes.io/name: packhouse
app.kubernetes.io/instance: {{ include "packhouse.instance" .root }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{/* The labels that do not depend on the version. commonLabels cannot replace the chart's own. */}}
{{- define "packhouse.stableLabels" -}}
{{ include "packhouse.selector" . }}
{{- range $key, $value := .root.Values.commonLabels }}
{{- if regexMatch "^app.kubernetes.io/(name|instance|component|version|managed-by)$" $key }}
{{- fail (printf "commonLabels cannot contain %s, which the chart sets" $key) }}
{{- end }}
{{- if not (hasKey (dig "values" "podLabels" dict $ | default dict) $key) }}
{{ quote $key }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "packhouse.labels" -}}
{{ include "packhouse.stableLabels" (omit . "values") }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
{{- end }}

{{- define "packhouse.image" -}}
{{- with .Values.image -}}
{{- $tag := ternary (int64 .tag) .tag (kindIs "float64" .tag) | default $.Chart.AppVersion -}}
{{- if .digest }}{{ .repository }}@{{ .digest }}
{{- else if regexMatch ":[^/]*$" .repository }}{{ fail (printf "image.repository %s contains a tag: move the tag to image.tag" .repository) }}
{{- else }}{{ .repository }}:{{ $tag }}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "packhouse.databaseSecret" -}}
{{- .Values.database.existingSecret | default (printf "%s-database" (include "packhouse.name" .)) }}
{{- end }}

{{- define "packhouse.clusterSecret" -}}
{{- ternary (printf "%s-cluster" (include "packhouse.name" .)) .Values.secrets.cluster .Values.secrets.create | required "secrets.create: false requires secrets.cluster, a Secret with the cluster keys; examples/airgapped.yaml shows how to create it" }}
{{- end }}

{{- define "packhouse.encryptionSecret" -}}
{{- .Values.secrets.encryption | default (ternary (printf "%s-encryption" (include "packhouse.name" .)) "" .Values.secrets.create) | required "secrets.create: false requires secrets.encryption, a Secret with the encryption key; examples/airgapped.yaml shows how to create it" }}
{{- end }}

{{/* The StatefulSets of storage daemons: a JSON object that maps each name to its zone. */}}
{{- define "packhouse.storageSets" -}}
{{- $name := include "packhouse.name" . -}}
{{- $sets := dict -}}
{{- range .Values.storage.zones -}}
{{- /* Kubernetes appends 11 characters to the name for a pod label, whose limit is 63. */ -}}
{{- $_ := set $sets (print (include "packhouse.shorten" (list (print $name "-storage") (sub 51 (len .)))) "-" .) . -}}
{{- end -}}
{{- if not $sets }}{{ $_ := set $sets (printf "%s-storage" $name) "" }}{{ end -}}
{{- if include "packhouse.site" . }}{{ $sets = dict }}{{ end -}}
{{- toJson $sets }}
{{- end }}

{{/* secrets.create: false promises that no pod uses the Kubernetes API, which the keepers need for OnDelete. */}}
{{- define "packhouse.updateStrategy" -}}
{{- .Values.storage.updateStrategy | default (ternary "OnDelete" "RollingUpdate" .Values.secrets.create) }}
{{- end }}

{{- define "packhouse.daemons" -}}
{{- $names := list -}}
{{- range $set, $zone := include "packhouse.storageSets" . | fromJson -}}
{{- range $i := until (int $.Values.storage.replicas) }}{{ $names = append $names (printf "%s-%d" $set $i) }}{{ end -}}
{{- end -}}
{{- if gt (len $names) 900 }}{{ fail "a registry can have at most 900 storage daemons in all zones; lower storage.replicas" }}{{ end -}}
{{- join "," $names }}
{{- end }}

{{/*
"http" if an upgrade finds that the ingress host is announced with that scheme and no value selects one; otherwise nothing.
An upgrade that is rendered without access to the cluster assumes that it is.
*/}}
{{- define "packhouse.keptScheme" -}}
{{- if and .Release.IsUpgrade .Values.ingress.enabled (not .Values.ingress.tlsSecretName) (not .Values.publicUrl) -}}
{{- $name := printf "%s-gateway" (include "packhouse.name" .) -}}
{{- $flag := printf "--gateway.public_url=http://%s" .Values.ingress.host | quote -}}
{{- $containers := lookup "apps/v1" "Deployment" .Release.Namespace $name | dig "spec" "template" "spec" "containers" list -}}
{{- if or (contains $flag (toJson $containers)) (not (or $containers (lookup "v1" "Service" .Release.Namespace $name))) }}http{{ end -}}
{{- end -}}
{{- end }}

{{- define "packhouse.publicUrl" -}}
{{- if .Values.publicUrl }}{{ .Values.publicUrl }}
{{- else if .Values.ingress.enabled }}{{ include "packhouse.keptScheme" . | default "https" }}://{{ .Values.ingress.host }}
{{- else if .Values.route.enabled }}https://{{ .Values.route.host }}
{{- end }}
{{- end }}

{{/* The API version of BackendTLSPolicy, or nothing if the cluster has the Gateway API without that kind. */}}
{{- define "packhouse.backendTlsVersion" -}}
{{- $apis := .Capabilities.APIVersions -}}
{{- if $apis.Has "gateway.networking.k8s.io/v1/BackendTLSPolicy" }}v1
{{- else if $apis.Has "gateway.networking.k8s.io/v1alpha3/BackendTLSPolicy" }}v1alpha3
{{- else if not ($apis.Has "gateway.networking.k8s.io/v1/HTTPRoute") }}v1
{{- end }}
{{- end }}
