/*
 * One link and one pending call for each keeper. An unanswered announcement is not repeated
 * before its timeout. A keeper whose name leads elsewhere by now keeps its link as long as that
 * is up. Joining a cluster writes to the disk, so the committer does it; until
 * that is durable, the daemon belongs to no cluster.
 */
#include "storage/daemon/announce.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/async/endpoints.h"
#include "proto/async/failpoint.h"
#include "proto/async/zkeys.h"
#include "proto/base/log.h"
#include "proto/base/siphash.h"
#include "proto/base/uuid.h"
#include "proto/settings/report.h"
#include "proto/settings/settings.h"
#include "proto/wire/link.h"
#include "storage/daemon/keyring.h"
#include "storage/daemon/threads/checkpointer.h"

constexpr int MISSED_MS = 60000; /* a keeper that was replaced is there again by then */

struct keeper {
	struct announcer *announcer;
	struct link *link;   /* NULL: this element is free */
	struct peer_key own; /* this daemon's key when the link was made */
	unsigned revoked;    /* keyring_revoked_keepers() at that time */
	struct call call;
	bool has_settings; /* it has accepted the last announcement on this connection */
};

struct announcer {
	struct server *server;
	struct timer timer;
	struct keeper keeper[ENDPOINTS_MAX];
	struct endpoints *names;
	int64_t filesystem;
	char *settings;
	int64_t lost_ms; /* when a connection to a keeper was lost last */
	/* The cluster that is being joined. */
	struct commit commit;
	bool joining;
	unsigned char cluster[UUID_BYTES];
	int join_result;
};

static void run_join(struct commit *c, struct chunkstore *store)
{
	struct announcer *a =
		(struct announcer *)((char *)c - offsetof(struct announcer, commit));

	failpoint(FP_ADOPT_BEFORE);
	a->join_result = chunkstore_join_cluster(store, a->cluster);
}

static void on_joined(struct commit *c)
{
	struct announcer *a =
		(struct announcer *)((char *)c - offsetof(struct announcer, commit));

	a->joining = false;
	if (a->join_result < 0) {
		log_error("cannot save the cluster ID on the disk", "err=\"%s\"",
			  err_text(a->join_result));
		return;
	}
	uuid_text(a->cluster, a->server->cluster_uuid);
	log_info("disk joined a cluster", "cluster=%s", a->server->cluster_uuid);
}

static void note_cluster(struct announcer *a, const char *uuid)
{
	struct server *s = a->server;
	bool other = s->cluster_uuid[0] != '\0' && strcmp(s->cluster_uuid, uuid) != 0;

	if (other != s->wrong_cluster)
		log_error(other ? "the keeper belongs to a different cluster than this disk; "
				  "rejecting all requests"
				: "the keeper and this disk belong to the same cluster again",
			  "mine=%s keeper=%s", s->cluster_uuid, uuid);
	s->wrong_cluster = other;
	if (s->cluster_uuid[0] != '\0' || a->joining || uuid_from_text(uuid, a->cluster) < 0)
		return;
	a->joining = true;
	a->commit = (struct commit){.run = run_join, .done = on_joined};
	committer_submit(s->committer, &a->commit);
}

/* Only from a keeper of this disk's own cluster. */
static void note_pg_position(struct server *s, const struct wire_announced *m)
{
	if (strcmp(s->cluster_uuid, m->cluster_uuid) != 0 ||
	    !wire_pg_position_raise(&s->pg_position, &m->pg_position))
		return;
	checkpointer_set_pg_position(s->checkpointer,
				     &(struct pg_position){s->pg_position.adoption,
							   s->pg_position.wal_end,
							   s->pg_position.gen});
}

static struct peer_key own_key(void)
{
	return zkeys_own() == NULL ? (struct peer_key){.set = false} : zkeys_own()->public;
}

/* The link may use a keeper key that has since been revoked. */
static bool is_suspect(const struct keeper *k)
{
	return k->revoked != keyring_revoked_keepers(k->announcer->server->keyring);
}

/* The link must be replaced, because the key of one side has changed. */
static bool is_outdated(const struct keeper *k)
{
	struct peer_key own = own_key();

	return !peer_key_same(&k->own, &own) || is_suspect(k);
}

static void on_answer(struct call *c, int rc, const struct wire_reply *reply, struct zmsg *)
{
	struct keeper *k = (struct keeper *)((char *)c - offsetof(struct keeper, call));
	struct server *s = k->announcer->server;

	if (is_suspect(k))
		return;
	if (rc == 0) {
		rc = reply->status;
		s->refused = rc == ERR_DENIED;
		s->name_taken = rc == ERR_CONFLICT;
	}
	k->has_settings = rc == 0;
	if (rc < 0) {
		log_debug("the keeper did not accept the heartbeat", "keeper=%s err=\"%s\"",
			  link_address(k->link), err_text(rc));
		return;
	}
	if (!s->announced)
		log_info("registered with a keeper", "keeper=%s epoch=%lld node=%u",
			 link_address(k->link), (long long)reply->epoch,
			 reply->announced.node_id);
	s->announced = true;
	if (reply->announced.owed != WIRE_OWED_UNKNOWN)
		s->owed = reply->announced.owed;
	if (s->keyring != NULL)
		keyring_install_list(s->keyring, &reply->announced.keys);
	if (s->new_key != NULL && !is_outdated(k))
		new_key_run_step(s->new_key, reply->announced.new_key);
	note_cluster(k->announcer, reply->announced.cluster_uuid);
	if (!s->wrong_cluster)
		server_note_epoch(s, reply->epoch);
	note_pg_position(s, &reply->announced);
}

static void fill(struct server *s, struct wire_announce *out)
{
	const char *zone = settings()->storage_zone;

	memset(out, 0, sizeof(*out));
	memcpy(out->uuid, s->uuid, sizeof(out->uuid));
	memcpy(out->cluster_uuid, s->cluster_uuid, sizeof(out->cluster_uuid));
	snprintf(out->name, sizeof(out->name), "%s", settings()->storage_name);
	snprintf(out->zone, sizeof(out->zone), "%s", zone[0] ? zone : out->name);
	snprintf(out->host, sizeof(out->host), "%s", settings()->storage_host);
	memcpy(out->control, s->control_address, sizeof(out->control));
	memcpy(out->bulk, s->bulk_address, sizeof(out->bulk));
	out->incarnation = s->incarnation;
	out->state = server_state(s);
	out->total = server_capacity(s);
	out->used = s->stats.live_bytes;
	out->free = s->stats.available_bytes;
	out->bad = s->stats.bad_chunks;
	out->reinstated = s->stats.reinstated;
	memcpy(out->disk_error, s->health.error, sizeof(out->disk_error));
	out->pg_position = s->pg_position;
	out->fenced = true;
	out->slow_us = client_latency_p95(&s->client_latency, clock_now_ms());
	if (s->keyring != NULL) {
		out->keys = keyring_number(s->keyring);
		snprintf(out->token, sizeof(out->token), "%s", settings()->cluster_token);
		out->next_key = *new_key_public(s->new_key);
	} else {
		out->next_key = own_key();
	}
}

static void announce(struct keeper *k)
{
	struct wire_request req = {.op = WIRE_ANNOUNCE, .epoch = k->announcer->server->epoch};

	if (k->call.waiting || !link_up(k->link) || is_outdated(k))
		return;
	failpoint(FP_ANNOUNCE);
	fill(k->announcer->server, &req.announce);
	req.announce.filesystem = k->announcer->filesystem;
	req.announce.settings = k->has_settings ? NULL : k->announcer->settings;
	if (link_call(k->link, &k->call, &req, NULL, 0, ANNOUNCE_TIMEOUT_MS, on_answer) < 0)
		log_debug("cannot send a heartbeat", "keeper=%s", link_address(k->link));
}

static void on_change(void *arg, bool up)
{
	struct keeper *k = arg;

	log_info(up ? "connected to a keeper" : "lost the connection to a keeper", "keeper=%s",
		 link_address(k->link));
	k->has_settings = false;
	if (up)
		announce(k);
	else
		k->announcer->lost_ms = clock_now_ms();
}

static const struct peer_key *key_of_keeper(void *arg, unsigned attempt)
{
	const struct keeper *k = arg;

	return keyring_keeper(k->announcer->server->keyring, attempt);
}

static int open_link(struct keeper *k, const char *address)
{
	struct server *s = k->announcer->server;
	struct link_options options = {
		.max_frame = WIRE_PIECE_MAX, .hwm = 8, .on_change = on_change, .arg = k};

	if (s->keyring != NULL)
		options.server_key = key_of_keeper;
	k->own = own_key();
	k->revoked = keyring_revoked_keepers(s->keyring);
	return link_open(s->loop, s->pool, address, &options, &k->link);
}

static void renew_link(struct keeper *k)
{
	char address[WIRE_ADDRESS_MAX];
	int rc;

	snprintf(address, sizeof(address), "%s", link_address(k->link));
	link_close(k->link);
	rc = open_link(k, address);
	if (rc < 0)
		fatal("cannot reconnect to %s: %s", address, err_text(rc));
}

static void on_timer(void *arg)
{
	struct announcer *a = arg;
	bool any = false;

	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		if (a->keeper[i].link != NULL) {
			if (is_outdated(&a->keeper[i]))
				renew_link(&a->keeper[i]);
			announce(&a->keeper[i]);
			a->server->refused |= link_revoked(a->keeper[i].link);
			any = any || link_up(a->keeper[i].link);
		}
	if (!any || clock_now_ms() - a->lost_ms < MISSED_MS)
		endpoints_resolve_soon(a->names);
	timer_start_aligned(&a->timer, ANNOUNCE_MS);
}

static struct keeper *keeper_at(struct announcer *a, const char *address)
{
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		if (a->keeper[i].link != NULL &&
		    strcmp(link_address(a->keeper[i].link), address) == 0)
			return &a->keeper[i];
	return NULL;
}

static void add_keeper(struct announcer *a, const char *address)
{
	unsigned i = 0;
	int rc = ERR_LIMIT;

	while (i < ENDPOINTS_MAX && a->keeper[i].link != NULL)
		i++;
	if (i < ENDPOINTS_MAX) {
		a->keeper[i].announcer = a;
		rc = open_link(&a->keeper[i], address);
	}
	if (rc < 0)
		log_warn("cannot use a keeper's address; skipping it", "keeper=%s err=\"%s\"",
			 address, err_text(rc));
}

static bool is_among(const char *address, const struct address *list, unsigned count)
{
	char text[ADDRESS_TEXT_MAX];

	for (unsigned i = 0; i < count; i++)
		if (strcmp(address_text(&list[i], text), address) == 0)
			return true;
	return false;
}

static void on_found(void *arg, const struct address *address, unsigned count)
{
	struct announcer *a = arg;
	char text[ADDRESS_TEXT_MAX];

	for (unsigned i = 0; i < ENDPOINTS_MAX; i++) {
		struct keeper *k = &a->keeper[i];

		if (k->link == NULL || link_up(k->link) ||
		    is_among(link_address(k->link), address, count))
			continue;
		log_info("keeper is no longer listed; disconnecting", "keeper=%s",
			 link_address(k->link));
		link_close(k->link);
		k->link = NULL;
	}
	for (unsigned i = 0; i < count; i++)
		if (keeper_at(a, address_text(&address[i], text)) == NULL)
			add_keeper(a, text);
}

/*
 * A hash of the kernel's boot ID and the device number, which are the same in all containers of
 * a host. Directories with different project quotas have separate free space. 0: unknown.
 */
static int64_t filesystem_id(const char *path)
{
	static const uint64_t key[2];
	int boot = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct fsxattr attributes = {};
	uint64_t word[6] = {};
	int64_t id = 0;
	struct stat st;

	if (boot >= 0 && dir >= 0 && fstat(dir, &st) == 0 &&
	    read(boot, &word[2], 4 * sizeof(word[0])) > 0) {
		word[0] = st.st_dev;
		if (ioctl(dir, FS_IOC_FSGETXATTR, &attributes) == 0)
			word[1] = attributes.fsx_projid;
		id = (int64_t)(siphash(key, word, 6) >> 1);
	}
	if (boot >= 0)
		close(boot);
	if (dir >= 0)
		close(dir);
	return id;
}

struct announcer *announcer_new(struct server *s)
{
	struct announcer *a = xcalloc(1, sizeof(*a));

	a->server = s;
	a->settings = settings_report(BY_STORAGE);
	if (settings()->storage_capacity == 0) /* otherwise its free space is its own */
		a->filesystem = filesystem_id(settings()->storage_dir);
	a->lost_ms = -MISSED_MS;
	timer_init(&a->timer, s->loop, on_timer, a);
	a->names = endpoints_new(s->loop, settings()->keeper_announce, on_found, a);
	timer_start(&a->timer, ANNOUNCE_MS);
	return a;
}

void announcer_free(struct announcer *a)
{
	if (a == NULL)
		return;
	endpoints_free(a->names);
	for (unsigned i = 0; i < ENDPOINTS_MAX; i++)
		link_close(a->keeper[i].link);
	timer_fini(&a->timer);
	free(a->settings);
	free(a);
}
