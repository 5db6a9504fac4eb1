{{- $name := include "packhouse.name" . }}
{{- $who := dict "root" $ "component" "storage" "values" .Values.storage }}
{{- /* Helm would delete a StatefulSet that the new values no longer render, and start another one on empty volumes. */}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $ours := include "packhouse.selector" $who | fromYaml }}
{{- $unusable := and (gt (len .metadata.name) 52) (not (dig "status" "replicas" 0 .)) }}
{{- if and (not $unusable) (deepEqual $ours (pick (.metadata.labels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component")) (not (hasKey (include "packhouse.storageSets" $ | fromJson) .metadata.name)) }}
{{- fail (printf "these values would remove the storage daemons of %s: restore the previous fullnameOverride and storage.zones, or run `packhouse-metadb nodes remove` for its daemons and delete that StatefulSet first" .metadata.name) }}
{{- end }}
{{- if and (hasKey (include "packhouse.storageSets" $ | fromJson) .metadata.name) (ne (empty .spec.volumeClaimTemplates) ($.Values.storage.ephemeral | default false)) }}
{{- fail (printf "storage.ephemeral cannot change while the StatefulSet %s exists: run `packhouse-metadb bucket wait` in mode primary, then delete that StatefulSet with --cascade=orphan" .metadata.name) }}
{{- end }}
{{- /* The procedures for an outage of the database use --no-hooks, which skips the check in preflight.yaml. */}}
{{- if and (hasKey (include "packhouse.storageSets" $ | fromJson) .metadata.name) (gt (int .spec.replicas) (int $.Values.storage.replicas)) }}
{{- if not (lookup "apps/v1" "Deployment" $.Release.Namespace (print $name "-keeper") | dig "status" "readyReplicas" 0) }}
{{- fail (printf "storage daemons cannot be removed safely while no keeper is ready: keep storage.replicas at %v. If the registry has never stored a layer, delete the StatefulSet %s and use --no-hooks" .spec.replicas .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if not (include "packhouse.site" .) }}
# Gives each pod a DNS name, by which gateways find it while the primary database is down. It becomes ready only after that.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-storage
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "packhouse.selector" $who | nindent 4 }}
  ports:
  - {name: private, port: 9090, targetPort: private, protocol: TCP}
{{- range $set, $zone := include "packhouse.storageSets" . | fromJson }}
{{- range $i := until (ternary 0 (int $.Values.storage.replicas) ($.Values.storage.ephemeral | default false)) }}
---
# The chart creates the claims so that they can be resized: a StatefulSet's claim template is immutable.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $set }}-{{ $i }}
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.stableLabels" (omit $who "values") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteOnce]
  {{- with $.Values.storage.storageClassName }}
  storageClassName: {{ . }}
  {{- end }}
  resources: {requests: {storage: {{ $.Values.storage.size }}}}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set }}
  {{- include "packhouse.namespace" $ }}
  labels: {{- include "packhouse.labels" $who | nindent 4 }}
spec:
  replicas: {{ $.Values.storage.replicas }}
  serviceName: {{ $name }}-storage
  podManagementPolicy: Parallel # the first cluster map requires all daemons
  {{- if eq (include "packhouse.updateStrategy" $) "OnDelete" }}
  updateStrategy: {type: OnDelete, rollingUpdate: null} # the keepers replace outdated pods
  {{- end }}
  selector:
    matchLabels: {{- include "packhouse.selector" $who | nindent 6 }}
      {{- with $zone }}
      packhouse/zone: {{ . }}
      {{- end }}
  template:
    {{- $pod := include "packhouse.podMetadata" $who | fromYaml }}
    {{- if $zone }}{{ $_ := set $pod.metadata.labels "packhouse/zone" $zone }}{{ end }}
    {{- toYaml $pod | nindent 4 }}
    spec:
      {{- $affinity := deepCopy ($.Values.storage.affinity | default dict) }}
      {{- include "packhouse.addAffinity" (dict "to" $affinity "kind" "podAntiAffinity" "when" $.Values.storage.spread "term" (include "packhouse.nodesOf" $who | fromYaml)) }}
      {{- $label := dig "zoneLabel" "topology.kubernetes.io/zone" $.Values.storage }}
      {{- if and $zone $label }}
      {{- /* Node selector terms are alternatives, so each one must require the zone. */}}
      {{- $terms := dig "nodeAffinity" "requiredDuringSchedulingIgnoredDuringExecution" "nodeSelectorTerms" (list dict) $affinity }}
      {{- range $terms }}
      {{- $_ := set . "matchExpressions" (append (.matchExpressions | default list) (dict "key" $label "operator" "In" "values" (list $zone))) }}
      {{- end }}
      {{- $_ := mergeOverwrite $affinity (dict "nodeAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (dict "nodeSelectorTerms" $terms))) }}
      {{- end }}
      {{- include "packhouse.podSecurity" (set (omit $who) "affinity" $affinity) | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- with include "packhouse.spread" $who }}{{ . | nindent 6 }}{{ end }}
      containers:
      - name: storage
        {{- include "packhouse.container" $ | nindent 8 }}
        command:
        - sh
        - -c
        - mkdir -p /data/storage && exec packhouse-storage "$@"
        - storage
        args:
        - --storage.name=$(POD_NAME)
        {{- with $zone }}
        - --storage.zone={{ . }}
        {{- end }}
        - --storage.dir=/data/storage
        {{- /* The kubelet evicts a pod that exceeds its emptyDir. Below 1Gi, the daemon's reserve would leave too little. */}}
        {{- if and $.Values.storage.ephemeral (not (regexMatch "^[0-9]{1,3}Mi$" $.Values.storage.size)) (not (hasKey $.Values.settings "storage.capacity")) }}
        - --storage.capacity={{ $.Values.storage.size }}
        {{- end }}
        - --storage.bind=$(POD_IP)
        - --storage.port=7001
        - --storage.bulk_port=7002
        - --storage.read_port=7003
        - --storage.write_port=7004
        - --storage.private=*:9090
        - --keeper.announce={{ $name }}-keepers:7000
        {{- with include "packhouse.settings" (dict "root" $ "reader" "storage") }}
        {{- . | nindent 8 }}
        {{- end }}
        env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: PACKHOUSE_STORAGE_HOST # not a flag, which the images of older releases would reject
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        {{- with include "packhouse.keys" $ }}{{ . | nindent 8 }}{{ end }}
        {{- with $.Values.storage.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
        ports:
        - {name: control, containerPort: 7001, protocol: TCP}
        - {name: bulk, containerPort: 7002, protocol: TCP}
        - {name: read, containerPort: 7003, protocol: TCP}
        - {name: write, containerPort: 7004, protocol: TCP}
        - {name: private, containerPort: 9090, protocol: TCP}
        {{- include "packhouse.probes" dict | nindent 8 }}
        # A daemon is ready only after its missing replicas are repaired, so that updates and node drains wait before they stop
        # the next one. Gateways ignore readiness and use every daemon that responds.
        readinessProbe:
          httpGet: {path: /settledz, port: private}
          periodSeconds: 5
          timeoutSeconds: 10
        resources: {{- toYaml $.Values.storage.resources | nindent 10 }}
        volumeMounts:
        - {name: data, mountPath: /data}
        {{- with $.Values.storage.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- $volumes := $.Values.storage.extraVolumes | default list }}
      {{- if $.Values.storage.ephemeral }}
      {{- $volumes = prepend $volumes (dict "name" "data" "emptyDir" (dict "sizeLimit" $.Values.storage.size)) }}
      {{- end }}
      {{- with $volumes }}
      volumes: {{- toYaml . | nindent 6 }}
      {{- end }}
  {{- if not $.Values.storage.ephemeral }}
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
  {{- end }}
{{- end }}
{{- end }}
