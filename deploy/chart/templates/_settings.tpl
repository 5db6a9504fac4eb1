{{/* Converts the value `settings` to flags. Each program gets only the settings that it reads, so a change restarts only those pods. */}}

{{/* Settings that the chart manages, each with the hint that the error message gives to a user who sets it. */}}
{{- define "packhouse.chosen" -}}
cluster.daemons: use the chart value storage.replicas instead
{{- range list "cluster.key_file" "cluster.keeper_keys" "cluster.token" }}
{{ . }}: pods read it from the Secret with the cluster keys
{{- end }}
{{- if .Values.backup.enabled }}
keeper.trash_window: use the chart value backup.keep instead, so that deleted layers are retained longer than dumps
{{- end }}
{{- range list "url" "endpoint" "region" "mode" "credentials" "redirect" }}
bucket.{{ . }}: use the chart value bucket.{{ . }} instead
{{- end }}
bucket.credentials_file: use the chart value bucket.existingSecret instead
bucket.ca: use the chart value bucket.caSecret instead
site.name: use the chart value site.name instead
site.primary_url: use the chart value site.primaryUrl instead
keeper.storage_pods: use the chart value storage.updateStrategy instead
storage.host: each storage daemon reports the name of its node
gateway.cache_dir: use the chart value gateway.cacheVolume instead, or set gateway.cache_size to 0 to turn the cache off
gateway.drain_delay: use the chart value gateway.drainDelay instead
cluster.secrets_key_file: use the chart value secrets.encryption instead
database.serving_role: every gateway and keeper pod runs migrations, so its role must own the tables
database.direct_url: use the chart value database.directKey instead
database.read_urls: use the chart value database.readKey or database.readFromStandby instead
database.standby_url: use the chart value database.standby instead
database.url: use the chart value database.existingSecret instead
gateway.drain_timeout: use the chart value gateway.drain instead
gateway.public_url: use the chart value publicUrl instead
{{- if .Values.outgoing.caSecret }}
gateway.outgoing_ca: use the chart value outgoing.caSecret instead
{{- end }}
{{- if or .Values.outgoing.proxy .Values.outgoing.proxySecret }}
gateway.outgoing_proxy: use the chart value outgoing.proxy or outgoing.proxySecret instead
{{- end }}
{{- if .Values.outgoing.noProxy }}
gateway.outgoing_no_proxy: use the chart value outgoing.noProxy instead
{{- end }}
{{- if .Values.outgoing.remoteNetworks }}
gateway.remote_networks: use the chart value outgoing.remoteNetworks instead
{{- end }}
scanner.url: use the chart value scanner.url instead
scanner.ca_file: use the chart value scanner.caSecret instead
scanner.token_file: use the chart value scanner.tokenSecret instead
scanner.database_url: use the chart value scanner.databaseUrl instead
gateway.tls_certificate: use the chart value tls.secretName instead
gateway.tls_key: use the chart value tls.secretName instead
gateway.workers: use the chart value gateway.workers instead
{{- range list "pidfile" "keeper.announce" "keeper.bind" "keeper.open_bind" "keeper.private" "storage.advertise" "storage.bind" "storage.bulk_port" "storage.dir" "storage.name" "storage.port" "storage.private" "storage.read_port" "storage.write_port" "storage.zone" "gateway.bind" "gateway.handover" "gateway.name" "gateway.port" "gateway.private" "gateway.storage_domain" "scanner.dir" }}
{{ . }}: the chart sets it for each pod
{{- end }}
{{- end }}

{{/*
Renders the flags as YAML list items, or nothing: (dict "root" $ "reader" "gateway"), optionally with a "pattern" that keys must match.
With "bucket", it renders only the settings of the bucket, which it otherwise omits.
Rejects a setting that would prevent the programs from starting. An alias is replaced by its key, so both render identically.
*/}}
{{- define "packhouse.settings" -}}
{{- $table := .root.Files.Get "settings.txt" | fromYaml -}}
{{- $chosen := include "packhouse.chosen" .root | fromYaml -}}
{{- $given := dict -}}
{{- $flags := dict -}}
{{- range $name, $value := .root.Values.settings -}}
{{- if not (hasKey $table $name) }}{{ fail (printf "settings: unknown setting %s; settings.md in the manual lists the valid names" $name) }}{{ end -}}
{{- $key := ternary (get $table $name | trimPrefix "alias ") $name (get $table $name | hasPrefix "alias ") -}}
{{- if hasKey $chosen $key }}{{ fail (printf "settings: %s cannot be set here: %s" $name (get $chosen $key)) }}{{ end -}}
{{- if hasKey $given $key }}{{ fail (printf "settings: %s and %s are the same setting; remove one" (get $given $key) $name) }}{{ end -}}
{{- $_ := set $given $key $name -}}
{{- if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end -}}
{{- $row := get $table $key | splitList " " -}}
{{- include "packhouse.checkNumber" (dict "name" $name "text" (toString $value) "row" $row) -}}
{{- if and (first $row | splitList "," | has $.reader) (regexMatch ($.pattern | default "") $key) (eq (hasPrefix "bucket." $key) ($.bucket | default false)) -}}
{{- $_ := set $flags $key (printf "--%s=%v" $key $value) -}}
{{- end -}}
{{- end -}}
{{- $sorted := list -}}
{{- range $flags }}{{ $sorted = append $sorted . }}{{ end -}}
{{- if $sorted }}{{ toYaml $sorted }}{{ end }}
{{- end }}

{{/* A row of settings.txt is READERS KIND [MIN MAX]. */}}
{{- define "packhouse.checkNumber" -}}
{{- $kind := index .row 1 -}}
{{- if and (has $kind (list "int" "size" "time")) (not (regexMatch "[0-9]" .text)) }}{{ fail (printf "settings: %s = %s: expected a number" .name .text) }}{{ end -}}
{{- if and (eq $kind "int") (regexMatch "^-?[0-9]+$" .text) -}}
{{- $least := index .row 2 | int64 }}
{{- $most := index .row 3 | int64 }}
{{- if or (lt (int64 .text) $least) (gt (int64 .text) $most) }}{{ fail (printf "settings: %s = %s: expected a number from %d to %d" .name .text $least $most) }}{{ end -}}
{{- end -}}
{{- end }}

{{/* Converts a duration such as "10m" or "1m 30 seconds" to seconds. Helm cannot call the programs' parser. */}}
{{- define "packhouse.seconds" -}}
{{- $seconds := 0 -}}
{{- range regexFindAll "[0-9]+ ?[smh]" . -1 -}}
{{- $seconds = mul (regexFind "[0-9]+" . | atoi) (get (dict "s" 1 "m" 60 "h" 3600) (regexFind "[smh]" .)) | add $seconds -}}
{{- end -}}
{{- if gt $seconds 3600 }}{{ fail (printf "%s is too long for gateway.drain or gateway.drainDelay: the maximum is 1h" .) }}{{ end -}}
{{- $seconds }}
{{- end }}
