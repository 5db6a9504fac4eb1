/*
 * Announcements of storage daemons come in, rows of nodes go out.
 *
 *   ANNOUNCE ──▶ known and unchanged ──▶ answer; every 5 s one statement notes all of these
 *            └──▶ otherwise a task (one for each daemon) registers it, then answers
 *
 * A daemon that this process has registered before is answered at once, also while PostgreSQL
 * is away: the daemon needs the epoch, the row can wait. Daemons are kept in an array, as there
 * are few.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/cluster/partitions.h"
#include "metadb/core/primary.h"
#include "metadb/keeper/clone_detect.h"
#include "metadb/keeper/enrollment.h"
#include "proto/async/failpoint.h"
#include "proto/async/log_ratelimit.h"
#include "proto/async/task.h"
#include "proto/async/zsock.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"
#include "proto/wire/frame.h"

#define REFRESH_MS    MIN(5000, settings()->keeper_heartbeat_timeout / 3)
constexpr int BEATS_MS = 1000;
constexpr int SWEEP_MS = 10000;
constexpr int LOST_MS = 5000;
constexpr int ALL_HEARD_MS = 5000;
constexpr long long NEVER_SEEN_MS = 30 * 365 * 86400000LL;
constexpr size_t FRAME_MAX = 16 * 1024;

struct daemon_entry {
	struct node_registry *registry;
	struct node_announcement notice; /* as last registered, or tried */
	struct node_announcement heard;	 /* newest */
	uint16_t id;			 /* 0: not registered */
	int refused;			 /* the code it was refused with, 0: not */
	int64_t registered_ms;
	int64_t heard_ms;
	unsigned state;	       /* enum wire_state, as announced last */
	bool busy;	       /* a task works on it */
	uint64_t bad;	       /* corrupt replicas that it has dropped, as announced last */
	uint64_t bad_compared; /* its value when the daemon's partitions were made due for it */
	int64_t bad_since_ms;  /* since when there are more than then; 0: there are none */
	uint64_t reinstated;   /* suspect replicas that proved intact, as announced last */
	bool has_reinstated;   /* more, since lost blobs were last queued for that */
	int64_t lost_queued_ms;
	struct disk_incarnations lives;
	uint64_t copy; /* incarnation of the daemon that was refused as a copy; 0: none */
	int64_t copy_since_ms; /* when it was refused; until then it may have got chunks that
				  this disk lacks. 0: they were compared */
	/* The announcement that waits for the first answer. */
	bool asked;
	struct zpeer peer;
	uint64_t call_id;
	int64_t keys;	/* number of the list of keys that it has */
	char *settings; /* of the incarnation in `heard`, or NULL */
};

struct node_registry {
	struct keeper *keeper;
	struct zsock *sock;
	bool beating;	  /* a task notes who was heard */
	int64_t beats_ms; /* when it began last */
	size_t count;
	struct daemon_entry *entry[DAEMONS_MAX];
};

/* Not known while PostgreSQL is away, and soon after its start. */
static uint32_t owed_to(const struct keeper *k, const struct daemon_entry *e)
{
	for (size_t i = 0; k->reachable && i < k->debts.count; i++) {
		const struct node_debt *d = &k->debts.node[i];

		if (d->id == e->id && d->incarnation == e->heard.incarnation && d->known)
			return d->parts;
	}
	return WIRE_OWED_UNKNOWN;
}

/* e: NULL: the daemon is not registered. `known`: the list of keys that it has. */
static void answer(struct node_registry *r, const struct zpeer *peer, uint64_t id, int status,
		   const struct daemon_entry *e, int64_t known)
{
	struct wire_reply reply = {.op = WIRE_ANNOUNCE, .id = id, .status = status};
	struct arena *a = arena_new();
	struct zmsg msg = {.peer = *peer};
	int rc;

	reply.epoch = r->keeper->figures.epoch;
	if (status == 0) {
		reply.announced.pg_position = r->keeper->position;
		memcpy(reply.announced.cluster_uuid, r->keeper->cluster_uuid,
		       sizeof(reply.announced.cluster_uuid));
		reply.announced.node_id = e != NULL ? e->id : 0;
		reply.announced.owed = e != NULL ? owed_to(r->keeper, e) : WIRE_OWED_UNKNOWN;
		if (r->keeper->keys.number > known)
			reply.announced.keys = r->keeper->keys;
		if (e != NULL)
			reply.announced.new_key = key_rotation_next_step(
				&r->keeper->key_turns, e->id, &r->keeper->keys, clock_now_ms());
	}
	msg.head = frame_encode_reply(a, &reply, &msg.head_len);
	rc = zsock_send(r->sock, &msg);
	if (rc < 0) /* it asks again in a second */
		log_debug("cannot send a response to a storage daemon", "err=\"%s\"",
			  err_text(rc));
	arena_free(a);
}

static void note_refusal(struct daemon_entry *e, int rc)
{
	metric_inc(M_KEEPER_REFUSED);
	if (e->refused != rc)
		log_error("storage daemon rejected", "name=%s uuid=%s why=\"%s\"",
			  e->notice.name, e->notice.uuid,
			  rc == ERR_CONFLICT
				  ? "another active disk has this name"
				  : "this disk was removed from the cluster or replaced");
	e->refused = rc;
}

/*
 * For how long a node must have been silent before another disk may take its name; 0: none may
 * yet. The silence counts only while this keeper listens. `packhouse restore` waives the wait
 * by setting seen_at to 1970, but the other daemons must still have reported their epochs.
 */
static int64_t silence_to_replace(const struct keeper *k)
{
	int64_t listened = clock_now_ms() - k->hears_since_ms;

	if (listened > settings()->keeper_replace_after)
		return settings()->keeper_replace_after;
	return listened > ALL_HEARD_MS ? NEVER_SEEN_MS : 0;
}

/*
 * The daemon has dropped corrupt replicas (reading, scrubbing, recovering) some time ago, and
 * they were not reported otherwise: what a reader meets is reported by the gateway and repaired
 * much sooner. Or writers were sent to a copy of its disk.
 */
static bool must_compare_all(const struct daemon_entry *e)
{
	int64_t before = clock_now_ms() - SWEEP_MS;

	return e->id != 0 && ((e->bad_since_ms != 0 && e->bad_since_ms < before) ||
			      (e->copy_since_ms != 0 && e->copy_since_ms < before));
}

static void hear_bad(struct daemon_entry *e, uint64_t bad)
{
	e->bad = bad;
	if (bad <= e->bad_compared) {
		e->bad_compared = bad;
		e->bad_since_ms = 0;
	} else if (e->bad_since_ms == 0) {
		e->bad_since_ms = clock_now_ms();
	}
}

static void await_compare_all(struct daemon_entry *e)
{
	struct keeper *k = e->registry->keeper;
	struct arena *a = arena_new();
	uint64_t bad = e->bad;
	uint16_t *part;
	size_t parts = cluster_parts(&k->cluster, a, e->id, &part);

	if (parts > 0 && await_partitions_due(k->db, part, parts, 0, false) == 0) {
		log_warn("a storage daemon may be missing chunks; partition checks scheduled",
			 "node=%u name=%s bad=%llu", e->id, e->notice.name,
			 (unsigned long long)bad);
		e->bad_compared = bad;
		e->bad_since_ms = 0;
		e->copy_since_ms = 0;
	}
	arena_free(a);
}

/* A reinstated replica may be what a lost blob lacks. */
static bool must_compare_lost(const struct daemon_entry *e)
{
	return e->id != 0 && e->has_reinstated && clock_now_ms() - e->lost_queued_ms >= LOST_MS;
}

static void await_compare_lost(struct daemon_entry *e)
{
	e->has_reinstated = false;
	e->lost_queued_ms = clock_now_ms();
	if (await_lost_partitions_due(e->registry->keeper->db) < 0)
		e->has_reinstated = true;
}

static void await_register(struct daemon_entry *e)
{
	int64_t silence_ms = silence_to_replace(e->registry->keeper);
	bool changed = false;
	uint16_t id = 0;
	int rc;

	e->notice = e->heard;
	await_failpoint(FP_REGISTER_BEFORE);
	rc = await_node_register(e->registry->keeper->db, &e->notice, &id, &changed);
	if (rc == ERR_CONFLICT && silence_ms > 0) {
		rc = await_node_replace(e->registry->keeper->db, &e->notice, silence_ms,
					e->registry->keeper->highest_epoch);
		if (rc >= 0)
			rc = await_node_register(e->registry->keeper->db, &e->notice, &id,
						 &changed);
	}
	await_failpoint(FP_REGISTER_DONE);
	if (rc == 0) {
		e->id = id;
		e->refused = 0;
		e->registered_ms = clock_now_ms();
		if (changed)
			log_info("storage daemon registered",
				 "node=%u name=%s zone=%s uuid=%s control=%s bulk=%s", id,
				 e->notice.name, e->notice.zone, e->notice.uuid,
				 e->notice.control, e->notice.bulk);
	} else if (rc == ERR_CONFLICT || rc == ERR_DENIED) {
		e->id = 0;
		note_refusal(e, rc);
	} else {
		e->notice.incarnation = 0; /* not noted: the next announcement is news again */
	}
	if (e->asked && rc != -ECANCELED)
		answer(e->registry, &e->peer, e->call_id, rc, e, e->keys);
	e->asked = false;
}

static void TASK_ENTRY register_main(void *arg)
{
	struct daemon_entry *e = arg;

	await_register(e);
	if (must_compare_all(e))
		await_compare_all(e);
	if (must_compare_lost(e))
		await_compare_lost(e);
	e->busy = false;
}

/* Heard since it was noted last. Half of the time is enough, so that all come together. */
static bool has_beat(const struct daemon_entry *e)
{
	return e->id != 0 && !e->busy && e->heard_ms > e->registered_ms &&
	       clock_now_ms() - e->registered_ms >= REFRESH_MS / 2;
}

static void await_beats(struct node_registry *r, struct arena *a)
{
	struct node_beat *beat = arena_alloc(a, r->count * sizeof(*beat));
	struct daemon_entry **entry = arena_alloc(a, r->count * sizeof(struct daemon_entry *));
	int64_t now = clock_now_ms();
	size_t count = 0;

	for (size_t i = 0; i < r->count; i++) {
		struct daemon_entry *e = r->entry[i];

		if (!has_beat(e))
			continue;
		entry[count] = e;
		beat[count++] = (struct node_beat){.id = e->id,
						   .incarnation = e->heard.incarnation,
						   .total = e->heard.total,
						   .used = e->heard.used};
	}
	if (count == 0 || await_nodes_seen(r->keeper->db, beat, count) < 0)
		return;
	for (size_t i = 0; i < count; i++) {
		if (beat[i].known)
			entry[i]->registered_ms = now;
		else if (entry[i]->id == beat[i].id)
			entry[i]->id = 0; /* its next announcement registers it */
	}
}

static void TASK_ENTRY beats_main(void *arg)
{
	struct node_registry *r = arg;
	struct arena *a = arena_new();

	await_beats(r, a);
	arena_free(a);
	r->beating = false;
}

/* At most once a second, also while PostgreSQL is away. */
static void note_beats(struct node_registry *r)
{
	int64_t now = clock_now_ms();

	if (r->beating || now - r->beats_ms < BEATS_MS)
		return;
	r->beats_ms = now;
	r->beating = task_spawn(r->keeper->loop, "beats", NULL, beats_main, r) != NULL;
}

bool node_registry_heard(const struct node_registry *r, const char *uuid)
{
	for (size_t i = 0; i < r->count; i++)
		if (strcmp(r->entry[i]->heard.uuid, uuid) == 0)
			return true;
	return false;
}

const char *node_registry_settings(const struct node_registry *r, uint64_t incarnation)
{
	for (size_t i = 0; i < r->count; i++)
		if (r->entry[i]->heard.incarnation == incarnation)
			return r->entry[i]->settings;
	return NULL;
}

const char *node_registry_describe(const struct node_registry *r, struct arena *a,
				   unsigned state, const char *text)
{
	const char *lines = "";

	for (size_t i = 0; i < r->count && strlen(lines) < PROBLEM_DETAILS_MAX; i++) {
		const struct daemon_entry *e = r->entry[i];

		if ((e->state & state) != 0 && e->id != 0 &&
		    clock_now_ms() - e->heard_ms < settings()->keeper_heartbeat_timeout)
			lines = arena_printf(a, "%s%s %s\n", lines, e->heard.name, text);
	}
	return lines;
}

static struct daemon_entry *entry_of(struct node_registry *r, const char *uuid)
{
	struct daemon_entry *e;

	for (size_t i = 0; i < r->count; i++)
		if (strcmp(r->entry[i]->heard.uuid, uuid) == 0)
			return r->entry[i];
	if (r->count == DAEMONS_MAX) {
		log_error("too many storage daemons", "limit=%d", DAEMONS_MAX);
		return NULL;
	}
	e = xcalloc(1, sizeof(*e));
	e->registry = r;
	r->entry[r->count++] = e;
	return e;
}

static void hear_epoch(struct keeper *k, int64_t epoch)
{
	if (epoch > k->highest_epoch && epoch <= MAP_EPOCH_MAX)
		k->highest_epoch = epoch;
}

static void hear(struct daemon_entry *e, const struct wire_announce *m, int64_t epoch,
		 const struct peer_key *key)
{
	e->heard_ms = clock_now_ms();
	e->state = m->state;
	if (m->settings != NULL || m->incarnation != e->heard.incarnation) {
		free(e->settings);
		e->settings = m->settings != NULL ? xstrdup(m->settings) : NULL;
	}
	e->has_reinstated |=
		m->reinstated > (m->incarnation == e->heard.incarnation ? e->reinstated : 0);
	e->reinstated = m->reinstated;
	memset(&e->heard, 0, sizeof(e->heard));
	snprintf(e->heard.disk_error, sizeof(e->heard.disk_error), "%s", m->disk_error);
	snprintf(e->heard.uuid, sizeof(e->heard.uuid), "%s", m->uuid);
	snprintf(e->heard.name, sizeof(e->heard.name), "%s", m->name);
	snprintf(e->heard.zone, sizeof(e->heard.zone), "%s", m->zone);
	snprintf(e->heard.host, sizeof(e->heard.host), "%s", m->host);
	snprintf(e->heard.control, sizeof(e->heard.control), "%s", m->control);
	snprintf(e->heard.bulk, sizeof(e->heard.bulk), "%s", m->bulk);
	hear_bad(e, m->bad);
	if (m->cluster_uuid[0] != '\0') {
		keeper_note_position(e->registry->keeper, &m->pg_position);
		metadb_track_primary(e->registry->keeper->db, m->pg_position.adoption,
				     m->pg_position.wal_end);
		hear_epoch(e->registry->keeper, epoch);
	}
	e->heard.incarnation = m->incarnation;
	e->heard.total = (int64_t)m->total;
	e->heard.used = (int64_t)m->used;
	e->heard.filesystem = m->filesystem;
	if (e->id != 0)
		throttle_observe(throttle_of(&e->registry->keeper->paces, e->id), m->slow_us,
				 (double)settings()->keeper_move_rate, e->heard_ms);
	e->heard.key = *key;
	e->heard.lacks_token = !enrollment_token_matches(m->token);
	if (e->registry->keeper->keyed) {
		e->heard.next_key = m->next_key;
		key_rotation_heartbeat(&e->registry->keeper->key_turns, e->id, key, m,
				       e->heard_ms);
	}
}

static bool says_the_same(const struct node_announcement *a, const struct node_announcement *b)
{
	return strcmp(a->name, b->name) == 0 && strcmp(a->zone, b->zone) == 0 &&
	       strcmp(a->control, b->control) == 0 && strcmp(a->bulk, b->bulk) == 0 &&
	       strcmp(a->disk_error, b->disk_error) == 0 && a->incarnation == b->incarnation &&
	       peer_key_same(&a->key, &b->key) && peer_key_same(&a->next_key, &b->next_key);
}

/* True: another daemon runs on a copy of this disk, and was there first. */
static bool is_copy(struct daemon_entry *e, const struct wire_announce *m)
{
	if (!clone_detect_heartbeat(&e->lives, m->incarnation, clock_now_ms()))
		return false;
	metric_inc(M_KEEPER_REFUSED);
	if (e->copy != m->incarnation) {
		log_error("two storage daemons are running on clones of the same disk; "
			  "rejecting the one that started later",
			  "name=%s uuid=%s control=%s refused=%s", m->name, m->uuid,
			  e->heard.control, m->control);
		e->copy_since_ms = clock_now_ms();
	}
	e->copy = m->incarnation;
	return true;
}

/* Every daemon has the token, so it must not suffice to replace the key of a running daemon. */
static bool displaces_key(const struct daemon_entry *e, const struct peer_key *key)
{
	return e->id != 0 && key->set && e->heard.key.set &&
	       !peer_key_same(key, &e->heard.key) && !peer_key_same(key, &e->heard.next_key) &&
	       clock_now_ms() - e->heard_ms < ALL_HEARD_MS;
}

static void refuse_stranger(struct node_registry *r, const struct zpeer *peer,
			    const struct wire_request *req, int status, const char *why)
{
	static struct log_ratelimit limit;
	unsigned suppressed;

	metric_inc(M_KEEPER_REFUSED);
	if (log_ratelimit_allow(&limit, &suppressed))
		log_warn("rejected a storage daemon",
			 "name=%s uuid=%s control=%s why=\"%s\" suppressed=%u",
			 req->announce.name, req->announce.uuid, req->announce.control, why,
			 suppressed);
	answer(r, peer, req->id, status, NULL, 0);
}

static void take(struct node_registry *r, const struct zpeer *peer, const struct peer_key *key,
		 const struct wire_request *req)
{
	struct keeper *k = r->keeper;
	const struct wire_announce *m = &req->announce;
	struct daemon_entry *e;
	const char *why;
	bool fresh;

	metric_inc(M_KEEPER_ANNOUNCED);
	if (k->cluster_uuid[0] == '\0' || k->stopping) {
		answer(r, peer, req->id, ERR_UNAVAILABLE, NULL, 0);
		return;
	}
	why = enrollment_refusal(k, key, m);
	if (why != NULL) {
		refuse_stranger(r, peer, req, ERR_DENIED, why);
		return;
	}
	if (m->cluster_uuid[0] != '\0' && strcmp(m->cluster_uuid, k->cluster_uuid) != 0) {
		/* The primary may be the wrong one, so the daemon must keep serving the
		 * standby's pulls. But an empty disk may have joined the primary before it was
		 * restored, and the restore clears that disk once it reports the mismatch. */
		if (settings()->database_standby_url[0] != '\0' &&
		    (m->used > 0 || k->figures.epoch == 0)) {
			refuse_stranger(r, peer, req, ERR_UNAVAILABLE,
					"its disk belongs to another cluster than the primary "
					"database; if the database was lost, restore it");
			return;
		}
		/* It gets no row, and our uuid, by which it sees that it belongs to another
		 * cluster. */
		metric_inc(M_KEEPER_REFUSED);
		log_debug("storage daemon belongs to another cluster", "name=%s uuid=%s",
			  m->name, m->uuid);
		answer(r, peer, req->id, 0, NULL, 0);
		return;
	}
	e = entry_of(r, m->uuid);
	if (e == NULL)
		return;
	if (displaces_key(e, key)) {
		refuse_stranger(r, peer, req, ERR_UNAVAILABLE,
				"a daemon with another key serves this disk");
		return;
	}
	if (is_copy(e, m)) {
		answer(r, peer, req->id, ERR_CONFLICT, NULL, 0);
		return;
	}
	hear(e, m, req->epoch, key);
	fresh = e->id != 0 && says_the_same(&e->notice, &e->heard);
	if (fresh) {
		answer(r, peer, req->id, 0, e, m->keys);
	} else {
		e->asked = true;
		e->peer = *peer;
		e->call_id = req->id;
		e->keys = m->keys;
	}
	if (e->busy)
		return;
	if (!fresh || must_compare_all(e) || must_compare_lost(e))
		e->busy = task_spawn(k->loop, "register", NULL, register_main, e) != NULL;
	else if (clock_now_ms() - e->registered_ms >= REFRESH_MS)
		note_beats(r);
}

static void on_message(void *arg, struct zmsg *msg)
{
	struct node_registry *r = arg;
	struct arena *a = arena_new();
	struct wire_request req;

	if (frame_decode_request(a, msg->head, msg->head_len, &req) == 0 &&
	    req.op == WIRE_ANNOUNCE)
		take(r, &msg->peer, &msg->key, &req);
	for (unsigned i = 0; i < msg->parts; i++)
		buf_unref(msg->part[i]);
	arena_free(a);
}

/* While a cluster gets keys. */
static int open_for_all(struct node_registry *r)
{
	const char *address = settings()->keeper_open_bind;
	char bound[ADDRESS_TEXT_MAX];
	int rc;

	if (*address == '\0')
		return 0;
	rc = zsock_router_add_open(r->sock, address, bound);
	if (rc < 0)
		log_error("cannot listen for storage daemons that have no cluster keys",
			  "address=%s err=\"%s\"", address, err_text(rc));
	else
		log_warn("also listening for storage daemons that have no cluster keys",
			 "address=%s", bound);
	return rc;
}

int node_registry_open(struct keeper *k, struct node_registry **out)
{
	static const struct zsock_handler handler = {.on_message = on_message};
	struct zsock_options options = {
		.send_hwm = 64, .recv_hwm = 64, .max_frame = FRAME_MAX, .keyed = k->keyed};
	struct node_registry *r = xcalloc(1, sizeof(*r));
	int rc;

	r->keeper = k;
	rc = zsock_router(k->loop, k->pool, settings()->keeper_bind, &options, &handler, r,
			  &r->sock);
	if (rc < 0) {
		log_error("cannot listen for storage daemons", "address=%s err=\"%s\"",
			  settings()->keeper_bind, err_text(rc));
		free(r);
		return rc;
	}
	log_info("listening for storage daemons", "address=%s", zsock_endpoint(r->sock));
	if (!k->keyed && !address_is_loopback(settings()->keeper_bind))
		log_warn("cluster keys are not enabled, so any client that can reach this "
			 "address can impersonate a storage daemon; see keys.md in the manual",
			 "address=%s", settings()->keeper_bind);
	rc = k->keyed ? open_for_all(r) : 0;
	if (rc < 0)
		node_registry_close(r);
	else
		*out = r;
	return rc;
}

const char *node_registry_address(const struct node_registry *r)
{
	return zsock_endpoint(r->sock);
}

void node_registry_close(struct node_registry *r)
{
	if (r == NULL)
		return;
	zsock_close(r->sock);
	for (size_t i = 0; i < r->count; i++) {
		free(r->entry[i]->settings);
		free(r->entry[i]);
	}
	free(r);
}
