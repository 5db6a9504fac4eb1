/*
 * Every setting of every program, one row each:
 *
 *   SETTING_KIND(member, key, aliases, read by, tier, default, ..., example, description)
 *
 * After the default, the kinds INT, SIZE and TIME have a minimum and a maximum, FORM has a
 * form, and BOOL and TEXT have nothing. rows.h explains the tiers. The first sentence of a
 * COMMON setting's description is its summary in --help.
 *
 * Aliases are in parentheses: () or ("one", "two"). Times are in milliseconds. A form of
 * forms.c validates and normalizes a text. Descriptions are Markdown for
 * deploy/docs/settings.md, in which each SETTING_SECTION is one table. After a change, run
 * `cmake --build build --target manual`.
 *
 * A file that includes this one defines SETTING(type, member, key, aliases, readers, tier,
 * example, description, more members of struct setting_row...), and may define
 * SETTING_SECTION(name).
 */
/* clang-format off */
#define KIB 1024LL
#define MIB (1024LL * 1024)
#define GIB (1024LL * 1024 * 1024)

#define SETTING_NUMBER(k, member, key, aliases, readers, tier, dflt, least, most, example, doc) \
	SETTING(int64_t, member, key, aliases, readers, tier, example, doc, .kind = k, .number = dflt, .min = least, .max = most)
#define SETTING_INT(...)  SETTING_NUMBER(SETTING_KIND_INT, __VA_ARGS__)
#define SETTING_SIZE(...) SETTING_NUMBER(SETTING_KIND_SIZE, __VA_ARGS__)
#define SETTING_TIME(...) SETTING_NUMBER(SETTING_KIND_TIME, __VA_ARGS__)
#define SETTING_BOOL(member, key, aliases, readers, tier, dflt, example, doc) \
	SETTING(bool, member, key, aliases, readers, tier, example, doc, .kind = SETTING_KIND_BOOL, .number = dflt)
#define SETTING_FORM(member, key, aliases, readers, tier, dflt, check, example, doc) \
	SETTING(const char *, member, key, aliases, readers, tier, example, doc, .kind = SETTING_KIND_TEXT, .text = dflt, .form = check)
#define SETTING_TEXT(member, key, aliases, readers, tier, dflt, example, doc) \
	SETTING_FORM(member, key, aliases, readers, tier, dflt, form_text, example, doc)
#ifndef SETTING_SECTION
#define SETTING_SECTION(name)
#endif

SETTING_SECTION("general")
SETTING_FORM(log_level, "log.level", (), BY_ALL, COMMON, "info", form_level, "warn", "Minimum log level: `debug`, `info`, `warn` or `error`. At `warn` and above, the access log is not written.")
SETTING_FORM(log_format, "log.format", (), BY_ALL, COMMON, "text", form_log_format, "json", "Log format: `text` for `key=value` pairs, or `json` for one object per line.")
SETTING_FORM(pidfile, "pidfile", (), BY_ALL, DEPLOYMENT, "", form_path, "/run/packhouse/gateway.pid", "File to which the process writes its ID after it has started. `packhouse up` sets it.")
SETTING_SIZE(buffers_budget, "buffers.budget", (), BY_GATEWAY | BY_KEEPER | BY_STORAGE, ADVANCED, 64 * MIB, 16 * MIB, 64 * GIB, "256M", "Memory limit per process for layer data in transit. When it is reached, reads wait (back-pressure).")

SETTING_SECTION("database")
SETTING_FORM(database_url, "database.url", (), BY_GATEWAY | BY_KEEPER, COMMON, "", form_database, "postgresql://packhouse:secret@192.0.2.5:5432/packhouse", "PostgreSQL URI or libpq connection string. In the password of a URI, write `%40` for `@` and `%23` for `#`. If you list a primary and its standbys (`@one:5432,two:5432/`), Packhouse uses the writable server.")
SETTING_TEXT(database_serving_role, "database.serving_role", (), BY_KEEPER, ADVANCED, "", "packhouse_serving", "[Role for gateways and keepers](postgresql.md#least-privilege-role), if it is not the owner of the tables. `migrate` grants it permission to read and change rows.")
SETTING_INT(database_pool, "database.pool", (), BY_GATEWAY | BY_KEEPER, COMMON, 6, 1, 500, "10", "Maximum number of PostgreSQL connections per process. Each gateway worker is a process.")
SETTING_BOOL(database_pooled, "database.pooled", (), BY_GATEWAY | BY_KEEPER, COMMON, false, "on", "Turn this on if Packhouse connects through PgBouncer.")
SETTING_FORM(database_direct_url, "database.direct_url", (), BY_KEEPER, COMMON, "", form_database, "postgresql://packhouse:secret@192.0.2.5:5432/packhouse", "URL of the same database that bypasses the connection pooler. [Backups](postgresql.md#connection-poolers) and the Helm chart's restores use it. The format is that of `database.url`.")
SETTING_TIME(database_timeout, "database.timeout", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 5000, 100, 600000, "10s", "Maximum time to wait for a response from PostgreSQL.")
SETTING_TIME(database_connect_timeout, "database.connect_timeout", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 3000, 100, 60000, "5s", "Maximum time to wait for a new connection, for each server in `database.url`.")
SETTING_TIME(database_command_connect_timeout, "database.command_connect_timeout", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 0, 0, 600000, "3s", "Connection timeout of commands such as `packhouse nodes`. With `0`, the timeout is `database.connect_timeout`, but at least 30 seconds. `packhouse status` always uses 3 seconds.")
SETTING_TIME(database_outage_wait, "database.outage_wait", (), BY_GATEWAY, ADVANCED, 20000, 0, 600000, "1m", "How long requests [wait for PostgreSQL](high-availability.md#database-outages) after a gateway has lost all its connections. After this time, they fail with 503 until the gateway has reconnected.")
SETTING_FORM(database_standby_url, "database.standby_url", (), BY_GATEWAY | BY_KEEPER, COMMON, "", form_database, "postgresql://packhouse:secret@192.0.2.6:5432/packhouse", "PostgreSQL standby from which gateways [serve pulls](high-availability.md#pulls-from-a-standby) while the primary is unreachable. The format is that of `database.url`. If you list several servers, Packhouse uses one that is in recovery.")
SETTING_TIME(database_standby_max_lag, "database.standby_max_lag", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 43200000, 1000, 31536000000, "1h", "A standby that is further behind the primary serves only public packages. With a standby, the value must be less than `keeper.trash_window`.")
SETTING_FORM(database_read_urls, "database.read_urls", (), BY_GATEWAY, ADVANCED, "", form_database, "postgresql://packhouse:secret@192.0.2.6:5432/packhouse", "Up to 8 PostgreSQL standbys that [share the lookups of pulls](postgresql.md#read-standbys) while they are up to date, as `postgresql://` URLs separated by spaces. Pulls never see stale data.")
SETTING_FORM(site_name, "site.name", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "", form_name, "frankfurt", "Name of the [second site](high-availability.md#second-site) to which this gateway belongs. Such a gateway reads from `database.standby_url` and from the bucket, and rejects changes.")
SETTING_FORM(site_primary_url, "site.primary_url", (), BY_GATEWAY, ADVANCED, "", form_url, "https://registry.example.org", "URL of the first site, which a second site names when it rejects a change.")

SETTING_SECTION("failure-detection")
SETTING_TIME(cluster_peer_timeout, "cluster.peer_timeout", (), BY_GATEWAY | BY_KEEPER | BY_STORAGE, ADVANCED, 3000, 1000, 300000, "10s", "Gateways and keepers stop using a storage daemon that does not respond for this long. A closed connection is detected immediately. The other timeouts between Packhouse processes scale with this value. For example, a write that needs a stalled daemon for its quorum waits for five times this value. Raise the value on overloaded machines.")
SETTING_TIME(keeper_heartbeat_timeout, "keeper.heartbeat_timeout", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 15000, 5000, 600000, "1m", "A storage daemon is reported as unreachable when no keeper has recorded its heartbeat for this long. The delay in `keeper.out_after` starts at that moment.")
SETTING_TIME(storage_reservation_timeout, "storage.reservation_timeout", (), BY_STORAGE, ADVANCED, 5000, 100, 600000, "10s", "How long a storage daemon reserves memory for a chunk that a gateway has announced. A chunk that arrives later is still stored.")
SETTING_TIME(database_stall_timeout, "database.stall_timeout", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 5000, 500, 600000, "30s", "A process closes all its database connections and reconnects if it gets no response from PostgreSQL for this long. While it waits, the process sends `SELECT 1` on a separate connection. A response to that query also counts, so a slow query does not cause a reconnect. Has no effect with `database.pooled`.")
SETTING_TIME(database_reconnect_timeout, "database.reconnect_timeout", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 900, 200, 600000, "5s", "How long statements wait for a new connection after a process has lost all its connections to PostgreSQL. After this time, they fail immediately until the process has reconnected. Requests of clients keep waiting for up to `database.outage_wait`.")

SETTING_SECTION("cluster")
SETTING_INT(cluster_replicas, "cluster.replicas", (), BY_KEEPER, COMMON, 0, 0, 8, "2", "Number of replicas of each chunk in a new registry; `0` means three, or the number of storage daemons if there are fewer. To [change it later](disks.md#number-of-replicas), run `packhouse nodes replicas N`. `packhouse up --replicas` also changes it in an existing registry.")
SETTING_FORM(cluster_daemons, "cluster.daemons", (), BY_KEEPER, DEPLOYMENT, "", form_names, "storage-1,storage-2,storage-3", "Names of the storage daemons that must have registered before a new registry starts to serve. `packhouse up` sets it.")
SETTING_FORM(cluster_keeper_keys, "cluster.keeper_keys", (), BY_KEEPER | BY_STORAGE, DEPLOYMENT, "", form_keys, "", "List of the [public keys](keys.md) of all keepers, 64 digits each, as `packhouse-metadb key` prints them. If it is set, keepers and storage daemons encrypt their traffic and accept only peers that have a key of this registry. Otherwise they accept any peer.")
SETTING_FORM(cluster_key_file, "cluster.key_file", (), BY_GATEWAY | BY_KEEPER, DEPLOYMENT, "", form_path, "/etc/packhouse/gateway.key", "File with the key pair of this gateway or keeper. It is created if it does not exist. A storage daemon keeps its keys in `storage.dir`.")
SETTING_BOOL(cluster_key_temporary, "cluster.key_temporary", (), BY_GATEWAY, DEPLOYMENT, false, "on", "Makes a gateway [unregister its key](keys.md#keys-of-stopped-gateways) when it shuts down. Set it if `cluster.key_file` is deleted with the gateway, and no other gateway uses it. The Helm chart sets it.")
SETTING_FORM(cluster_secrets_key_file, "cluster.secrets_key_file", (), BY_GATEWAY | BY_KEEPER, DEPLOYMENT, "", form_path, "/etc/packhouse/secrets.key", "File with the keys that [encrypt the secrets in the database](keys.md#secrets-at-rest). All gateways and keepers need the same content. `packhouse up` sets it.")
SETTING_FORM(cluster_token, "cluster.token", (), BY_KEEPER | BY_STORAGE, DEPLOYMENT, "", form_secret, "", "Shared secret that a storage daemon with a new key needs to join the cluster. Use a long random string.")
SETTING_TIME(keeper_trash_window, "keeper.trash_window", ("keeper.deletion_delay"), BY_GATEWAY | BY_KEEPER, COMMON, 86400000, 0, 31536000000, "3d", "Delay before [garbage collection](deleting.md#garbage-collection) deletes unused data from the disks. A backup of the disks must finish within this time.")
SETTING_TIME(keeper_restore_window, "keeper.restore_window", (), BY_GATEWAY | BY_KEEPER, COMMON, 2592000000, 0, 31536000000, "90d", "How long deleted versions and packages can be restored.")
SETTING_TIME(keeper_retention_interval, "keeper.retention_interval", (), BY_KEEPER, ADVANCED, 3600000, 1000, 31536000000, "10m", "How often [retention rules](retention.md) are applied.")
SETTING_FORM(keeper_hook_networks, "keeper.hook_networks", (), BY_KEEPER, COMMON, "", form_networks, "10.96.12.34", "List of private addresses and networks (`10.0.0.0/8`) that [webhooks](webhooks.md#receivers-on-a-private-network) may connect to. Keep the list short, because any user can create a webhook. Public addresses are always allowed.")
SETTING_FORM(keeper_forges, "keeper.forges", (), BY_KEEPER, COMMON, "", form_path, "/etc/packhouse/forges.json", "JSON file that lists the organizations whose members, teams and repositories are [synchronized from GitHub, GitLab or Gitea](forge-sync.md).")
SETTING_TIME(keeper_forge_interval, "keeper.forge_interval", (), BY_KEEPER, ADVANCED, 600000, 1000, 86400000, "1h", "How often the keeper polls each server in `keeper.forges`.")
SETTING_FORM(keeper_forge_networks, "keeper.forge_networks", (), BY_KEEPER, ADVANCED, "", form_networks, "192.0.2.7", "List of private addresses and networks that the keeper may connect to when it polls the servers in `keeper.forges`. Public addresses are always allowed.")
SETTING_TIME(keeper_replace_after, "keeper.replace_after", (), BY_KEEPER, ADVANCED, 60000, 1000, 86400000, "10m", "How long a storage daemon must be unreachable before an empty disk may replace it.")
SETTING_TIME(keeper_out_after, "keeper.out_after", (), BY_GATEWAY | BY_KEEPER, COMMON, 1800000, 0, 31536000000, "2h", "A storage daemon that is unreachable for this long is [marked out](disks.md#unreachable-disks), and its replicas are rebuilt on other daemons. `0`: never.")
SETTING_SIZE(keeper_move_rate, "keeper.move_rate", (), BY_KEEPER, COMMON, 64 * MIB, 1 * MIB, 64 * GIB, "200M", "Maximum bytes per second that a disk sends and receives for repair and rebalancing. The keeper [lowers the rate](disks.md#rebalancing) while client requests wait.")
SETTING_TIME(keeper_compare_interval, "keeper.compare_interval", (), BY_KEEPER, ADVANCED, 604800000, 1000, 31536000000, "1d", "Each partition is compared with the database at least this often, and missing replicas are rebuilt. A keeper starts at most 256 such comparisons per minute, so a pass takes it at least 64 minutes.")
SETTING_INT(keeper_reconcile_tasks, "keeper.reconcile_tasks", (), BY_KEEPER, ADVANCED, 4, 1, 64, "16", "Number of concurrent comparisons. The copies that they request are limited by `keeper.move_rate`.")
SETTING_INT(keeper_reconcile_rate, "keeper.reconcile_rate", (), BY_KEEPER, ADVANCED, 200, 1, 100000, "1000", "Maximum number of partitions that a keeper compares per second. There are 16384 partitions. The limit is 16 times higher in two cases: after `packhouse adopt`, and when a registry with a bucket has empty disks to refill. The limit returns to normal when no partition is waiting to be compared.")
SETTING_INT(keeper_compare_rows, "keeper.compare_rows", (), BY_KEEPER, ADVANCED, 8192, 16, 1048576, "2048", "Maximum number of chunks that a comparison reads at once from the database and from each disk. Each of the `keeper.reconcile_tasks` comparisons needs up to about 2 KiB of memory per chunk. The keeper halves the number while statements take more than half of `database.timeout`.")
SETTING_INT(keeper_purge_chunks, "keeper.purge_chunks", (), BY_KEEPER, ADVANCED, 20000, 1, 1000000, "2000", "Number of chunks that garbage collection deletes from the disks in one batch, rounded up to whole layers. Each disk is sent only the chunks of its partitions.")
SETTING_TIME(keeper_stall_timeout, "keeper.stall_timeout", (), BY_KEEPER, ADVANCED, 1800000, 10000, 604800000, "2h", "A job of the keeper is [reported](problems.md#symptoms) if one of its runs takes this long, or if its queue has not advanced for this long.")
SETTING_TIME(keeper_downloads_interval, "keeper.downloads_interval", (), BY_KEEPER, ADVANCED, 5000, 100, 3600000, "1m", "How often download counts and [storage usage](quotas.md#storage-usage) are aggregated. Reported values change only after each aggregation.")
SETTING_INT(keeper_downloads_days, "keeper.downloads_days", (), BY_KEEPER, ADVANCED, 400, 1, 3660, "90", "Number of days for which daily download counts are kept. Totals are kept permanently.")
SETTING_INT(keeper_audit_days, "keeper.audit_days", (), BY_KEEPER, COMMON, 0, 0, 36500, "365", "Number of days for which the [audit log](audit-log.md) is kept; `0` keeps it permanently.")
SETTING_INT(keeper_token_days, "keeper.token_days", (), BY_KEEPER, ADVANCED, 0, 0, 36500, "90", "Number of days for which [revoked and expired tokens](tokens.md#deleting-old-tokens) are kept. `0`: permanently.")
SETTING_FORM(keeper_bind, "keeper.bind", (), BY_KEEPER, DEPLOYMENT, "127.0.0.1:0", form_endpoint, "192.0.2.5:7000", "Address and port on which the keeper receives heartbeats from storage daemons.")
SETTING_FORM(keeper_announce, "keeper.announce", (), BY_STORAGE, DEPLOYMENT, "", form_endpoints, "keeper.example.org:7000", "List of the addresses or host names of all keepers, each with a port. A storage daemon uses every address of a host name. It resolves the name again every 30 seconds, and soon after it has lost a keeper.")
SETTING_FORM(keeper_open_bind, "keeper.open_bind", (), BY_KEEPER, DEPLOYMENT, "", form_endpoint_if_any, "192.0.2.5:7002", "Additional address and port for storage daemons that have no `cluster.keeper_keys` yet, [while you add keys to a registry](keys.md#enabling-keys-manually).")
SETTING_TEXT(keeper_storage_pods, "keeper.storage_pods", (), BY_KEEPER, DEPLOYMENT, "", "app.kubernetes.io/component=storage", "Kubernetes label selector of the storage StatefulSets and their pods, which the keeper then [updates one at a time](kubernetes-operations.md#rolling-updates). The Helm chart sets it.")
SETTING_FORM(keeper_targets, "keeper.targets", (), BY_KEEPER, DEPLOYMENT, "", form_path, "/etc/packhouse/targets.json", "JSON file that the keeper serves at `/targets` on its health and metrics listener, where [Prometheus](monitoring.md#prometheus) discovers all processes. `packhouse up` writes it.")
SETTING_FORM(keeper_private, "keeper.private", ("keeper.metrics_bind"), BY_KEEPER, DEPLOYMENT, "127.0.0.1:0", form_listeners, "127.0.0.1:7001", "List of addresses and ports for the keeper's health and metrics listener.")

SETTING_SECTION("storage")
SETTING_FORM(storage_name, "storage.name", (), BY_STORAGE, DEPLOYMENT, "", form_name, "storage-1", "Name of this storage daemon. It must be unique in the cluster and must not change.")
SETTING_TEXT(storage_zone, "storage.zone", (), BY_STORAGE, COMMON, "", "rack-2", "Failure domain of this daemon, such as a rack or a host. Replicas are placed in different zones. By default, each daemon is its own zone.")
SETTING_FORM(storage_dir, "storage.dir", (), BY_STORAGE, DEPLOYMENT, "", form_path, "/srv/packhouse/storage-1", "Data directory on this daemon's disk.")
SETTING_FORM(storage_bind, "storage.bind", (), BY_STORAGE, DEPLOYMENT, "127.0.0.1", form_host, "192.0.2.11", "Address on which the daemon listens. `0.0.0.0`: all IPv4 addresses. `::`: all addresses.")
SETTING_FORM(storage_advertise, "storage.advertise", (), BY_STORAGE, DEPLOYMENT, "", form_peer_host, "192.0.2.11", "Address at which gateways, keepers and other daemons reach this daemon. The default is `storage.bind`, which must then be a single address.")
SETTING_INT(storage_port, "storage.port", (), BY_STORAGE, DEPLOYMENT, 0, 0, 65535, "7100", "Port for control messages. `0`: any free port.")
SETTING_INT(storage_bulk_port, "storage.bulk_port", (), BY_STORAGE, DEPLOYMENT, 0, 0, 65535, "7101", "Port for layer data.")
SETTING_INT(storage_read_port, "storage.read_port", (), BY_STORAGE, DEPLOYMENT, 0, 0, 65535, "7103", "Port from which gateways on other machines read layers. If they cannot reach it, they use `storage.bulk_port`, which needs several times as much CPU time.")
SETTING_INT(storage_write_port, "storage.write_port", (), BY_STORAGE, DEPLOYMENT, 0, 0, 65535, "7104", "Port to which gateways send encrypted layer data when cluster keys are enabled. If they cannot reach it, they use `storage.bulk_port`, which needs about twice as much CPU time.")
SETTING_BOOL(storage_zeromq_only, "storage.zeromq_only", (), BY_STORAGE, ADVANCED, false, "on", "Makes the daemon [send all chunks over ZeroMQ](architecture.md#transports), which takes more CPU time. It then ignores `storage.read_port` and `storage.local_reads`.")
SETTING_BOOL(storage_encrypt_once, "storage.encrypt_once", (), BY_STORAGE, ADVANCED, true, "off", "Lets a gateway [encrypt a chunk once](security.md#encryption-of-layer-data) for all replicas and send it to `storage.write_port`. `off`: the daemon does not open that port.")
SETTING_FORM(storage_private, "storage.private", ("storage.metrics_bind"), BY_STORAGE, DEPLOYMENT, "127.0.0.1:0", form_listeners, "127.0.0.1:7102", "List of addresses and ports for the daemon's health and metrics listener.")
SETTING_SIZE(storage_floor, "storage.floor", ("storage.min_free"), BY_STORAGE, COMMON, 256 * MIB, 0, 1024 * GIB, "10G", "Free space to reserve on the disk. New data never uses it.")
SETTING_SIZE(storage_capacity, "storage.capacity", (), BY_STORAGE, ADVANCED, 0, 0, 1024 * 1024 * GIB, "50G", "Size of the volume, if its file system reports more, as for an `emptyDir` in Kubernetes. `storage.floor` is reserved within it, and the daemon counts as a separate disk. `0`: the size of the file system.")
SETTING_SIZE(storage_segment_size, "storage.segment_size", (), BY_STORAGE, ADVANCED, 64 * MIB, 1 * MIB, 4 * GIB, "256M", "Size of the segment files in which data is stored. Each file is preallocated in full.")
SETTING_INT(storage_open_segments, "storage.open_segments", (), BY_STORAGE, ADVANCED, 0, 0, 1048576, "512", "Maximum number of segment files that are held open for reads in progress, up to half of the open file limit. Further reads use `storage.bulk_port`, which needs more CPU time, and count in `packhouse_storage_failures_total`. Each thread may open up to three more files. `0`: a quarter of the open file limit.")
SETTING_INT(storage_compact_ratio, "storage.compact_ratio", (), BY_STORAGE, ADVANCED, 60, 1, 90, "80", "Compaction rewrites a segment to free its unused space when less than this percentage of the segment is in use.")
SETTING_SIZE(storage_compact_rate, "storage.compact_rate", (), BY_STORAGE, ADVANCED, 64 * MIB, 64 * KIB, 64 * GIB, "16M", "Maximum bytes per second that compaction reads and writes.")
SETTING_TIME(storage_scrub_age, "storage.scrub_age", (), BY_STORAGE, ADVANCED, 14 * 86400000LL, 60000, 366 * 86400000LL, "30d", "Period in which the scrub reads every stored chunk once and verifies its checksums.")
SETTING_SIZE(storage_scrub_rate, "storage.scrub_rate", (), BY_STORAGE, ADVANCED, 20 * MIB, 64 * KIB, 64 * GIB, "5M", "Maximum bytes per second that the scrub reads.")
SETTING_INT(storage_threads, "storage.threads", (), BY_STORAGE, ADVANCED, 4, 1, 256, "8", "Number of threads that read and verify chunks.")
SETTING_BOOL(storage_local_reads, "storage.local_reads", (), BY_STORAGE, ADVANCED, true, "off", "Lets a gateway read the daemon's files directly if both run on the same machine and under the same user account. This saves the CPU time of sending the data through a socket.")

SETTING_SECTION("bucket")
SETTING_FORM(bucket_url, "bucket.url", (), BY_GATEWAY | BY_KEEPER, COMMON, "", form_bucket_url, "s3://layers/prod", "S3-compatible [bucket](bucket.md) for layers, as `s3://NAME` or `s3://NAME/PREFIX`. The bucket must exist. Empty: layers are stored only on the disks.")
SETTING_FORM(bucket_mode, "bucket.mode", (), BY_GATEWAY | BY_KEEPER, COMMON, "copy", form_bucket_mode, "primary", "How layers are divided between the disks and the bucket. `copy`: the disks hold all layers, and the keeper copies them to the bucket. `tier`: like `copy`, but unused layers are evicted from the disks. `primary`: like `tier`, but a push succeeds only when its layers are in the bucket. `drain`: all layers return to the disks, and no new ones are copied.")
SETTING_BOOL(bucket_read_only, "bucket.read_only", (), BY_GATEWAY | BY_KEEPER, ADVANCED, false, "on", "Prevents all writes and deletions in the bucket. Nothing is evicted. Pushes are stored only on the disks, or rejected in the mode primary.")
SETTING_FORM(bucket_endpoint, "bucket.endpoint", (), BY_GATEWAY | BY_KEEPER, COMMON, "", form_bucket_endpoint, "https://s3.example.org", "URL of the object store, without the bucket's name. Empty: Amazon S3 in `bucket.region`.")
SETTING_FORM(bucket_region, "bucket.region", (), BY_GATEWAY | BY_KEEPER, COMMON, "us-east-1", form_bucket_region, "eu-central-1", "Region of the bucket, for which requests are signed.")
SETTING_FORM(bucket_addressing, "bucket.addressing", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "auto", form_bucket_addressing, "host", "Style of the bucket's URLs: `path` (path style) or `host` (virtual-hosted style). `auto` selects `host` if `bucket.endpoint` is empty and the bucket's name is a valid DNS label. Otherwise, it selects `path`.")
SETTING_FORM(bucket_ca, "bucket.ca", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "", form_path, "/etc/packhouse/bucket-ca.crt", "PEM file with the only CAs that are trusted for the object store. By default, `gateway.outgoing_ca` applies, or else the system's CAs.")
SETTING_FORM(bucket_credentials, "bucket.credentials", (), BY_GATEWAY | BY_KEEPER, COMMON, "file", form_bucket_credentials, "web_identity", "Source of the credentials: `file` (`bucket.credentials_file`), `web_identity` (STS, as with IRSA), `container` (ECS or EKS Pod Identity) or `instance` (EC2 with IMDSv2). No other source is tried.")
SETTING_FORM(bucket_credentials_file, "bucket.credentials_file", (), BY_GATEWAY | BY_KEEPER, COMMON, "", form_path, "/etc/packhouse/bucket.keys", "File with the lines `AWS_ACCESS_KEY_ID=…`, `AWS_SECRET_ACCESS_KEY=…` and optionally `AWS_SESSION_TOKEN=…`, or a directory with one file named after each variable, such as a mounted Kubernetes Secret. Changes take effect within 10 seconds.")
SETTING_FORM(bucket_credentials_url, "bucket.credentials_url", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "", form_url, "https://sts.eu-central-1.amazonaws.com", "URL of STS, the container agent or the instance metadata service. Empty: the address that AWS SDKs use, which for `container` comes from the `AWS_CONTAINER_CREDENTIALS_*` variables.")
SETTING_FORM(bucket_token_file, "bucket.token_file", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "", form_path, "/var/run/secrets/tokens/s3", "File with the token for `web_identity` or `container` credentials. Empty: the file in `AWS_WEB_IDENTITY_TOKEN_FILE` or `AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE`.")
SETTING_TEXT(bucket_role, "bucket.role", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "", "arn:aws:iam::123456789012:role/packhouse", "ARN of the role that `web_identity` assumes. Empty: the value of `AWS_ROLE_ARN`.")
SETTING_TIME(bucket_evict_after, "bucket.evict_after", (), BY_GATEWAY | BY_KEEPER, COMMON, 2592000000, 0, 315360000000, "7d", "In the modes `tier` and `primary`, a layer that has not been pulled for this long is evicted from the disks. At least `1s`. `0`: layers are evicted only to stay within `bucket.cache_size`.")
SETTING_SIZE(bucket_cache_size, "bucket.cache_size", (), BY_KEEPER, ADVANCED, 0, 0, 1048576 * GIB, "500G", "Limit for the total size of the layers on the disks, in the modes `tier` and `primary`. Above it, the keeper evicts the least recently used layers. With `0`, the limit is half of the disks' usable capacity, and the keeper also evicts layers while a disk is over 80% full.")
SETTING_FORM(bucket_redirect, "bucket.redirect", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "never", form_bucket_redirect, "cold", "Which pulls of layers above 1 MiB are redirected to a presigned URL of the bucket: `never`, `cold` (layers that are not on the disks) or `all`.")
SETTING_TIME(bucket_redirect_ttl, "bucket.redirect_ttl", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 1200000, 1000, 604800000, "5m", "Lifetime of a presigned URL. The URL stays valid even if the client's access is revoked.")
SETTING_FORM(bucket_public_endpoint, "bucket.public_endpoint", (), BY_GATEWAY | BY_KEEPER, ADVANCED, "", form_bucket_endpoint, "https://s3.example.org", "URL at which clients reach the object store after a redirect. Empty: `bucket.endpoint`.")
SETTING_TIME(bucket_timeout, "bucket.timeout", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 20000, 100, 600000, "1m", "A request to the bucket fails if it makes no progress for this long. The time includes retries.")
SETTING_TIME(bucket_watch_time, "bucket.watch_time", (), BY_KEEPER, ADVANCED, 60000, 0, 3600000, "5m", "After a start, the keeper watches this long for [another registry that uses the bucket](bucket.md#copies-of-a-registry) before anything is deleted from it. Use the same value in all copies of a registry. **`0` is unsafe:** it turns off the watch, so a copy with this value takes the bucket without `adopt`, sends webhooks, and can delete the original's layers.")
SETTING_INT(bucket_tasks, "bucket.tasks", (), BY_KEEPER, ADVANCED, 4, 1, 64, "16", "Number of layers that a keeper copies to or from the bucket concurrently.")
SETTING_SIZE(bucket_rate, "bucket.rate", (), BY_KEEPER, ADVANCED, 0, 0, 64 * GIB, "100M", "Maximum bytes per second that a keeper copies to or from the bucket. `0`: no limit.")

SETTING_SECTION("gateway")
SETTING_TEXT(gateway_name, "gateway.name", (), BY_GATEWAY, DEPLOYMENT, "gateway", "gateway-2", "Name of this gateway in logs.")
SETTING_FORM(gateway_bind, "gateway.bind", (), BY_GATEWAY, COMMON, "127.0.0.1,::1", form_hosts, "192.0.2.10", "List of addresses on which the gateway serves clients. `0.0.0.0,::`: all addresses. With `packhouse up`, use `--bind`.")
SETTING_INT(gateway_port, "gateway.port", (), BY_GATEWAY, COMMON, 5000, 1, 65535, "443", "Port on which the gateway serves clients. With `packhouse up`, use `--port`.")
SETTING_INT(gateway_workers, "gateway.workers", (), BY_GATEWAY, COMMON, 2, 1, 256, "8", "Number of worker processes. With `packhouse up`, use `--workers`.")
SETTING_SIZE(gateway_auth_cache, "gateway.auth_cache", (), BY_GATEWAY, ADVANCED, 32 * MIB, 0, 16 * GIB, "256M", "Size of each gateway's authorization cache, which its workers share. A pair of token and package takes 1.5 KiB for up to ten minutes. PostgreSQL validates an entry at every use. `0`: no cache.")
SETTING_SIZE(gateway_blob_cache, "gateway.blob_cache", (), BY_GATEWAY, ADVANCED, 16 * MIB, 0, 16 * GIB, "256M", "Size of each worker's memory cache for pulled layers and configs. Blobs larger than 128 KiB are not cached. `0`: no cache.")
SETTING_FORM(gateway_storage_domain, "gateway.storage_domain", (), BY_GATEWAY | BY_KEEPER, DEPLOYMENT, "", form_domain, "storage.example.org", "DNS domain in which each storage daemon's `storage.name` is a host name. The gateway looks up unreachable daemons there, because they cannot register a new address while the primary database is down. Their ports must be fixed. The Helm chart sets it.")
SETTING_FORM(gateway_cache_dir, "gateway.cache_dir", (), BY_GATEWAY, COMMON, "", form_path, "/var/cache/packhouse", "Directory of the [chunk cache](disks.md#chunk-cache), which holds layer data from storage daemons on other machines. Each gateway needs its own. Empty: no cache.")
SETTING_SIZE(gateway_cache_size, "gateway.cache_size", (), BY_GATEWAY, COMMON, 10 * GIB, 0, 4096 * GIB, "100G", "Maximum size of each gateway's [chunk cache](disks.md#chunk-cache). `0`: no cache.")
SETTING_TIME(gateway_cache_ttl, "gateway.cache_ttl", (), BY_GATEWAY, ADVANCED, 86400000, 1000, 2592000000, "7d", "Data that has not been pulled for this long is deleted from the [chunk cache](disks.md#chunk-cache).")
SETTING_FORM(gateway_private, "gateway.private", ("gateway.metrics_bind"), BY_GATEWAY, DEPLOYMENT, "127.0.0.1:0", form_listeners, "127.0.0.1:5001,192.0.2.10:5001", "List of addresses and ports for the gateway's health and metrics listener. `*:9090`: all addresses.")
SETTING_FORM(gateway_handover, "gateway.handover", (), BY_GATEWAY, DEPLOYMENT, "", form_path, "/run/packhouse/gateway.handover", "Unix socket through which a new gateway takes over the listening sockets of the running one, which then drains. No connection is refused during such a restart.")

SETTING_SECTION("tls")
SETTING_FORM(gateway_tls_certificate, "gateway.tls_certificate", (), BY_GATEWAY, COMMON, "", form_path, "/etc/packhouse/tls.crt", "PEM file with the certificate and its chain up to the CA. If it is set, the gateway serves HTTPS instead of HTTP. SIGHUP reloads the file.")
SETTING_FORM(gateway_tls_key, "gateway.tls_key", (), BY_GATEWAY, COMMON, "", form_path, "/etc/packhouse/tls.key", "PEM file with the certificate's private key, without a passphrase.")
SETTING_BOOL(gateway_http2, "gateway.http2", (), BY_GATEWAY, ADVANCED, true, "off", "Lets clients use HTTP/2 over TLS.")
SETTING_FORM(gateway_public_url, "gateway.public_url", (), BY_GATEWAY, COMMON, "", form_url, "https://registry.example.org", "URL at which users reach the registry. By default, it is taken from the headers of a trusted proxy or from the request's `Host` header.")
SETTING_FORM(gateway_trusted_proxies, "gateway.trusted_proxies", (), BY_GATEWAY, COMMON, "", form_networks, "10.0.0.0/8", "List of the addresses and networks of proxies whose `Forwarded` and `X-Forwarded-*` headers are trusted.")
SETTING_FORM(gateway_proxy_headers, "gateway.proxy_headers", (), BY_GATEWAY, COMMON, "", form_proxy_headers, "x-forwarded", "The headers that the trusted proxies set: `x-forwarded` for `X-Forwarded-*`, or `forwarded` for `Forwarded`. The gateway ignores the other family. By default, it trusts either one, and counts a request with two different addresses against the limits of both.")
SETTING_FORM(gateway_cors_origins, "gateway.cors_origins", (), BY_GATEWAY, ADVANCED, "", form_origins, "https://ui.example.org", "List of origins whose browser scripts may send requests to `/v2` and `/token`, and anonymous requests to `/api/v3` (CORS). `*`: any origin.")
SETTING_BOOL(gateway_public_reads, "gateway.public_reads", (), BY_GATEWAY, COMMON, true, "off", "Shows public packages to anonymous users in the web UI and the REST API. If it is off, only signed-in users see them there. Anonymous pulls work in both cases.")
SETTING_FORM(gateway_web_folder, "gateway.web_folder", (), BY_GATEWAY, ADVANCED, "", form_path, "/src/packhouse/gateway/web", "For developers: path of the `gateway/web` directory. The gateway reads the web UI's scripts and styles from it on each request, instead of using the built-in ones.")
SETTING_FORM(gateway_outgoing_ca, "gateway.outgoing_ca", (), BY_GATEWAY | BY_KEEPER | BY_SCANNER, COMMON, "", form_path, "/etc/packhouse/ca.crt", "PEM file with the only CAs that gateways, keepers and `packhouse-metadb sync` trust when they connect to other servers. Scanners use it for `scanner.database_url`. By default, they all trust the system's CAs.")
SETTING_FORM(gateway_outgoing_proxy, "gateway.outgoing_proxy", (), BY_GATEWAY | BY_KEEPER | BY_SCANNER, COMMON, "", form_proxy, "http://proxy.example.org:3128", "[HTTP proxy](networking.md#proxy) through which gateways, keepers and `packhouse-metadb sync` connect to other servers. Scanners use it for `scanner.database_url`. The URL may contain `USER:PASSWORD@`.")
SETTING_FORM(gateway_outgoing_no_proxy, "gateway.outgoing_no_proxy", (), BY_GATEWAY | BY_KEEPER | BY_SCANNER, COMMON, "", form_no_proxy, "example.org,10.0.0.0/8", "List of domains, addresses and networks that are reached without the proxy. A domain includes its subdomains. It may begin with `.` or `*.`, and matches any port. Host names are not resolved to match an address. `*`: every host.")
SETTING_FORM(gateway_remote_networks, "gateway.remote_networks", (), BY_GATEWAY, COMMON, "", form_networks, "192.0.2.7", "List of private addresses and networks that [caches and replication rules](replication.md#remotes) may connect to. Keep the list short, because any account owner can create a remote. Public addresses are always allowed.")

SETTING_SECTION("limits")
SETTING_INT(gateway_connections, "gateway.connections", (), BY_GATEWAY, ADVANCED, 10000, 1, 100000, "20000", "Maximum number of open connections per worker. At the limit, new connections wait until an open one is closed.")
SETTING_INT(gateway_connections_per_address, "gateway.connections_per_address", (), BY_GATEWAY, ADVANCED, 0, 0, 65535, "200", "Maximum number of open connections per client address, across all workers of a gateway. Further connections are reset. `0`: no limit. An IPv6 /64 network counts as one address. Trusted proxies are exempt.")
SETTING_INT(gateway_tls_handshakes, "gateway.tls_handshakes", (), BY_GATEWAY, ADVANCED, 1000, 1, 100000, "2000", "Maximum number of concurrent TLS handshakes per worker. A further handshake aborts the oldest one.")
SETTING_INT(gateway_requests, "gateway.requests", (), BY_GATEWAY, ADVANCED, 4000, 1, 15000, "8000", "Maximum number of concurrent requests per worker. Further requests get 503 with `Retry-After: 5`.")
SETTING_INT(gateway_http2_streams, "gateway.http2_streams", (), BY_GATEWAY, ADVANCED, 100, 1, 1000, "200", "Maximum number of concurrent requests on one HTTP/2 connection. Further requests are rejected, and the client may send them again.")
SETTING_INT(gateway_remote_transfers, "gateway.remote_transfers", (), BY_GATEWAY, ADVANCED, 32, 1, 1000, "64", "Maximum number of concurrent layer transfers from and to [other registries](replication.md#remotes) per worker. Pulls through caches may exceed the limit by 25% (8 transfers by default). These extra transfers are available only to organizations that are using less than 1/16 of the worker's limit (fewer than 2 transfers by default). By default, background work uses at most 8 transfers, and one rule at most 4. A client waits 20 seconds for a free slot, and then gets 503. Manifests have separate slots.")
SETTING_INT(gateway_rate_per_caller, "gateway.rate_per_caller", (), BY_GATEWAY, COMMON, 0, 0, 1000000, "600", "Rate limit: maximum number of requests per minute for one account at one gateway, or `0` for no limit. Further requests get 429 with `Retry-After`.")
SETTING_INT(gateway_rate_per_address, "gateway.rate_per_address", (), BY_GATEWAY, COMMON, 0, 0, 1000000, "60", "Rate limit: maximum number of requests per minute from one address, or `0` for no limit. Only requests without a valid credential count. Further requests get 429 with `Retry-After`.")

SETTING_SECTION("timeouts")
SETTING_TIME(gateway_head_timeout, "gateway.head_timeout", (), BY_GATEWAY, ADVANCED, 15000, 1000, 600000, "30s", "Maximum time to receive the headers of a request, and to complete a TLS handshake.")
SETTING_TIME(gateway_idle_timeout, "gateway.idle_timeout", (), BY_GATEWAY, ADVANCED, 75000, 1000, 3600000, "5m", "Maximum time that a connection may be idle between requests. Set it higher than the idle timeout of a reverse proxy.")
SETTING_TIME(gateway_progress_timeout, "gateway.progress_timeout", (), BY_GATEWAY, ADVANCED, 60000, 1000, 3600000, "5m", "Maximum time without any progress while a request is received or a response is sent. An upload then gets 408 `TIMEOUT` with the offset at which it can be resumed.")
SETTING_TIME(gateway_drain_delay, "gateway.drain_delay", (), BY_GATEWAY, ADVANCED, 0, 0, 3600000, "10s", "How long the gateway keeps accepting new connections after SIGTERM, before it drains. `/readyz` fails during this time, so that load balancers can react.")
SETTING_TIME(gateway_drain_timeout, "gateway.drain_timeout", (), BY_GATEWAY, ADVANCED, 30000, 0, 3600000, "10m", "Maximum time that running requests get to finish when the gateway stops.")
SETTING_TIME(gateway_storage_timeout, "gateway.storage_timeout", (), BY_GATEWAY, ADVANCED, 20000, 100, 600000, "1m", "Maximum time to wait until a quorum of storage daemons has stored a chunk. The upload then gets 503 `UNAVAILABLE` with `Retry-After`, and can be resumed.")
SETTING_TIME(gateway_upload_timeout, "gateway.upload_timeout", (), BY_GATEWAY, ADVANCED, 0, 0, 86400000, "10m", "Maximum duration of one upload request, after which it gets 408 `TIMEOUT` with the current offset. The client can resume the upload with another request. `0`: no limit while data arrives.")

SETTING_SECTION("pushes")
SETTING_SIZE(gateway_blob_max, "gateway.blob_max", (), BY_GATEWAY, COMMON, 256 * GIB, 1 * MIB, 1024 * GIB, "10G", "Size of the largest blob (layer) that can be pushed. The default equals 65536 chunks of 4 MiB; see `gateway.blob_chunks`. A larger upload gets 413 with the codes `DENIED` and `SIZE_INVALID`, and is discarded.")
SETTING_INT(gateway_blob_chunks, "gateway.blob_chunks", (), BY_GATEWAY, ADVANCED, 65536, 4, 65536, "4096", "Maximum number of chunks per blob. A blob has one chunk per 4 MiB, and one more for each request in which it is pushed. An upload with more chunks fails as for `gateway.blob_max`.")
SETTING_SIZE(gateway_manifest_max, "gateway.manifest_max", (), BY_GATEWAY, ADVANCED, 4 * MIB, 64 * KIB, 16 * MIB, "1M", "Size of the largest manifest that can be pushed. A larger one gets 413 `SIZE_INVALID`. A worker keeps up to three times this size of manifests in memory for caches to store; beyond that, it relays those above 64 KiB.")
SETTING_BOOL(gateway_sparse_indexes, "gateway.sparse_indexes", (), BY_GATEWAY, ADVANCED, false, "on", "Accepts an image index even if some of its images are missing. Mirrors that copy only one platform need this.")
SETTING_TIME(gateway_upload_life, "gateway.upload_life", ("gateway.upload_ttl"), BY_GATEWAY | BY_KEEPER, ADVANCED, 86400000, 1000, 2592000000, "7d", "An unfinished upload can be resumed for at least this long after its last progress.")
SETTING_TIME(gateway_blob_protection, "gateway.blob_protection", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 86400000, 0, 2592000000, "2d", "Minimum time for which a blob is kept if it is not part of any manifest. The time starts when a client pushes the blob or checks for it with a `HEAD` request. The blob may be kept for up to twice this time.")

SETTING_SECTION("tokens")
SETTING_TIME(gateway_token_life, "gateway.token_life", ("gateway.token_ttl"), BY_GATEWAY, ADVANCED, 3600000, 60000, 86400000, "15m", "Lifetime of the bearer tokens that clients such as Docker get from `/token`. Permissions are still checked on each request. A request that has started may finish after its token has expired.")
SETTING_TIME(gateway_session_idle, "gateway.session_idle", (), BY_GATEWAY, ADVANCED, 43200000, 7200000, 31536000000, "2h", "A browser session expires when it has not been used for this long. The time of its last use is updated once per hour.")
SETTING_TIME(gateway_session_life, "gateway.session_life", ("gateway.session_ttl"), BY_GATEWAY, ADVANCED, 1209600000, 60000, 31536000000, "1d", "Maximum lifetime of a browser session, whether it is used or not.")
SETTING_TIME(gateway_issuer_keys_life, "gateway.issuer_keys_life", ("gateway.issuer_keys_ttl"), BY_GATEWAY, ADVANCED, 600000, 1000, 86400000, "1h", "How long the keys (JWKS) of an OpenID Connect provider are cached before they are fetched again.")
SETTING_TIME(gateway_issuer_keys_pause, "gateway.issuer_keys_pause", (), BY_GATEWAY, ADVANCED, 30000, 1000, 3600000, "10s", "Minimum interval between two fetches of a provider's keys, even for a token with an unknown key. If it exceeds `gateway.issuer_keys_life`, it also delays the periodic fetch.")

SETTING_SECTION("scanner")
SETTING_TIME(gateway_policy_wait, "gateway.policy_wait", (), BY_GATEWAY, ADVANCED, 15000, 0, 120000, "25s", "How long a pull through a cache waits for a scan or a verification that a pull policy needs. Keep it below the time that clients and proxies wait for a response. With 0, such a pull is refused until the result is known. A pull does not wait if no scanner is running, or if 64 pulls through the cache already wait in the same worker.")
SETTING_TIME(gateway_scan_lease, "gateway.scan_lease", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 300000, 1000, 3600000, "1m", "Duration of a scanner's lease on a job. If the scanner sends no request about the job for this long, the job is offered to another scanner. A running scanner renews the lease automatically.")
SETTING_TIME(gateway_scan_stale, "gateway.scan_stale", (), BY_GATEWAY | BY_KEEPER, ADVANCED, 432000000, 1000, 31536000000, "30d", "A scan result is reported as stale when its vulnerability database is older than this. Pull policies still use the result.")
SETTING_BOOL(gateway_public_reports, "gateway.public_reports", (), BY_GATEWAY, ADVANCED, true, "off", "Shows the findings, components, signers and policy results of a public or internal package to everyone who can pull it. If it is off, only members of the package's organization and users with a role on the package see them.")
SETTING_FORM(scanner_url, "scanner.url", (), BY_SCANNER, DEPLOYMENT, "", form_url, "https://registry.example.org", "URL of the registry from which the scanner takes its jobs.")
SETTING_FORM(scanner_token_file, "scanner.token_file", (), BY_SCANNER, DEPLOYMENT, "", form_path, "/etc/packhouse/scanner.token", "File with the token that `packhouse scanner add` printed. The scanner reads it again whenever the registry rejects the token.")
SETTING_FORM(scanner_ca_file, "scanner.ca_file", (), BY_SCANNER, ADVANCED, "", form_path, "/etc/packhouse/ca.crt", "PEM file with the only CAs that the scanner trusts for `scanner.url`. By default, it trusts the system's CAs. If you set `scanner.ca_file` and the URL has a loopback address, the scanner skips the host name check. A scanner on the gateway's machine can therefore use the gateway's certificate as its CA file, even if the certificate is issued only for the registry's public host name.")
SETTING_FORM(scanner_dir, "scanner.dir", (), BY_SCANNER, DEPLOYMENT, "", form_path, "/var/lib/packhouse-scanner", "Directory for the vulnerability database and for temporary copies of images. Each scanner needs its own.")
SETTING_FORM(scanner_tools, "scanner.tools", (), BY_SCANNER, ADVANCED, "", form_path, "/opt/packhouse/scanner-tools", "Directory that contains syft, grype and cosign. By default, the scanner searches `PATH`.")
SETTING_FORM(scanner_database_url, "scanner.database_url", (), BY_SCANNER, COMMON, "https://grype.anchore.io/databases", form_url_or_off, "https://mirror.example.org/grype", "URL from which the scanner updates its vulnerability database every hour. The server must have `v6/latest.json` below it. `off`: no downloads; import the database with `packhouse-scanner database FILE`.")
SETTING_SIZE(scanner_image_max, "scanner.image_max", (), BY_SCANNER, ADVANCED, 10 * GIB, 1 * KIB, 1024 * GIB, "30G", "Maximum total size of an image's layers, as they are stored in the registry. The scan of a larger image fails.")
SETTING_TIME(scanner_timeout, "scanner.timeout", (), BY_SCANNER, ADVANCED, 900000, 1000, 86400000, "1h", "Maximum duration of one job, including the download of the image. A job that takes longer fails.")

#undef KIB
#undef MIB
#undef GIB
#undef SETTING
#undef SETTING_SECTION
/* clang-format on */
