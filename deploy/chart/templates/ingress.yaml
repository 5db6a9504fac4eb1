{{- if .Values.ingress.enabled }}
{{- $name := include "packhouse.name" . }}
{{- $who := dict "root" $ "component" "gateway" }}
{{- $annotations := dict }}
{{- if eq .Values.ingress.className "nginx" }}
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
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
  {{- with merge (deepCopy .Values.ingress.annotations) $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  ingressClassName: {{ .Values.ingress.className }}
  {{- with .Values.ingress.tlsSecretName }}
  tls: [{hosts: [{{ $.Values.ingress.host }}], secretName: {{ . }}}]
  {{- end }}
  rules:
  - host: {{ .Values.ingress.host }}
    http:
      paths:
      - path: /
        pathType: Prefix
        backend: {service: {name: {{ $name }}-gateway, port: {name: {{ ternary "https" "http" (ne .Values.tls.secretName "") }}}}}
{{- end }}
