{{/*
A second site runs only gateways. The values of the other components take effect when site.name is removed after a promotion.
The settings are variables instead of flags, so that `packhouse-metadb promote` finds them in a gateway's pod.
*/}}

{{/* The site's name, or nothing for an ordinary registry. */}}
{{- define "packhouse.site" -}}
{{- dig "name" "" (.Values.site | default dict) }}
{{- end }}

{{- define "packhouse.siteEnv" -}}
{{- with include "packhouse.site" . -}}
{{- $_ := required "site.name requires bucket.url: a second site reads all layers from a bucket" $.Values.bucket.url -}}
{{- $_ := required "site.name requires database.existingSecret, with the URL of the first site's primary" $.Values.database.existingSecret -}}
{{- $_ := required "site.name requires database.standby.key or database.standby.url" (include "packhouse.standbyEnv" $) -}}
{{- if $.Values.secrets.create }}{{ $_ := required "site.name requires secrets.encryption, a copy of the first site's Secret with the encryption key" $.Values.secrets.encryption }}{{ end -}}
- {name: PACKHOUSE_SITE_NAME, value: {{ quote . }}}
- {name: PACKHOUSE_SITE_PRIMARY_URL, value: {{ required "site.name requires site.primaryUrl" $.Values.site.primaryUrl | quote }}}
{{- end }}
{{- end }}
