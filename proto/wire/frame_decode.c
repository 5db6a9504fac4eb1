/*
 * Decoding of header frames. Every number and length is checked.
 *
 * protobuf-c unpacks into the arena (its free does nothing); then each field is copied into the
 * plain struct. Text must fit and be printable ASCII without spaces, quotes and backslashes, so
 * that it can be used in log lines and addresses without escaping. Memory is allocated in
 * proportion to the length of the message only, never to a number in it.
 */
#include <string.h>

#include "proto/model/cluster.h"
#include "proto/wire/frame.h"
#include "proto/wire/wire.pb-c.h"

static void *on_alloc(void *arena, size_t size)
{
	return arena_alloc(arena, size);
}

static void on_free(void *, void *)
{
}

static bool version_ok(uint32_t version)
{
	return version >= WIRE_VERSION_MIN && version <= WIRE_VERSION + 1;
}

/* A word: no spaces, quotes or control characters. */
static bool take_word(char *to, size_t size, const char *from)
{
	size_t len = strlen(from);

	if (len >= size)
		return false;
	for (size_t i = 0; i < len; i++)
		if (from[i] <= ' ' || from[i] > '~' || from[i] == '"' || from[i] == '\\')
			return false;
	memcpy(to, from, len + 1);
	return true;
}

#define TAKE(to, from) take_word((to), sizeof(to), (from))

/* Free text of an error: truncated and cleaned, never a reason to refuse the message. */
static void take_text(char *to, size_t size, const char *from)
{
	size_t i;

	for (i = 0; i + 1 < size && from[i] != '\0'; i++)
		to[i] = from[i] < ' ' || from[i] > '~' || from[i] == '"' ? '?' : from[i];
	to[i] = '\0';
}

static bool take_pair(struct wire_pair *to, const Wire__Pair *from)
{
	if (from == NULL || from->digest.len != sizeof(to->digest) ||
	    from->len > WIRE_CHUNK_MAX)
		return false;
	memcpy(to->digest, from->digest.data, sizeof(to->digest));
	to->gen = from->gen;
	to->len = from->len;
	return true;
}

static bool take_pairs(struct wire_pairs *to, const Wire__Pairs *from)
{
	if (from == NULL || from->packed.len % WIRE_PAIR_BYTES != 0 ||
	    from->packed.len > (size_t)WIRE_PAIRS_MAX * WIRE_PAIR_BYTES)
		return false;
	to->packed = from->packed.data;
	to->count = (unsigned)(from->packed.len / WIRE_PAIR_BYTES);
	for (unsigned i = 0; i < to->count; i++)
		if (wire_pair_at(to, i).len > WIRE_CHUNK_MAX)
			return false;
	return true;
}

static bool take_put(struct wire_put *to, const Wire__Put *from)
{
	to->ticket = from->ticket;
	if (!take_pair(&to->pair, from->pair) ||
	    (from->n_crc > 0 && from->n_crc != (to->pair.len + WIRE_BLOCK - 1) / WIRE_BLOCK))
		return false;
	to->crcs = (unsigned)from->n_crc;
	if (from->n_crc > 0)
		memcpy(to->crc, from->crc, from->n_crc * sizeof(to->crc[0]));
	if (from->midstates.len > 0) {
		if (from->midstates.len != to->pair.len / WIRE_BLOCK * sizeof(*to->midstates))
			return false;
		to->midstates = (const struct sha256_midstate *)from->midstates.data;
	}
	to->encrypted = from->cipher.len > 0;
	to->loopback = from->loopback;
	if (to->loopback)
		return to->ticket == 0 && !to->encrypted && to->pair.len > 0;
	if (to->encrypted) {
		if (from->cipher.len != sizeof(to->cipher))
			return false;
		memcpy(&to->cipher, from->cipher.data, sizeof(to->cipher));
		return to->ticket == 0 && to->crcs == 0 && to->pair.len > 0;
	}
	return to->ticket != 0 || to->pair.len <= WIRE_INLINE_MAX;
}

static bool take_get(struct wire_get *to, const Wire__Get *from)
{
	to->offset = from->offset;
	to->length = from->length;
	return take_pair(&to->pair, from->pair) && to->offset <= WIRE_CHUNK_MAX &&
	       to->offset % WIRE_BLOCK == 0 && to->length <= WIRE_PIECE_MAX &&
	       to->offset + to->length <= WIRE_CHUNK_MAX;
}

static bool take_list(struct wire_list *to, const Wire__List *from)
{
	to->partition = from->partition;
	to->partitions = from->partitions == 0 ? 1 : from->partitions;
	to->limit = from->limit;
	to->sums = from->sums;
	to->suspects = from->suspects;
	return take_pair(&to->after, from->after) && to->partition < PARTITIONS &&
	       to->partitions <= PARTITIONS - to->partition && to->limit >= 1 &&
	       to->limit <= WIRE_PAIRS_MAX;
}

/* Older peers do not send one. */
static bool take_pg_position(struct wire_pg_position *to, const Wire__PgPosition *from)
{
	if (from == NULL)
		return true;
	to->adoption = from->adoption;
	to->wal_end = from->wal_end;
	to->gen = from->gen;
	return to->adoption >= 0 && to->wal_end >= 0 && to->gen >= 0;
}

/* None has no bytes. */
static bool take_key(struct peer_key *to, const ProtobufCBinaryData *from)
{
	if (from->len != 0 && from->len != sizeof(to->bytes))
		return false;
	to->set = from->len > 0;
	if (to->set)
		memcpy(to->bytes, from->data, sizeof(to->bytes));
	return true;
}

static bool take_announce(struct wire_announce *to, const Wire__Announce *from)
{
	to->incarnation = from->incarnation;
	to->state = from->state;
	to->total = from->total;
	to->used = from->used;
	to->free = from->free;
	to->bad = from->bad;
	to->reinstated = from->reinstated;
	take_text(to->disk_error, sizeof(to->disk_error), from->disk_error);
	to->fenced = from->fenced;
	to->slow_us = from->slow_us;
	to->keys = from->keys;
	to->filesystem = from->filesystem;
	to->settings = *from->settings != '\0' ? from->settings : NULL;
	return take_pg_position(&to->pg_position, from->pg_position) &&
	       TAKE(to->uuid, from->uuid) && TAKE(to->name, from->name) &&
	       TAKE(to->zone, from->zone) && TAKE(to->control, from->control) &&
	       TAKE(to->bulk, from->bulk) && TAKE(to->cluster_uuid, from->cluster_uuid) &&
	       TAKE(to->host, from->host) && TAKE(to->token, from->token) &&
	       take_key(&to->next_key, &from->next_key);
}

static bool take_request(struct wire_request *out, const Wire__Request *m)
{
	switch (m->body_case) {
	case WIRE__REQUEST__BODY_PING:
		out->op = WIRE_PING;
		out->ping.wants_write_offer = m->ping->wants_write_offer;
		out->ping.fallback = m->ping->fallback;
		out->ping.healthy = m->ping->healthy;
		out->ping.padded = m->ping->padding.len > 0;
		return TAKE(out->ping.name, m->ping->name) &&
		       TAKE(out->ping.cluster_uuid, m->ping->cluster_uuid);
	case WIRE__REQUEST__BODY_RESERVE:
		out->op = WIRE_RESERVE;
		out->reserve.len = m->reserve->len;
		return out->reserve.len <= WIRE_CHUNK_MAX;
	case WIRE__REQUEST__BODY_RELEASE:
		out->op = WIRE_RELEASE;
		out->release.ticket = m->release->ticket;
		return true;
	case WIRE__REQUEST__BODY_PUT:
		out->op = WIRE_PUT;
		return take_put(&out->put, m->put);
	case WIRE__REQUEST__BODY_GET:
		out->op = WIRE_GET;
		return take_get(&out->get, m->get);
	case WIRE__REQUEST__BODY_DEL:
		out->op = WIRE_DEL;
		return take_pairs(&out->del.pairs, m->del->pairs);
	case WIRE__REQUEST__BODY_LIST:
		out->op = WIRE_LIST;
		return take_list(&out->list, m->list);
	case WIRE__REQUEST__BODY_PULL:
		out->op = WIRE_PULL;
		return take_pair(&out->pull.pair, m->pull->pair) &&
		       TAKE(out->pull.bulk, m->pull->bulk) &&
		       take_key(&out->pull.key, &m->pull->key);
	case WIRE__REQUEST__BODY_VERIFY:
		out->op = WIRE_VERIFY;
		return take_pair(&out->verify.pair, m->verify->pair);
	case WIRE__REQUEST__BODY_ANNOUNCE:
		out->op = WIRE_ANNOUNCE;
		return take_announce(&out->announce, m->announce);
	default:
		return false;
	}
}

int frame_decode_request(struct arena *a, const void *bytes, size_t len,
			 struct wire_request *out)
{
	ProtobufCAllocator allocator = {on_alloc, on_free, a};
	Wire__Request *m = wire__request__unpack(&allocator, len, bytes);

	memset(out, 0, sizeof(*out));
	if (m == NULL || !version_ok(m->version) || m->epoch < 0 || m->deadline_ms < 1 ||
	    m->deadline_ms > WIRE_DEADLINE_MAX_MS || !TAKE(out->rq, m->rq))
		return ERR_PROTOCOL;
	out->id = m->id;
	out->epoch = m->epoch;
	out->deadline_ms = m->deadline_ms;
	return take_request(out, m) ? 0 : ERR_PROTOCOL;
}

static bool take_offer(struct stream_offer *to, const Wire__Pong *from)
{
	size_t len = from->read_secret.len;

	if (from->read_port > UINT16_MAX || (len != 0 && len != sizeof(to->secret)))
		return false;
	to->port = (uint16_t)from->read_port;
	to->keyed = len != 0;
	if (to->keyed)
		memcpy(to->secret, from->read_secret.data, len);
	return true;
}

static bool take_write_offer(struct wire_write_offer *to, const Wire__Pong *from)
{
	if (from->write_port == 0)
		return true;
	if (from->write_port > UINT16_MAX || from->write_token.len != sizeof(to->token))
		return false;
	to->port = (uint16_t)from->write_port;
	to->loopback = from->write_loopback;
	memcpy(to->token, from->write_token.data, sizeof(to->token));
	return true;
}

static bool take_pong(struct wire_pong *to, const Wire__Pong *from)
{
	to->state = from->state;
	to->total = from->total;
	to->used = from->used;
	to->free = from->free;
	to->incarnation = from->incarnation;
	to->healthy_gateway = from->healthy_gateway;
	to->padded = from->padding.len > 0;
	return TAKE(to->uuid, from->uuid) && TAKE(to->cluster_uuid, from->cluster_uuid) &&
	       take_pg_position(&to->pg_position, from->pg_position) &&
	       take_offer(&to->reads, from) && take_write_offer(&to->writes, from);
}

static bool take_got(struct wire_got *to, const Wire__Got *from)
{
	if (from->n_crc > WIRE_CRC_MAX || from->total > WIRE_CHUNK_MAX)
		return false;
	to->gen = from->gen;
	to->total = from->total;
	to->crcs = (unsigned)from->n_crc;
	if (from->n_crc > 0)
		memcpy(to->crc, from->crc, from->n_crc * sizeof(to->crc[0]));
	return true;
}

static bool take_sums(struct wire_sums *to, const ProtobufCBinaryData *from)
{
	if (from->len % WIRE_SUM_BYTES != 0 || from->len > (size_t)PARTITIONS * WIRE_SUM_BYTES)
		return false;
	to->packed = from->data;
	to->count = (unsigned)(from->len / WIRE_SUM_BYTES);
	return wire_sums_valid(to);
}

static bool take_listed(struct wire_listed *to, const Wire__Listed *from)
{
	to->partitions = from->partitions == 0 ? 1 : from->partitions;
	to->more = from->more;
	to->incarnation = from->incarnation;
	to->summed = from->summed;
	return take_pairs(&to->pairs, from->pairs) && take_sums(&to->sums, &from->sums);
}

/* The body that a reply to this operation must have, if any. */
static Wire__Reply__BodyCase body_of(enum wire_op op)
{
	switch (op) {
	case WIRE_PING:
		return WIRE__REPLY__BODY_PONG;
	case WIRE_RESERVE:
		return WIRE__REPLY__BODY_RESERVED_ROOM;
	case WIRE_GET:
		return WIRE__REPLY__BODY_GOT;
	case WIRE_LIST:
		return WIRE__REPLY__BODY_LISTED;
	case WIRE_VERIFY:
		return WIRE__REPLY__BODY_VERIFIED;
	case WIRE_ANNOUNCE:
		return WIRE__REPLY__BODY_ANNOUNCED;
	default:
		return WIRE__REPLY__BODY__NOT_SET;
	}
}

static bool take_announced(struct wire_announced *to, const Wire__Announced *from)
{
	to->node_id = from->node_id;
	to->owed = from->owed - 1; /* 0: UINT32_MAX */
	to->new_key = from->new_key <= WIRE_KEY_USE ? (enum wire_new_key)from->new_key
						    : WIRE_KEY_STAYS;
	return take_pg_position(&to->pg_position, from->pg_position) &&
	       TAKE(to->cluster_uuid, from->cluster_uuid) &&
	       peer_list_read(from->keys_number, from->keys.data, from->keys.len, &to->keys) ==
		       0;
}

static bool take_reply(struct wire_reply *out, const Wire__Reply *m)
{
	Wire__Reply__BodyCase needed = body_of(out->op);

	if (out->op == WIRE_PUT && m->body_case == WIRE__REPLY__BODY_RESERVED_ROOM)
		needed = m->body_case; /* an interim reply */
	if (needed == WIRE__REPLY__BODY__NOT_SET)
		return true;
	if (m->body_case != needed)
		return false;
	switch (out->op) {
	case WIRE_PING:
		return take_pong(&out->pong, m->pong);
	case WIRE_RESERVE:
	case WIRE_PUT:
		out->reserved.ticket = m->reserved_room->ticket;
		return out->reserved.ticket != 0;
	case WIRE_GET:
		return take_got(&out->got, m->got);
	case WIRE_LIST:
		return take_listed(&out->listed, m->listed);
	case WIRE_VERIFY:
		out->verified.dropped = m->verified->dropped;
		return true;
	default:
		return take_announced(&out->announced, m->announced);
	}
}

int frame_decode_reply(struct arena *a, const void *bytes, size_t len, struct wire_reply *out)
{
	ProtobufCAllocator allocator = {on_alloc, on_free, a};
	Wire__Reply *m = wire__reply__unpack(&allocator, len, bytes);

	memset(out, 0, sizeof(*out));
	if (m == NULL || !version_ok(m->version) || m->epoch < 0 || m->op < 1 ||
	    m->op >= WIRE_OP_END)
		return ERR_PROTOCOL;
	out->op = (enum wire_op)m->op;
	out->id = m->id;
	out->epoch = m->epoch;
	out->status = wire_status_decode(m->status);
	take_text(out->text, sizeof(out->text), m->text);
	if (out->status != 0)
		return 0;
	return take_reply(out, m) ? 0 : ERR_PROTOCOL;
}
