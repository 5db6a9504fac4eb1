{{- if .Values.route.enabled }}
{{- $name := include "packhouse.name" . }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ $name }}
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" (dict "root" $ "component" "gateway") | nindent 4 }}
  {{- with .Values.route.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec: # includes the API server's defaults, which Argo CD would otherwise report as differences
  parentRefs:
  {{- range .Values.route.parentRefs }}
  - {{ set (merge dict . (dict "kind" "Gateway")) "group" (dig "group" "gateway.networking.k8s.io" .) | toJson }}
  {{- end }}
  hostnames: {{ prepend (.Values.route.extraHosts | default list) .Values.route.host | toJson }}
  rules:
  - matches: [{path: {type: PathPrefix, value: /}}]
    backendRefs:
    - group: ""
      kind: Service
      name: {{ $name }}-gateway
      port: {{ ternary 443 80 (ne .Values.tls.secretName "") }}
      weight: 1
    {{- /* Helm would merge a default in values.yaml into an empty mapping, which could then not remove the field. */}}
    {{- with dig "timeouts" (dict "request" "0s" "backendRequest" "0s") .Values.route }}
    timeouts: {{ toJson . }}
    {{- end }}
{{- $tls := .Values.route.backendTls | default dict }}
{{- $version := include "packhouse.backendTlsVersion" . }}
{{- if and .Values.tls.secretName $version (dig "enabled" true $tls) }}
---
# Without this policy, the Gateway sends plain HTTP to the TLS port.
apiVersion: gateway.networking.k8s.io/{{ $version }}
kind: BackendTLSPolicy
metadata:
  name: {{ $name }}-gateway
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" (dict "root" $ "component" "gateway") | nindent 4 }}
spec:
  targetRefs: [{group: "", kind: Service, name: {{ $name }}-gateway, sectionName: https}]
  validation:
    hostname: {{ $tls.hostname | default .Values.route.host }}
    {{- with $tls.caConfigMap }}
    caCertificateRefs: [{group: "", kind: ConfigMap, name: {{ . }}}]
    {{- else }}
    wellKnownCACertificates: System
    {{- end }}
{{- end }}
{{- end }}
