{{- $name := include "packhouse.name" . }}
{{- $new := .Capabilities.APIVersions.Has "policy/v1" }}
{{- range ternary (list "storage" "gateway") (list "gateway") (empty (include "packhouse.site" .)) }}
{{- $who := dict "root" $ "component" . }}
---
apiVersion: policy/{{ ternary "v1" "v1beta1" $new }}
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-{{ . }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  maxUnavailable: 1
  {{- if and (eq . "gateway") (semverCompare ">=1.27-0" $.Capabilities.KubeVersion.Version) }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels: {{- include "packhouse.selector" $who | nindent 6 }}
{{- end }}
{{- if include "packhouse.hasStandby" . }}
---
# A node drain never stops both PostgreSQL servers.
apiVersion: policy/{{ ternary "v1" "v1beta1" $new }}
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-database
  labels: {{- include "packhouse.labels" (dict "root" $ "component" "database") | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- omit (include "packhouse.selector" (dict "root" $ "component" "database") | fromYaml) "app.kubernetes.io/component" | toYaml | nindent 6 }}
    matchExpressions: [{key: app.kubernetes.io/component, operator: In, values: [database, standby]}]
{{- end }}
