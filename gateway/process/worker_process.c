/*
 * A worker process: one event loop, one memory budget, clients of PostgreSQL and storage, and
 * the HTTP server.
 *
 *   parent ──fork──▶ set up ──▶ serve ──SIGTERM──▶ drain ──all connections gone──▶ tear down
 *                                 │                  └──gateway.drain_timeout──▶ abort ──▶ …
 *                                 └──parent gone: exit at once
 *
 * Set-up begins after fork(), because libevent, ZeroMQ and libpq must not be shared between
 * processes. It does not wait for PostgreSQL or storage: what is still missing is reported to
 * the parent as readiness. The worker accepts connections as soon as it is ready, or after
 * START_MS.
 */
#include "gateway/process/worker_process.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "gateway/auth/bearer_cache.h"
#include "gateway/auth/plain_http.h"
#include "gateway/dispatch/dispatch.h"
#include "gateway/dispatch/symptoms.h"
#include "gateway/http/conn.h"
#include "gateway/identity/issuer_description.h"
#include "gateway/identity/issuer_keys.h"
#include "gateway/net/tls.h"
#include "gateway/probe/prober.h"
#include "gateway/process/bad_copy_reports.h"
#include "gateway/process/certificate_problems.h"
#include "gateway/process/channel.h"
#include "gateway/process/conn_limit.h"
#include "gateway/process/health.h"
#include "gateway/registry/download_counter.h"
#include "gateway/registry/pull_recorder.h"
#include "gateway/registry/redirect.h"
#include "gateway/remote/cache/cache.h"
#include "gateway/remote/fill.h"
#include "gateway/remote/rules/rule.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/object_usage.h"
#include "gateway/transfer/upload_stream.h"
#include "gateway/upstream/upstream.h"
#include "metadb/cluster/gateway_key.h"
#include "metadb/cluster/map_watch.h"
#include "metadb/core/cache.h"
#include "metadb/core/metadb.h"
#include "metadb/core/primary.h"
#include "metadb/core/standby.h"
#include "metadb/credentials/key_watch.h"
#include "metadb/problems/database_probe.h"
#include "metadb/problems/reporter.h"
#include "metadb/secrets/secret_watch.h"
#include "metadb/transfer/transfer.h"
#include "proto/async/task.h"
#include "proto/async/thread_pool.h"
#include "proto/async/zkeys.h"
#include "proto/async/zsock.h"
#include "proto/base/cidr.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/compute/compute.h"
#include "proto/outgoing/outgoing.h"
#include "proto/problems/problems.h"
#include "proto/settings/log_limit.h"
#include "proto/settings/process.h"
#include "storage/bucket/bucket.h"
#include "storage/client/cache.h"
#include "storage/client/client.h"

constexpr int START_TICK_MS = 50;
constexpr int START_MS = 3000; /* then accept connections even if not ready */
constexpr int TICK_MS = 500;
constexpr int SEND_MS = 200;
constexpr int ABORT_GRACE_MS = 3000;
constexpr int REST_MS = 20;
constexpr int COUNT_MS = 2000; /* less than ABORT_GRACE_MS */
constexpr int LAG_WARNING_MS = 300000;
constexpr int ZMQ_THREADS = 1;

/* What only this file needs of a worker. */
struct worker_process {
	struct worker worker;
	struct transfer transfer;
	struct cidr_list proxies;
	struct conn_limit conn_limit;
	struct gateway_key *key; /* NULL: it has none */
	struct secret_watch *secrets;
	struct problem_reporter *problems;
	struct database_probe *probe;
	struct remote_runner *jobs;
	int channel;
	struct watch channel_watch;
	const int *listeners;
	unsigned listener_count;
	bool listening;
	bool wait_for_serve; /* accept nothing before the parent sends CHANNEL_SERVE */
	struct tls *tls;     /* NULL: users speak plain HTTP */
	const struct cache_index *cache; /* NULL: there is no chunk cache */
	int64_t started_ms;
	_Atomic int64_t *alive_ms; /* the parent reads it */
	struct timer tick;	   /* gauges, readiness, memory */
	struct timer drain;	   /* drain_timeout, then the grace after the abort */
	struct timer rest;	   /* checks whether the last uploads and pulls are recorded */
	bool aborted;
	int64_t empty_ms;     /* when the last connection had gone; 0: not yet */
	char *readiness_sent; /* readiness last sent to the parent; NULL: none yet */
	int exit_code;
};

static void on_map(void *arg, const struct cluster_view *view)
{
	struct worker *w = arg;

	if (!at_second_site(w)) /* without a map, the client connects to no daemon */
		store_client_set_map(w->store, view->cluster_uuid, &view->map, view->node,
				     view->node_count);
}

static void on_stale(void *arg, int64_t)
{
	struct worker *w = arg;

	map_watch_poke(w->map);
}

static void on_copy_problem(void *arg, enum store_copy_problem, uint16_t node,
			    const struct wire_pair *chunk)
{
	struct worker *w = arg;

	if (w->bad_copies != NULL) /* NULL: on the way out */
		bad_copy_report(w->bad_copies, partition_of(chunk->digest), node);
}

/*
 * Readiness: the reasons why something cannot be served, a line each; empty when all can. While
 * one daemon of the map is up the gateway still counts as ready, for pulls: otherwise every
 * gateway would leave its load balancer, and no pull would work. With a bucket, pulls need no
 * daemon. The state of the bucket is ignored, because hot pulls do not depend on it.
 */
static void describe_readiness(struct worker *w, FILE *why)
{
	if (http_server_draining(w->server))
		fprintf(why, CHANNEL_STOPPING);
	if (metadb_up(w->metadb, why) && key_watch_signer(w->keys, time(NULL)) == NULL)
		fprintf(why, "no token signing key yet\n");
	if (at_second_site(w))
		return;
	if (!metadb_adopted(w->metadb))
		fprintf(why, CHANNEL_READS_ONLY
			"PostgreSQL was restored or replaced: uploads and deletions are "
			"disabled until you run `packhouse-metadb adopt`\n");
	if (map_watch_view(w->map) == NULL)
		fprintf(why, "no cluster map yet\n");
	else if (!store_client_quorum_up(w->store))
		fprintf(why,
			"%s%u storage daemons are reachable, too few for a write "
			"quorum\n",
			store_client_map_nodes_up(w->store) > 0 || w->bucket != NULL
				? CHANNEL_READS_ONLY
				: "",
			store_client_map_nodes_up(w->store));
	else if (store_client_full(w->store))
		fprintf(why,
			CHANNEL_READS_ONLY "no space left on the storage daemons' disks\n");
}

static void log_readiness(const char *text)
{
	char line[512], quoted[1024];
	size_t len = strnlen(text, sizeof(line));

	for (size_t i = 0; i < len; i++)
		line[i] = text[i] == '\n' ? ';' : text[i];
	if (len == 0)
		log_info("ready", NULL);
	else
		log_warn("not ready", "why=%s", log_quote(quoted, sizeof(quoted), line, len));
}

static void report_readiness(struct worker_process *p)
{
	char *text = NULL;
	size_t len = 0;
	FILE *why = open_memstream(&text, &len);

	if (why == NULL)
		fatal("out of memory");
	describe_readiness(&p->worker, why);
	if (fclose(why) != 0)
		fatal("out of memory");
	health_update(&p->worker, p->probe, len == 0);
	if (p->readiness_sent != NULL && strcmp(p->readiness_sent, text) == 0) {
		free(text);
		return;
	}
	if (channel_send(p->channel, CHANNEL_READY, text, len, SEND_MS) < 0) {
		free(text);
		return;
	}
	log_readiness(text);
	free(p->readiness_sent);
	p->readiness_sent = text;
}

/*
 * Until this worker is ready, new connections wait in the backlog for it or for another worker.
 * Served at once they would get 503, while the connections to PostgreSQL and storage are being
 * made.
 */
static void listen_when_ready(struct worker_process *p)
{
	bool ready = p->readiness_sent != NULL && p->readiness_sent[0] == '\0';

	if (p->listening || p->wait_for_serve || http_server_draining(p->worker.server))
		return;
	if (!ready && clock_now_ms() - p->started_ms < START_MS)
		return;
	p->listening = true;
	for (unsigned i = 0; i < p->listener_count; i++)
		http_server_listen(p->worker.server, p->listeners[i]);
}

static void report_problems(struct worker_process *p)
{
	struct worker *w = &p->worker;
	bool no_quorum = p->listening && !at_second_site(w) && map_watch_view(w->map) != NULL &&
			 (!store_client_quorum_up(w->store) ||
			  store_client_reach(w->store) == STORE_REACH_READS);

	problem_set(PROBLEM_WRITE_QUORUM_LOST,
		    no_quorum ? "too few storage daemons are available for a push" : NULL);
	if (p->tls != NULL)
		certificate_report_validity(p->tls);
	problem_set(PROBLEM_TLS_MISSING, plain_http_unconfirmed(w->set)
						 ? "it serves plain HTTP on a public address"
						 : NULL);
	problem_set(PROBLEM_BUCKET_CREDENTIALS_UNREADABLE, bucket_key_file_reload(w->bucket));
	problem_set(PROBLEM_BUCKET_SAS_EXPIRING, bucket_sas_warning(w->bucket));
	redirect_trial_tick(w);
}

static void report_standby(const struct worker *w)
{
	int64_t limit_ms = w->set->database_standby_max_lag;
	struct standby_state standby;
	char unusable[512] = "", lagging[64] = "";

	metadb_standby(w->metadb, &standby);
	if (limit_ms > LAG_WARNING_MS)
		limit_ms = LAG_WARNING_MS;
	if (standby.error != NULL)
		snprintf(unusable, sizeof(unusable), "cannot use the standby: %.*s",
			 (int)strcspn(standby.error, "\n"), standby.error);
	else if (standby.lag_ms > limit_ms && !standby.fallback)
		snprintf(lagging, sizeof(lagging),
			 "its standby is more than %lld seconds behind",
			 (long long)limit_ms / 1000);
	problem_set(PROBLEM_STANDBY_UNUSABLE, unusable);
	problem_set(PROBLEM_STANDBY_LAGGING, lagging);
	metadb_report_read_standbys(w->metadb);
	store_client_set_fallback(w->store, standby.fallback);
	metric_set(M_DATABASE_FALLBACK, standby.fallback);
	metric_set(M_STANDBY_UP, standby.connected && standby.error == NULL);
	if (standby.lag_ms >= 0 && w->index == 1) /* the workers' values are summed */
		metric_set(M_STANDBY_LAG, standby.lag_ms / 1000);
}

static void on_tick(void *arg)
{
	struct worker_process *p = arg;
	const struct wire_pg_position *position = store_client_pg_position(p->worker.store);

	*p->alive_ms = clock_now_ms();
	metric_set(M_LOOP_LAG_US, loop_take_lag_us(p->worker.loop));
	metric_set(M_BUF_USED, (int64_t)buf_used(p->worker.bufs));
	metric_set(M_TASKS, (int64_t)task_count());
	metric_set(M_HTTP_UNADOPTED, !metadb_adopted(p->worker.metadb));
	if (p->cache != NULL && p->worker.index == 1) /* the workers' values are summed */
		metric_set(M_CACHE_BYTES, (int64_t)cache_index_ready_bytes(p->cache));
	metadb_track_primary(p->worker.metadb, position->adoption, position->wal_end);
	report_standby(&p->worker);
	report_readiness(p);
	listen_when_ready(p);
	report_problems(p);
	symptoms_report(&p->worker);
	if (p->listening && !http_server_draining(p->worker.server))
		prober_tick(&p->worker, p->listeners[0]);
	timer_start_aligned(&p->tick, p->listening ? TICK_MS : START_TICK_MS);
}

static void dump_tasks(char **text, size_t *len)
{
	FILE *out = open_memstream(text, len);

	if (out == NULL)
		fatal("out of memory");
	task_dump(out, clock_now_ms());
	if (fclose(out) != 0)
		fatal("out of memory");
}

static void send_dump(struct worker_process *p)
{
	char *text;
	size_t len, at, piece;
	int rc = 0;

	dump_tasks(&text, &len);
	for (at = 0; at < len && rc == 0; at += piece) {
		piece = len - at < CHANNEL_TEXT_MAX ? len - at : CHANNEL_TEXT_MAX;
		rc = channel_send(p->channel, CHANNEL_DUMP, text + at, piece, SEND_MS);
	}
	free(text);
	if (rc == 0)
		rc = channel_send(p->channel, CHANNEL_DUMP_END, "", 0, SEND_MS);
	if (rc < 0)
		log_warn("cannot send the task list to the parent process", "why=\"%s\"",
			 err_text(rc));
}

/* SIGUSR1: the same dump into the log, for when the private listener does not answer. */
static void on_dump_signal(void *)
{
	char *text, *line, *rest;
	size_t len;

	dump_tasks(&text, &len);
	for (line = strtok_r(text, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest))
		log_info("task", "line=\"%s\"", line);
	free(text);
}

static void on_drain_time(void *arg)
{
	struct worker_process *p = arg;

	if (p->aborted) {
		log_error("aborted requests did not finish; exiting", "connections=%u",
			  http_server_count(p->worker.server));
		_exit(1);
	}
	p->aborted = true;
	log_warn("drain timeout reached; aborting the remaining requests", "connections=%u",
		 http_server_count(p->worker.server));
	timer_start(&p->drain, ABORT_GRACE_MS);
	http_server_abort(p->worker.server);
}

/* The database has all counted pulls and knows of the shutdown, or COUNT_MS have passed. */
static bool last_reports_sent(struct worker_process *p)
{
	bool recorded = pull_recorder_drained(p->worker.pulls);

	if (p->empty_ms == 0)
		p->empty_ms = clock_now_ms();
	return (download_counter_drained(p->worker.downloads) && recorded &&
		secret_watch_stop_reported(p->secrets)) ||
	       clock_now_ms() - p->empty_ms > COUNT_MS;
}

/* No connections any more; uploads of clients that went away may still be recorded. */
static void on_server_empty(void *arg)
{
	struct worker_process *p = arg;

	if (!cache_lookups_stop() || !fills_stop() || !remote_runner_idle(p->jobs) ||
	    upload_streams_open() || !last_reports_sent(p))
		timer_start(&p->rest, REST_MS);
	else
		loop_stop(p->worker.loop);
}

static void on_terminate(void *arg)
{
	struct worker_process *p = arg;

	if (http_server_draining(p->worker.server))
		return;
	log_info("draining", "connections=%u", http_server_count(p->worker.server));
	remote_runner_stop(p->jobs);
	prober_stop();
	secret_watch_report_stop(p->secrets);
	/* An open socket would queue connections that nobody accepts. */
	for (unsigned i = 0; !p->listening && i < p->listener_count; i++)
		close(p->listeners[i]);
	http_server_drain(p->worker.server, on_server_empty, p);
	timer_start(&p->drain, p->worker.set->gateway_drain_timeout);
	report_readiness(p);
}

static void on_message(struct worker_process *p, enum channel_kind kind)
{
	if (kind == CHANNEL_DUMP) {
		send_dump(p);
	} else if (kind == CHANNEL_SERVE) {
		p->wait_for_serve = false;
		listen_when_ready(p);
	} else if (kind == CHANNEL_LEAVE) {
		http_server_stop_accepting(p->worker.server);
		on_terminate(p);
	}
}

static void on_channel(void *arg, int)
{
	struct channel_message m;
	struct worker_process *p = arg;
	int rc;

	while ((rc = channel_receive(p->channel, &m)) > 0)
		on_message(p, m.kind);
	if (rc < 0) {
		log_error("the parent process has exited", NULL);
		_exit(1);
	}
}

/* SIGHUP: the parent has read the files. */
static void on_reload(void *arg)
{
	struct worker_process *p = arg;

	if (p->tls != NULL)
		certificate_reload(p->tls);
}

/* SIGHUP and SIGTERM were blocked since the fork: none is lost, and none kills a new worker. */
static void watch_signals(struct worker_process *p)
{
	struct loop *l = p->worker.loop;
	sigset_t set;

	loop_on_signal(l, SIGTERM, on_terminate, p);
	loop_on_signal(l, SIGUSR1, on_dump_signal, p);
	loop_on_signal(l, SIGHUP, on_reload, p);
	sigemptyset(&set);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGTERM);
	sigprocmask(SIG_UNBLOCK, &set, NULL);
}

static void load_database_options(struct metadb_options *o, const char *name)
{
	metadb_options_load(o, name);
	if (settings()->database_standby_url[0] != '\0')
		o->standby_url = settings()->database_standby_url;
	o->read_urls = settings()->database_read_urls;
	o->prefer_standby = settings()->site_name[0] != '\0';
	o->standby_max_lag_ms = settings()->database_standby_max_lag;
	o->outage_wait_ms = settings()->database_outage_wait;
	/* Waiting pushes must leave room for the pulls that a standby serves. */
	o->waiting_max = (unsigned)(settings()->gateway_requests + 1) / 2;
}

static void open_clients(struct worker_process *p)
{
	struct worker *w = &p->worker;
	struct metadb_options options;
	struct store_hooks hooks = {
		.on_stale = on_stale, .on_copy_problem = on_copy_problem, .arg = w};

	load_database_options(&options, w->name);
	w->metadb = metadb_open(w->loop, &options);
	p->problems = problem_reporter_new(w->metadb, w->name, w->set->gateway_name);
	p->probe = database_probe_new(w->metadb);
	p->secrets = secret_watch_new(w->metadb, false, w->set->gateway_name);
	w->keys = key_watch_new(w->metadb);
	w->bearer_cache = bearer_cache_new();
	w->outgoing = outgoing_new(w->loop);
	w->threads = thread_pool_new(w->loop, "planner", 1);
	w->hashers = thread_pool_new(w->loop, "scrypt", 1);
	/* Hashing costs less than twice the rest of an upload, so one loop cannot feed more. */
	w->upload_hashers = thread_pool_new(w->loop, "hash", 2);
	compute_open(w->loop);
	w->issuer_keys = issuer_keys_new();
	w->issuer_places = issuer_places_new();
	w->bad_copies = bad_copy_reports_new(w->loop, w->metadb);
	w->pulls = pull_recorder_new(w->loop, w->metadb, w->set->gateway_pull_records);
	w->downloads = download_counter_new(
		w->loop, w->metadb, w->set->database_standby_url[0] != '\0' ? w->name : NULL);
	if (w->set->cluster_key_file[0] != '\0' && !at_second_site(w)) {
		if (zkeys_open(w->set->cluster_key_file) < 0)
			fatal("cannot load cluster.key_file");
		p->key = gateway_key_new(w->metadb, w->keys, w->set->cluster_key_file,
					 w->set->gateway_name);
	}
	w->store = store_client_new(w->loop, w->bufs, w->name, &hooks);
	store_client_allow_idle(w->store);
	w->bucket = bucket_new(w->loop, BUCKET_IN_GATEWAY);
	p->transfer = (struct transfer){
		.loop = w->loop, .db = w->metadb, .store = w->store, .bucket = w->bucket};
	w->transfer = &p->transfer;
	w->object_usage = object_usage_new(w->loop, w->metadb);
	p->jobs = remote_runner_new(w, await_rule_job, await_cache_job);
	w->map = map_watch_new(w->metadb, on_map, w);
	/* The first worker starts due jobs, and the others join it if work remains. */
	map_watch_skip_job_checks(w->map, w->index == 1 ? 0 : 3);
}

static void open_server(struct worker_process *p, const struct worker_shared *shared)
{
	struct worker *w = &p->worker;
	struct http_limits limits = {
		.connections = (unsigned)w->set->gateway_connections,
		.streams = (unsigned)w->set->gateway_http2_streams,
		.handshakes = (unsigned)w->set->gateway_tls_handshakes,
		.head_ms = w->set->gateway_head_timeout,
		.idle_ms = w->set->gateway_idle_timeout,
		.progress_ms = w->set->gateway_progress_timeout,
	};
	struct http_service service = {.on_request = dispatch_request, .arg = w};

	w->server = http_server_new(w->loop, &limits, &service);
	w->tls = shared->tls;
	http_server_use_tls(w->server, shared->tls);
	if (shared->counts != NULL)
		conn_limit_open(&p->conn_limit, w, shared->counts);
}

static void set_up(struct worker_process *p, int index, int channel)
{
	struct worker *w = &p->worker;

	p->channel = channel;
	w->index = index;
	w->set = settings();
	if (cidr_list_parse(w->set->gateway_trusted_proxies, &p->proxies) < 0)
		fatal("gateway.trusted_proxies was not checked by main()");
	w->proxies = &p->proxies;
	snprintf(w->name, sizeof(w->name), "%s/%d", w->set->gateway_name, index);
	metrics_use_slot(index);
	w->loop = loop_new();
	w->bufs = buf_pool_new(w->loop, (size_t)w->set->buffers_budget);
	w->blobs = cache_new((size_t)w->set->gateway_blob_cache);
	if (getrandom(w->id_seed, sizeof(w->id_seed), 0) != sizeof(w->id_seed))
		fatal("cannot get random bytes: %s", err_text(-errno));
	zsock_setup(ZMQ_THREADS);
	watch_signals(p);
	watch_init(&p->channel_watch, w->loop, channel, on_channel, p);
	watch_want(&p->channel_watch, WATCH_READ);
	timer_init(&p->tick, w->loop, on_tick, p);
	timer_init(&p->drain, w->loop, on_drain_time, p);
	timer_init(&p->rest, w->loop, on_server_empty, p);
}

/* Running jobs are short and finish; the tasks that wait for them were cancelled and unwind.
 */
static void end_threads(struct worker *w)
{
	struct thread_pool *threads = w->threads, *hashers = w->hashers;
	struct thread_pool *upload_hashers = w->upload_hashers;

	outgoing_free(w->outgoing);
	w->outgoing = NULL;
	w->threads = w->hashers = w->upload_hashers = NULL;
	thread_pool_free(threads);
	thread_pool_free(hashers);
	thread_pool_free(upload_hashers);
	compute_close();
	for (int i = 0; i < 100 && w->requests > 0; i++)
		loop_turn(w->loop, 10);
}

static void tear_down(struct worker_process *p)
{
	struct worker *w = &p->worker;

	timer_fini(&p->tick);
	timer_fini(&p->drain);
	timer_fini(&p->rest);
	watch_fini(&p->channel_watch);
	end_threads(w);
	http_server_free(w->server);
	download_counter_free(w->downloads);
	pull_recorder_free(w->pulls);
	bad_copy_reports_free(w->bad_copies);
	w->bad_copies = NULL;
	object_usage_free(w->object_usage);
	w->object_usage = NULL;
	redirect_trial_stop(w);
	map_watch_free(w->map);
	remote_runner_free(p->jobs);
	gateway_key_free(p->key);
	secret_watch_free(p->secrets);
	problem_reporter_free(p->problems);
	database_probe_free(p->probe);
	key_watch_free(w->keys);
	bearer_cache_free(w->bearer_cache);
	issuer_keys_free(w->issuer_keys);
	issuer_places_free(w->issuer_places);
	store_client_free(w->store);
	metadb_close(w->metadb);
	/* Tasks of the watches unwind in their next turns. */
	for (int i = 0; i < 100 && task_count() > 0; i++)
		loop_turn(w->loop, 10);
	bucket_free(w->bucket);
	upstream_shutdown();
	zsock_teardown();
	cache_free(w->blobs);
	buf_pool_free(w->bufs);
	task_shutdown();
	loop_free(w->loop);
	free(p->readiness_sent);
}

int worker_run(int index, const int *listeners, unsigned count, int channel,
	       const struct worker_shared *shared)
{
	struct worker_process p = {.listeners = listeners,
				   .listener_count = count,
				   .wait_for_serve = shared->wait,
				   .tls = shared->tls,
				   .alive_ms = &shared->alive_ms[index],
				   .cache = shared->cache.index};

	/* Without its parent a worker would keep the port, unseen by health checks. */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
		fatal("cannot set the parent-death signal: %s", err_text(-errno));
	set_up(&p, index, channel);
	process_log_open(p.worker.name);
	log_limit_start();
	open_clients(&p);
	store_client_use_cache(p.worker.store, &shared->cache);
	p.worker.rates = shared->rates;
	open_server(&p, shared);
	p.started_ms = clock_now_ms();
	on_tick(&p);
	loop_run(p.worker.loop);
	log_info("stopped", NULL);
	tear_down(&p);
	return 0;
}
