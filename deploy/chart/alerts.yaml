# Prometheus alerting rules. The chart installs them as a PrometheusRule. Each has a runbook in deploy/docs/alerts.md.
groups:
- name: packhouse
  rules:
  - alert: PackhouseGone
    expr: absent(packhouse_gateway_requests_running)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "Prometheus cannot scrape any Packhouse gateway"
      runbook: "Check that the gateways are running (`packhouse status` or `kubectl get pods`) and that Prometheus can reach them"
      manual: "alerts.md#packhousegone"
  - alert: PackhouseKeeperGone
    expr: >-
      count by (namespace) (packhouse_gateway_requests_running)
      unless count by (namespace) (packhouse_keeper_epoch > 0)
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "No keeper is available in {{ $labels.namespace }}"
      runbook: "Start the keeper with `packhouse up`, or check its pod. Pushes and pulls continue, but repair and garbage collection have stopped"
      manual: "alerts.md#packhousekeepergone"
  - alert: PackhouseDatabaseFails
    expr: sum by (namespace) (rate(packhouse_process_database_failures_total[5m])) > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "PostgreSQL queries are failing in {{ $labels.namespace }}"
      runbook: "Check that PostgreSQL is running, has free disk space, and has not reached its connection limit"
      manual: "alerts.md#packhousedatabasefails"
  - alert: PackhouseDatabaseNotAdopted
    expr: min by (namespace) (packhouse_keeper_adopted) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Pushes are rejected in {{ $labels.namespace }} until the database is adopted"
      runbook: "The database was restored, or a promoted standby may lack recent commits. To continue with this database, run `packhouse adopt`"
      manual: "alerts.md#packhousedatabasenotadopted"
  - alert: PackhouseRequestsFail
    expr: >-
      sum by (namespace) (rate(packhouse_gateway_requests_total{class="5xx"}[5m]))
      > 0.01 * sum by (namespace) (rate(packhouse_gateway_requests_total[5m]))
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $value | humanize }} requests per second are failing in {{ $labels.namespace }}"
      runbook: "Search the gateway logs for status=5 to find the failed requests and their causes"
      manual: "alerts.md#packhouserequestsfail"
  - alert: PackhouseEventLoopBlocked
    expr: >-
      rate(packhouse_process_loop_lag_seconds_bucket{le="+Inf"}[5m])
      - ignoring (le) rate(packhouse_process_loop_lag_seconds_bucket{le="0.25"}[5m]) > 1 / 60
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "The event loop of {{ $labels.namespace }}/{{ $labels.pod }} is often blocked for more than 250 ms"
      runbook: "Check the process's CPU limit and the machine's load, and look for slow requests in the access log"
      manual: "alerts.md#packhouseeventloopblocked"
  - alert: PackhouseDaemonAway
    expr: max by (namespace) (packhouse_keeper_nodes - packhouse_keeper_nodes_alive) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "A storage daemon is unreachable in {{ $labels.namespace }}"
      runbook: "Start the daemon, or replace its disk. With three replicas, no requests fail yet"
      manual: "alerts.md#packhousedaemonaway"
  - alert: PackhouseDaemonsAway
    expr: max by (namespace) (packhouse_keeper_nodes - packhouse_keeper_nodes_alive) > 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "{{ $value }} storage daemons are unreachable in {{ $labels.namespace }}"
      runbook: "Start the daemons immediately. Pushes can fail, and some layers may be unavailable"
      manual: "alerts.md#packhousedaemonsaway"
  - alert: PackhouseDaemonOut
    expr: max by (namespace, why) (packhouse_keeper_out_held) == 1
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The replicas of an unreachable storage daemon are not being rebuilt in {{ $labels.namespace }}: {{ $labels.why }}"
      runbook: "Bring the disk back, replace it, or mark it out with `packhouse nodes out NAME`"
      manual: "alerts.md#packhousedaemonout"
  - alert: PackhouseCopiesMissing
    expr: max by (namespace) (packhouse_keeper_partitions_lacking) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "{{ $value }} partitions are under-replicated in {{ $labels.namespace }}"
      runbook: "Repair is automatic. If it makes no progress, run `packhouse nodes` and look for an unreachable daemon or a full disk"
      manual: "alerts.md#packhousecopiesmissing"
  - alert: PackhouseTransactionStuck
    expr: max by (namespace, why) (packhouse_keeper_moves_stuck) == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "A long-running write transaction is blocking repair in {{ $labels.namespace }}: {{ $labels.why }}"
      runbook: "End the transaction with pg_terminate_backend(). Repair and rebalancing cannot complete while it is open"
      manual: "alerts.md#packhousetransactionstuck"
  - alert: PackhouseRolloutBlocked
    expr: max by (namespace) (packhouse_keeper_rollout_blocked) == 1
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The keeper cannot update the storage pods in {{ $labels.namespace }}"
      runbook: "The keeper's log names the storage pod that is not ready, or shows the error from the Kubernetes API"
      manual: "alerts.md#packhouserolloutblocked"
  - alert: PackhouseForgeFails
    expr: max by (namespace, why) (packhouse_keeper_forge_failed) == 1
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "Forge sync cannot read from GitHub, GitLab or Gitea in {{ $labels.namespace }}: {{ $labels.why }}"
      runbook: "Check that the server is up and that the token has not expired. Until the sync succeeds, users who lost access on that server keep it in Packhouse"
      manual: "alerts.md#packhouseforgefails"
  - alert: PackhouseForgeHeld
    expr: max by (namespace, why) (packhouse_keeper_forge_held) == 1
    labels: {severity: warning}
    annotations:
      summary: "Forge sync is waiting for confirmation of a mass removal in {{ $labels.namespace }}: {{ $labels.why }}"
      runbook: "Run `packhouse sync --forges --dry-run` to see the pending removals and how to confirm them"
      manual: "alerts.md#packhouseforgeheld"
  - alert: PackhouseRemoteFails
    expr: max by (namespace, state) (packhouse_keeper_remotes{state=~"unreachable|unauthorized|refused"}) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "A cache or replication rule in {{ $labels.namespace }} has been in the state {{ $labels.state }} for 30 minutes"
      runbook: "Run `packhouse remote list` to find the remote and its error, and `packhouse remote test` after you have fixed the cause"
      manual: "alerts.md#packhouseremotefails"
  - alert: PackhouseRemoteRateLimited
    expr: avg_over_time((max by (namespace) (packhouse_keeper_remotes{state="limited"}) > bool 0)[1h:1m]) > 0.5
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "Another registry keeps rate-limiting a cache or replication rule in {{ $labels.namespace }}"
      runbook: "Run `packhouse remote list` to find the remote. Give it a login with a higher limit, or raise its max_age or interval"
      manual: "alerts.md#packhouseremoteratelimited"
  - alert: PackhouseReplicationFails
    expr: max by (namespace) (packhouse_keeper_remote_packages_failing) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "A replication rule in {{ $labels.namespace }} has been failing to copy packages for an hour"
      runbook: "Run `packhouse remote list` to find the rule, and `packhouse remote run ORG ID --wait` to see the error of each package"
      manual: "alerts.md#packhousereplicationfails"
  - alert: PackhouseReplicationConflicts
    expr: max by (namespace) (packhouse_keeper_remote_tags_conflicting) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "A replication rule in {{ $labels.namespace }} has had conflicting tags for an hour"
      runbook: "Run `packhouse remote list` to find the rule, and `packhouse remote packages ORG ID` to see the tags"
      manual: "alerts.md#packhousereplicationconflicts"
  - alert: PackhouseLayersLost
    expr: sum by (namespace) (increase(packhouse_keeper_blobs_lost_total[1h])) > 0
    labels: {severity: critical}
    annotations:
      summary: "At least one layer has no intact replica in {{ $labels.namespace }}"
      runbook: "Run `packhouse check` to count the lost layers, and push the affected images again"
      manual: "alerts.md#packhouselayerslost"
  - alert: PackhouseDataDamaged
    expr: increase(packhouse_storage_bad_copies_found_total[1d]) > 0
    labels: {severity: warning}
    annotations:
      summary: "Corrupt data was found on the disk of {{ $labels.namespace }}/{{ $labels.pod }}"
      runbook: "The data is repaired from another replica. If this happens again, replace the disk"
      manual: "alerts.md#packhousedatadamaged"
  - alert: PackhouseDiskFull
    expr: packhouse_storage_full == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "The disk of {{ $labels.namespace }}/{{ $labels.pod }} is full"
      runbook: "Add a disk, or delete and purge unused images. Pushes fail if too few other disks have free space"
      manual: "alerts.md#packhousediskfull"
  - alert: PackhouseDiskFullSoon
    expr: predict_linear(packhouse_storage_room_bytes[6h], 3 * 86400) < 0 and packhouse_storage_full == 0
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The disk of {{ $labels.namespace }}/{{ $labels.pod }} will be full within three days"
      runbook: "Add a disk, or delete and purge unused images"
      manual: "alerts.md#packhousediskfullsoon"
  - alert: PackhouseDiskFails
    expr: packhouse_storage_poisoned == 1
    labels: {severity: critical}
    annotations:
      summary: "A write to the disk of {{ $labels.namespace }}/{{ $labels.pod }} has failed"
      runbook: "Check the kernel log, and restart the storage daemon. If the error recurs, replace the disk"
      manual: "alerts.md#packhousediskfails"
  - alert: PackhouseChunkCacheFails
    expr: increase(packhouse_gateway_cache_pauses_total[15m]) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "The gateway {{ $labels.namespace }}/{{ $labels.pod }} cannot use its chunk cache, so pulls are slower"
      runbook: "The gateway's log names the directory and the reason. Free space there, or make it writable"
      manual: "alerts.md#packhousechunkcachefails"
  - alert: PackhouseBucketUnreachable
    expr: max by (namespace) (packhouse_keeper_bucket_enabled - packhouse_keeper_bucket_reachable) > 0
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: "The bucket cannot be used in {{ $labels.namespace }}"
      runbook: "`packhouse bucket status` shows the error, and `packhouse bucket test` shows the failing request. Pulls of evicted layers fail, as do pushes in the mode primary"
      manual: "alerts.md#packhousebucketunreachable"
  - alert: PackhouseBucketBacklog
    expr: max by (namespace) (packhouse_keeper_bucket_oldest_waiting_seconds) > 3600
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "A layer in {{ $labels.namespace }} was pushed {{ $value | humanizeDuration }} ago and is not in the bucket yet"
      runbook: "`packhouse bucket status` shows the backlog and the last error. Without an error, raise bucket.tasks or bucket.rate"
      manual: "alerts.md#packhousebucketbacklog"
  - alert: PackhouseScannerSilent
    expr: min by (namespace) (packhouse_keeper_scanner_silent_seconds) > 900
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "No scanner has sent a request for {{ $value | humanizeDuration }} in {{ $labels.namespace }}"
      runbook: "`packhouse scanner list` shows the scanners. Start them and check their logs. Pull policies may refuse new images meanwhile"
      manual: "alerts.md#packhousescannersilent"
  - alert: PackhouseScanBacklog
    expr: max by (namespace) (packhouse_keeper_scan_oldest_seconds) > 1800
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "An image has waited {{ $value | humanizeDuration }} for its scan in {{ $labels.namespace }}"
      runbook: "`packhouse scanner list` shows the queue, and whether the scanners have a vulnerability database. If they are busy, add scanners"
      manual: "alerts.md#packhousescanbacklog"
  - alert: PackhouseScanDatabaseStale
    expr: max by (namespace) (packhouse_keeper_scan_database_age_seconds) > 5 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The vulnerability database is {{ $value | humanizeDuration }} old in {{ $labels.namespace }}"
      runbook: "The scanner's log shows failed downloads. In a closed network, run `packhouse scanner database FILE` with a newer file"
      manual: "alerts.md#packhousescandatabasestale"
  - alert: PackhouseHoldsNotRenewed
    # These series come from kube-state-metrics. A job that has never succeeded has only the second one.
    expr: >-
      time() - max by (namespace, cronjob) (kube_cronjob_status_last_successful_time{cronjob=~".+-running"}
      or kube_cronjob_created{cronjob=~".+-running"}) > 86400 and on (namespace) packhouse_gateway_requests_running
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The job {{ $labels.namespace }}/{{ $labels.cronjob }} has not placed holds for {{ $value | humanizeDuration }}"
      runbook: "The logs of the job's pods show the error. Holds expire after 7 days, and retention rules can then delete running images"
      manual: "alerts.md#packhouseholdsnotrenewed"
  - alert: PackhouseModeOn
    expr: max by (namespace) (packhouse_keeper_mode) > 0
    for: 1d
    labels: {severity: warning}
    annotations:
      summary: "Read-only or maintenance mode has been on for a day in {{ $labels.namespace }}"
      runbook: "Pushes are rejected. If the mode is no longer needed, a site administrator can switch it off at /admin"
      manual: "alerts.md#packhousemodeon"
  - alert: PackhouseCertificateEnds
    expr: min by (namespace) (0 < packhouse_gateway_tls_certificate_end_seconds) < time() + 14 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "The TLS certificate in {{ $labels.namespace }} expires on {{ $value | humanizeTimestamp }}"
      runbook: "Replace the certificate files, which the gateways reload automatically. To renew a certificate generated by --tls, run `packhouse up`"
      manual: "alerts.md#packhousecertificateends"
