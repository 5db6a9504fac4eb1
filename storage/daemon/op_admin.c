/* PING, LIST, DEL and VERIFY: heartbeats of clients, and the requests of keepers. */
#include <stdlib.h>
#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/model/cluster.h"
#include "proto/model/digest.h"
#include "proto/settings/settings.h"
#include "storage/daemon/read_port.h"
#include "storage/daemon/server.h"
#include "storage/daemon/write_port.h"

#define HEALTHY_GATEWAY_MS peer_timeout_ms(6000)

void on_ping(struct job *j)
{
	struct server *s = j->server;
	struct wire_reply reply = {.status = 0};

	if (j->req.ping.fallback && strcmp(j->req.ping.cluster_uuid, s->cluster_uuid) == 0) {
		s->fallback_last_ms = clock_now_ms();
		if (s->fallback_first_ms == 0)
			s->fallback_first_ms = s->fallback_last_ms;
	}
	if (j->req.ping.healthy && strcmp(j->req.ping.cluster_uuid, s->cluster_uuid) == 0)
		s->healthy_gateway_ms = clock_now_ms() + HEALTHY_GATEWAY_MS;
	reply.pong.healthy_gateway = clock_now_ms() < s->healthy_gateway_ms;
	memcpy(reply.pong.uuid, s->uuid, sizeof(s->uuid));
	memcpy(reply.pong.cluster_uuid, s->cluster_uuid, sizeof(s->cluster_uuid));
	reply.pong.state = server_state(s);
	reply.pong.used = s->stats.live_bytes;
	reply.pong.free = s->stats.available_bytes;
	reply.pong.total = server_capacity(s);
	reply.pong.incarnation = s->incarnation;
	reply.pong.pg_position = s->pg_position;
	reply.pong.padded = j->req.ping.padded;
	read_port_offer(s->read_port, &j->key, &reply.pong.reads);
	if (j->req.ping.wants_write_offer)
		write_port_offer(s->write_port, &j->key, &reply.pong.writes);
	job_reply(j, &reply, NULL);
}

struct list_state {
	struct chunkstore_entry *entries;
	size_t count;
	struct partition_sum *sums; /* instead: one for each partition */
};

static void run_list(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	const struct wire_list *list = &j->req.list;
	struct chunk_key after = job_key(&list->after);
	static const struct chunk_key start;
	struct list_state *l = j->state;

	if (job_expired(j)) {
		j->rc = -ETIMEDOUT;
		return;
	}
	if (list->sums)
		chunkstore_sums(j->server->store, list->partition,
				list->partition + list->partitions - 1, list->suspects,
				l->sums);
	else
		j->rc = chunkstore_list(j->server->store, list->partition,
					list->partition + list->partitions - 1, list->suspects,
					chunk_key_equal(&after, &start) ? NULL : &after,
					l->entries, list->limit, &l->count);
	failpoint(FP_LIST_READ);
}

/* Of the partitions that have any copies. */
static struct wire_sums pack_sums(struct job *j)
{
	const struct wire_list *list = &j->req.list;
	const struct list_state *l = j->state;
	unsigned char *packed = arena_alloc(j->arena, list->partitions * WIRE_SUM_BYTES);
	unsigned count = 0;

	for (unsigned i = 0; i < list->partitions; i++)
		if (l->sums[i].count > 0)
			wire_sum_pack(packed, count++, (uint16_t)(list->partition + i),
				      &l->sums[i]);
	return (struct wire_sums){packed, count};
}

static void on_listed(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	struct list_state *l = j->state;
	struct wire_reply reply = {.status = j->rc};
	unsigned char *packed;

	if (j->rc < 0) {
		job_status(j, j->rc, "cannot read the index");
		return;
	}
	packed = arena_alloc(j->arena, l->count * WIRE_PAIR_BYTES + 1);
	for (size_t i = 0; i < l->count; i++) {
		struct wire_pair pair = {.gen = l->entries[i].key.gen,
					 .len = l->entries[i].len,
					 .suspect = l->entries[i].suspect};

		memcpy(pair.digest, l->entries[i].key.digest, sizeof(pair.digest));
		wire_pair_pack(packed, (unsigned)i, &pair);
	}
	reply.listed.pairs = (struct wire_pairs){packed, (unsigned)l->count};
	reply.listed.partitions = j->req.list.partitions;
	reply.listed.more = !j->req.list.sums && l->count == j->req.list.limit;
	reply.listed.summed = j->req.list.sums;
	if (reply.listed.summed)
		reply.listed.sums = pack_sums(j);
	reply.listed.incarnation = j->server->incarnation;
	job_reply(j, &reply, NULL);
}

static void on_fenced(struct fence_list *list, int rc)
{
	struct job *j = (struct job *)((char *)list - offsetof(struct job, list));

	if (rc < 0 || j->server->draining) {
		job_status(j, rc < 0 ? rc : ERR_UNAVAILABLE,
			   rc < 0 ? "cannot save the epoch" : "the daemon is stopping");
		return;
	}
	j->work = (struct work){.run = run_list, .done = on_listed};
	thread_pool_submit(j->server->threads, &j->work);
}

void on_list(struct job *j)
{
	struct list_state *l = arena_alloc(j->arena, sizeof(*l));
	struct server *s = j->server;
	unsigned first = j->req.list.partition;

	if (j->req.list.sums)
		l->sums = arena_alloc(j->arena, j->req.list.partitions * sizeof(l->sums[0]));
	else
		l->entries = arena_alloc(j->arena, j->req.list.limit * sizeof(l->entries[0]));
	j->state = l;
	server_save_epoch(s); /* if that failed before */
	fence_list_wait(&s->fence, &j->list, first, first + j->req.list.partitions - 1,
			s->epoch, on_fenced);
}

struct del_state {
	unsigned next; /* pair */
	struct chunkstore_op ops[CHUNKSTORE_GROUP_MAX];
};

static void submit_deletes(struct job *j);

static void on_deleted(struct commit *c)
{
	struct job *j = (struct job *)((char *)c - offsetof(struct job, commit));
	struct del_state *d = j->state;

	for (size_t i = 0; i < c->count; i++) {
		if (d->ops[i].result < 0) {
			job_status(j, d->ops[i].result, "delete failed");
			return;
		}
	}
	if (d->next < j->req.del.pairs.count) {
		submit_deletes(j);
		return;
	}
	failpoint(FP_DEL_DONE);
	job_status(j, 0, "");
}

static void submit_deletes(struct job *j)
{
	struct del_state *d = j->state;
	size_t count = 0;

	while (count < CHUNKSTORE_GROUP_MAX && d->next < j->req.del.pairs.count) {
		struct wire_pair pair = wire_pair_at(&j->req.del.pairs, d->next++);

		d->ops[count++] =
			(struct chunkstore_op){.kind = CHUNKSTORE_DEL, .key = job_key(&pair)};
	}
	j->commit = (struct commit){.ops = d->ops, .count = count, .done = on_deleted};
	committer_submit(j->server->committer, &j->commit);
}

void on_del(struct job *j)
{
	unsigned first = PARTITIONS - 1;
	unsigned last = 0;

	if (j->req.del.pairs.count == 0) {
		job_status(j, 0, "");
		return;
	}
	for (unsigned i = 0; i < j->req.del.pairs.count; i++) {
		struct wire_pair pair = wire_pair_at(&j->req.del.pairs, i);
		unsigned part = partition_of(pair.digest);

		first = part < first ? part : first;
		last = part > last ? part : last;
	}
	fence_write_begin(&j->server->fence, &j->write, first, last);
	j->state = arena_alloc(j->arena, sizeof(struct del_state));
	submit_deletes(j);
}

struct verify_state {
	bool dropped;
};

/* Read and hash the whole copy; its position goes to *piece. */
static int check_copy(struct chunkstore *s, const struct chunk_key *key,
		      struct chunkstore_piece *piece)
{
	unsigned char *bytes = xmalloc(WIRE_PIECE_MAX);
	struct hasher hasher;
	struct digest digest;
	uint32_t offset = 0;
	int rc;

	hasher_init(&hasher, DIGEST_SHA256);
	do {
		rc = chunkstore_read(s, key, false, offset, WIRE_PIECE_MAX, bytes, piece);
		if (rc < 0)
			break;
		hasher_add(&hasher, bytes, piece->len);
		offset += piece->len;
	} while (piece->len > 0 && offset < piece->chunk_len);
	free(bytes);
	if (rc < 0)
		return rc;
	hasher_digest(&hasher, &digest);
	return memcmp(digest.bytes, key->digest, SHA256_BYTES) == 0 ? 0 : ERR_CORRUPT;
}

static void run_check(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	struct chunk_key key = job_key(&j->req.verify.pair);
	struct verify_state *v = j->state;
	struct chunkstore_piece piece;

	j->rc = check_copy(j->server->store, &key, &piece);
	if (j->rc == 0 || j->rc == ERR_NOT_FOUND || j->rc == ERR_UNAVAILABLE)
		return;
	metric_inc(M_STORAGE_BAD);
	log_warn("verification found a corrupt replica",
		 "rq=%s gen=%llu segment=%llu err=\"%s\"", j->req.rq,
		 (unsigned long long)key.gen, (unsigned long long)piece.position.segment,
		 err_text(j->rc));
	chunkstore_drop_bad(j->server->store, &key, &piece.position);
	v->dropped = true;
	j->rc = 0;
}

static void on_checked(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	struct verify_state *v = j->state;
	struct wire_reply reply = {.status = j->rc};

	if (j->rc == 0)
		reply.verified.dropped = v->dropped;
	job_reply(j, &reply, NULL);
}

void on_verify(struct job *j)
{
	j->state = arena_alloc(j->arena, sizeof(struct verify_state));
	j->work = (struct work){.run = run_check, .done = on_checked};
	thread_pool_submit(j->server->threads, &j->work);
}
