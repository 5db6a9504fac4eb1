{{- if .Values.ingress.enabled }}
{{- $name := include "packhouse.name" . }}
{{- $who := dict "root" $ "component" "gateway" }}
{{- $annotations := dict }}
{{- /* The cluster's default class may be ingress-nginx too. */}}
{{- if eq (.Values.ingress.className | default "nginx") "nginx" }}
{{- /* Without these annotations, ingress-nginx rejects layers above 1 MiB and interrupts long pushes and pulls. */}}
{{- range $key, $value := dict "proxy-body-size" "0" "proxy-request-buffering" "off" "proxy-buffering" "off" "proxy-read-timeout" "900" "proxy-send-timeout" "900" }}
{{- $_ := set $annotations (printf "nginx.ingress.kubernetes.io/%s" $key) $value }}
{{- end }}
{{- if .Values.tls.secretName }}{{ $_ := set $annotations "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS" }}{{ end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
  {{- with merge (deepCopy .Values.ingress.annotations) $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- $hosts := prepend (.Values.ingress.extraHosts | default list) .Values.ingress }}
  {{- /* One entry for each Secret, because cert-manager rejects a Secret that is listed twice. */}}
  {{- $tls := dict }}
  {{- range $entry := $hosts }}
  {{- with .tlsSecretName | default $.Values.ingress.tlsSecretName }}
  {{- $_ := set $tls . (append (get $tls . | default list) $entry.host) }}
  {{- end }}
  {{- end }}
  {{- with $tls }}
  tls:
  {{- range $secret, $names := . }}
  - {hosts: {{ toJson $names }}, secretName: {{ quote $secret }}}
  {{- end }}
  {{- end }}
  rules:
  {{- range $hosts }}
  - host: {{ quote .host }}
    http:
      paths:
      - path: /
        pathType: Prefix
        backend: {service: {name: {{ $name }}-gateway, port: {name: {{ ternary "https" "http" (ne $.Values.tls.secretName "") }}}}}
  {{- end }}
{{- end }}
