/*
 * packhouse-storage: one daemon for one disk.
 *
 *   health endpoint ─▶ recover the disk ─▶ sockets ─▶ announce ─▶ serve
 *                                          … SIGTERM ─▶ finish requests in flight
 *
 * Recovery may take long when the index has to be rebuilt. So it runs on a thread of the pool;
 * meanwhile the loop answers /livez and /readyz, and a SIGTERM ends the process at once, as if
 * killed.
 *
 * Network and memory are handled by the loop on the main thread. Only the committer, the
 * checkpoint thread, the maintenance thread and the thread pool access the disk.
 */
#include <limits.h>
#include <openssl/crypto.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/async/health_listener.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/uuid.h"
#include "proto/settings/confine.h"
#include "proto/settings/log_limit.h"
#include "proto/settings/process.h"
#include "proto/settings/settings.h"
#include "storage/chunkstore/state_files.h"
#include "storage/daemon/announce.h"
#include "storage/daemon/backup_commands.h"
#include "storage/daemon/check_settings.h"
#include "storage/daemon/keyring.h"
#include "storage/daemon/local_reads.h"
#include "storage/daemon/monitoring.h"
#include "storage/daemon/peers.h"
#include "storage/daemon/read_port.h"
#include "storage/daemon/restart.h"
#include "storage/daemon/server.h"
#include "storage/daemon/threads/checkpointer.h"
#include "storage/daemon/threads/database_reserve.h"
#include "storage/daemon/threads/maintenance_thread.h"
#include "storage/daemon/write_port.h"

constexpr unsigned CHECKPOINT_BYTES = 64u << 20;
constexpr int DRAIN_MS = 5000;
constexpr int DRAIN_TICK_MS = 50;
constexpr int REOPEN_MS = 5000;

static const char usage[] =
	"usage: packhouse-storage [--config FILE] [--key=value]…\n"
	"  Run the storage daemon for the disk in storage.dir.\n"
	"usage: packhouse-storage list-chunks DIR\n"
	"  List the intact chunks in a backup of a disk, without modifying it.\n"
	"usage: packhouse-storage copy-disk " COPY_DISK_SYNTAX "\n"
	"  Copy the disk of a running daemon to TO, with hard links to the copy in PREVIOUS.\n"
	"  --floor: TO is on the registry's disk, which has this storage.floor.\n"
	"  Used by `packhouse backup`.\n";

struct daemon {
	struct server server;
	bool failed;   /* the start failed */
	bool restarts; /* it is stopping in order to restart itself */
	bool index_failed;
	char path[PATH_MAX]; /* of the disk, without symbolic links */
	struct maintenance_thread *maintenance;
	struct announcer *announcer;
	struct local_reads *local_reads;
	struct probe *probe;
	struct timer drain;
	int64_t drain_until_ms;
};

/* Written by a thread of the pool; nobody else reads it before that is done. */
struct opening {
	char *path;
	struct chunkstore *store;
	int rc;
};

/* Raises the open file limit, and leaves at least half of it for connections. */
static uint64_t open_segments_max(void)
{
	int64_t half = process_raise_file_limit() / 2,
		wanted = settings()->storage_open_segments;

	if (wanted > half)
		log_warn("the open file limit is too low for storage.open_segments",
			 "wanted=%lld using=%lld", (long long)wanted, (long long)half);
	return (uint64_t)(wanted == 0 ? half / 2 : wanted < half ? wanted : half);
}

static void open_store(void *arg)
{
	struct opening *o = arg;
	struct chunkstore_options options = {
		.name = settings()->storage_name,
		.segment_size = (uint64_t)settings()->storage_segment_size,
		.floor = (uint64_t)settings()->storage_floor,
		.capacity = (uint64_t)settings()->storage_capacity,
		.checkpoint_bytes = CHECKPOINT_BYTES,
		.shared_max = open_segments_max(),
		.rebuild_index = restart_rebuilds_index(),
		.allow_read_only = restart_count() > 0,
	};

	if (options.rebuild_index)
		log_error("the index has failed twice; rebuilding it from the log", NULL);
	o->rc = chunkstore_open_dir(settings()->storage_dir, &options, &o->store);
	if (o->rc == 0)
		database_reserve_update(o->store);
	if (realpath(settings()->storage_dir, o->path) == NULL)
		snprintf(o->path, PATH_MAX, "%s", settings()->storage_dir);
}

static void confine_daemon(void)
{
	const struct settings *s = settings();

	/* A restart keeps the rules. The kernel allows only 16 sets of them. */
	if (restart_count() > 0 && confine_is_enforced())
		return;
	if (restart_count() == 0 && mkdir(s->storage_dir, 0750) == 0 &&
	    file_sync(s->storage_dir) < 0)
		fatal("cannot sync the new storage.dir; check its disk");
	confine_process(&(struct confinement){s->storage_dir, {s->pidfile}});
}

/* The rules refer to the directory that storage.dir was at the first start. */
static void exit_if_directory_replaced(int rc)
{
	if (rc != -EACCES || !confine_is_enforced() ||
	    access(settings()->storage_dir, W_OK) < 0)
		return;
	log_error("storage.dir was replaced or mounted again, and a confined daemon cannot "
		  "follow it; start the daemon again",
		  NULL);
	_exit(1);
}

/* Nobody would start the daemon again after its own restart, so it then waits for the disk. */
static int await_opening(struct server *s, struct opening *o)
{
	/* The pause also slows down a crash loop. */
	int rc = restart_count() > 2 ? await_sleep(REOPEN_MS) : 0;

	while (rc == 0) {
		await_work(s->threads, "disk recovery", open_store, o);
		if (o->rc == 0)
			break;
		log_error("cannot open the disk", "dir=\"%s\" err=\"%s\"",
			  settings()->storage_dir, err_text(o->rc));
		if (restart_count() > 0)
			exit_if_directory_replaced(o->rc);
		snprintf(s->health.error, sizeof(s->health.error),
			 "%.128s cannot be opened: %s", o->path, err_text(o->rc));
		rc = restart_count() > 0 ? await_sleep(REOPEN_MS) : o->rc;
	}
	return rc;
}

static int await_store(struct daemon *d)
{
	struct server *s = &d->server;
	struct opening o = {.path = d->path};
	struct chunkstore_identity identity;
	struct pg_position pg_position;
	int rc = await_opening(s, &o);

	if (rc < 0)
		return rc;
	s->store = o.store;
	chunkstore_identity(s->store, &identity);
	chunkstore_stats(s->store, &s->stats);
	s->epoch = map_epoch_load(s->store);
	fence_init(&s->fence, s->epoch);
	pg_position_load(s->store, &pg_position);
	s->pg_position = (struct wire_pg_position){pg_position.adoption, pg_position.wal_end,
						   pg_position.gen};
	uuid_text(identity.node, s->uuid);
	uuid_text(identity.cluster, s->cluster_uuid);
	server_begin_life(s);
	log_info("disk opened",
		 "uuid=%s cluster=%s chunks=%llu replayed=%llu bad=%llu clean=%d", s->uuid,
		 s->cluster_uuid, (unsigned long long)s->stats.chunks,
		 (unsigned long long)s->stats.replayed,
		 (unsigned long long)s->stats.replayed_bad, s->stats.stopped_clean);
	return 0;
}

static void begin_stop(struct daemon *d)
{
	log_info("stopping", "jobs=%zu", d->server.jobs);
	server_drain(&d->server);
	d->drain_until_ms = clock_now_ms() + DRAIN_MS;
	timer_start(&d->drain, DRAIN_TICK_MS);
}

static void on_stats(void *arg, const struct disk_report *report)
{
	static const char *const reasons[] = {
		[CHUNKSTORE_SYNC_FAILED] = "the disk works again after a failed sync",
		[CHUNKSTORE_INDEX_DAMAGED] = "the index is damaged",
		[CHUNKSTORE_SEGMENT_RETURNED] = "a segment has become readable"};
	struct daemon *d = arg;
	struct server *s = &d->server;

	if (report->stats.groups != s->stats.groups || report->stats.bad_chunks > 0 ||
	    report->stats.full)
		maintenance_thread_wake(d->maintenance);
	s->stats = report->stats;
	if (s->draining || !disk_health_update(&s->health, report))
		return;
	log_warn("restarting the daemon", "why=\"%s\"", reasons[chunkstore_fault(s->store)]);
	d->restarts = true;
	d->index_failed = chunkstore_fault(s->store) == CHUNKSTORE_INDEX_DAMAGED;
	begin_stop(d);
}

static int start(struct daemon *d)
{
	struct server *s = &d->server;
	int rc;

	log_limit_start();
	s->peers = peers_new(s->loop, s->pool);
	s->committer = committer_new(s->loop, s->store);
	disk_health_start(&s->health, s->loop, d->path, s->store, s->committer);
	s->checkpointer = checkpointer_new(s->loop, s->store, on_stats, d);
	d->maintenance = maintenance_thread_new(s->store, s->committer);
	rc = keyring_open(s);
	if (s->keyring != NULL)
		s->new_key = new_key_new(s);
	if (rc == 0)
		rc = server_open(s);
	if (rc < 0)
		return rc;
	if (!settings()->storage_zeromq_only) {
		s->read_port = read_port_open(s);
		d->local_reads = local_reads_open(s);
	}
	s->write_port = write_port_open(s);
	d->announcer = announcer_new(s);
	return 0;
}

static void on_drain(void *arg)
{
	struct daemon *d = arg;

	/* Wait one more round after the last answer, so that ZeroMQ can send it. */
	if (d->server.jobs == 0 && d->drain_until_ms != 0)
		d->drain_until_ms = d->drain_until_ms < 0 ? 0 : -1;
	if (d->drain_until_ms == 0 ||
	    (d->drain_until_ms > 0 && clock_now_ms() > d->drain_until_ms))
		loop_stop(d->server.loop);
	else
		timer_start(&d->drain, DRAIN_TICK_MS);
}

static void on_stop_signal(void *arg)
{
	struct daemon *d = arg;

	d->restarts = false;
	restart_disable();
	if (!d->server.draining)
		begin_stop(d);
}

/* All threads end before the store is closed, first those that submit to the committer. */
static int stop(struct daemon *d)
{
	struct server *s = &d->server;
	int rc;

	disk_health_stop(&s->health);
	thread_pool_free(s->threads);
	maintenance_thread_free(d->maintenance);
	d->maintenance = NULL; /* on_stats() may run once more */
	committer_free(s->committer);
	checkpointer_free(s->checkpointer);
	rc = chunkstore_close(s->store);
	if (rc < 0)
		log_warn("final checkpoint failed; the next start will replay the log",
			 "err=\"%s\"", err_text(rc));
	if (s->jobs > 0) {
		/* Their clients notice that the connection is closed. */
		log_warn("stopped with requests still in progress", "jobs=%zu", s->jobs);
		return 0;
	}
	probe_close(d->probe);
	announcer_free(d->announcer);
	local_reads_close(d->local_reads);
	read_port_close(s->read_port);
	write_port_close(s->write_port);
	peers_free(s->peers);
	server_close(s);
	new_key_free(s->new_key);
	keyring_close(s->keyring);
	reservations_free(s->reservations);
	zsock_teardown();
	buf_pool_free(s->pool);
	timer_fini(&d->drain);
	task_shutdown();
	loop_free(s->loop);
	return 0;
}

static int await_start(struct daemon *d)
{
	struct server *s = &d->server;
	int rc = await_store(d);

	if (rc == 0)
		rc = start(d);
	if (rc < 0)
		return rc;
	loop_on_signal(s->loop, SIGTERM, on_stop_signal, d);
	loop_on_signal(s->loop, SIGINT, on_stop_signal, d);
	rc = process_write_pidfile();
	if (rc < 0 && restart_count() == 0)
		return rc;
	log_info("serving", "control=%s bulk=%s", s->control_address, s->bulk_address);
	return 0;
}

static void TASK_ENTRY start_main(void *arg)
{
	struct daemon *d = arg;

	d->failed = await_start(d) < 0;
	if (d->failed)
		loop_stop(d->server.loop);
}

int main(int argc, char **argv)
{
	/* After a failed start, other threads still use it when main() returns. */
	static struct daemon d = {.drain_until_ms = 1, .server.owed = WIRE_OWED_UNKNOWN};
	struct server *s = &d.server;

	process_begin();
	if (argc > 1 && strcmp(argv[1], "list-chunks") == 0)
		return storage_list_chunks(argc - 1, argv + 1);
	if (argc > 1 && strcmp(argv[1], "copy-disk") == 0)
		return storage_copy_disk(argc - 1, argv + 1);
	/* After a failed start, other threads still use OpenSSL while the process exits. */
	OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
	/* malloc_trim() would not release the end of a second arena, which holds the chunks. */
	process_tune_malloc(1);
	restart_setup(argv);
	settings_load(argc, argv, BY_STORAGE, usage, storage_check_settings);
	process_log_open(settings()->storage_name);
	confine_daemon();
	signal(SIGPIPE, SIG_IGN);
	metrics_setup(1);

	s->loop = loop_new();
	timer_init(&d.drain, s->loop, on_drain, &d);
	zsock_setup(1);
	s->pool = buf_pool_new(s->loop, (size_t)settings()->buffers_budget);
	s->reservations = reservations_new(s->loop, s->pool);
	s->threads = thread_pool_new(s->loop, "reader", (int)settings()->storage_threads);
	if (monitoring_open(s, &d.probe) < 0 ||
	    task_spawn(s->loop, "start", NULL, start_main, &d) == NULL)
		return 1;
	loop_run(s->loop);
	if (!(d.failed ? restart_count() > 0 : d.restarts))
		return d.failed ? 1 : stop(&d);
	process_begin(); /* the loop no longer handles SIGTERM */
	if (!d.failed)
		stop(&d);
	restart_now(d.index_failed);
	return 1;
}
