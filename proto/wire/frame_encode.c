/*
 * Encoding of header frames.
 *
 * The protobuf structs of a message are in one struct on the stack and point into the caller's
 * struct. The packed bytes go to the arena: one allocation for each message.
 */
#include <assert.h>
#include <string.h>

#include "proto/wire/frame.h"
#include "proto/wire/wire.pb-c.h"

/* protobuf-c needs char *, but does not write. */
static char *text(const char *s)
{
	return (char *)(uintptr_t)s;
}

/* None has no bytes. */
static ProtobufCBinaryData key_bytes(const struct peer_key *key)
{
	return (ProtobufCBinaryData){key->set ? sizeof(key->bytes) : 0,
				     (uint8_t *)(uintptr_t)key->bytes};
}

/* The size of a jumbo frame. */
static ProtobufCBinaryData padding(bool wanted)
{
	static uint8_t zeros[9000];

	return (ProtobufCBinaryData){wanted ? sizeof(zeros) : 0, zeros};
}

static void fill_pair(Wire__Pair *to, const struct wire_pair *from)
{
	wire__pair__init(to);
	to->digest.data = (uint8_t *)(uintptr_t)from->digest;
	to->digest.len = sizeof(from->digest);
	to->gen = from->gen;
	to->len = from->len;
}

static void fill_pairs(Wire__Pairs *to, const struct wire_pairs *from)
{
	assert(from->count <= WIRE_PAIRS_MAX);
	wire__pairs__init(to);
	to->packed.data = (uint8_t *)(uintptr_t)from->packed;
	to->packed.len = (size_t)from->count * WIRE_PAIR_BYTES;
}

struct request_parts {
	Wire__Pair pair;
	Wire__Pairs pairs;
	union {
		Wire__Ping ping;
		Wire__Reserve reserve;
		Wire__Release release;
		Wire__Put put;
		Wire__Get get;
		Wire__Del del;
		Wire__List list;
		Wire__Pull pull;
		Wire__Verify verify;
		struct {
			Wire__Announce announce;
			Wire__PgPosition pg_position;
		};
	};
};

static Wire__PgPosition *fill_pg_position(Wire__PgPosition *to,
					  const struct wire_pg_position *from)
{
	wire__pg_position__init(to);
	to->adoption = from->adoption;
	to->wal_end = from->wal_end;
	to->gen = from->gen;
	return to;
}

static void fill_announce(Wire__Announce *to, const struct wire_announce *from)
{
	wire__announce__init(to);
	to->uuid = text(from->uuid);
	to->name = text(from->name);
	to->zone = text(from->zone);
	to->host = text(from->host);
	to->control = text(from->control);
	to->bulk = text(from->bulk);
	to->cluster_uuid = text(from->cluster_uuid);
	to->incarnation = from->incarnation;
	to->state = from->state;
	to->total = from->total;
	to->used = from->used;
	to->free = from->free;
	to->bad = from->bad;
	to->reinstated = from->reinstated;
	to->disk_error = text(from->disk_error);
	to->fenced = from->fenced;
	to->slow_us = from->slow_us;
	to->keys = from->keys;
	to->filesystem = from->filesystem;
	to->settings = text(from->settings != NULL ? from->settings : "");
	to->token = text(from->token);
	to->next_key = key_bytes(&from->next_key);
}

/* Requests of the bulk socket, and others about one pair. */
static void fill_chunk_request(Wire__Request *out, struct request_parts *p,
			       const struct wire_request *m)
{
	switch (m->op) {
	case WIRE_PUT:
		fill_pair(&p->pair, &m->put.pair);
		wire__put__init(&p->put);
		p->put.pair = &p->pair;
		p->put.ticket = m->put.ticket;
		assert(m->put.crcs <= WIRE_BLOCKS_MAX);
		p->put.n_crc = m->put.crcs;
		p->put.crc = (uint32_t *)(uintptr_t)m->put.crc;
		if (m->put.midstates != NULL)
			p->put.midstates = (ProtobufCBinaryData){
				m->put.pair.len / WIRE_BLOCK * sizeof(*m->put.midstates),
				(uint8_t *)(uintptr_t)m->put.midstates};
		p->put.loopback = m->put.loopback;
		if (m->put.encrypted)
			p->put.cipher = (ProtobufCBinaryData){
				sizeof(m->put.cipher), (uint8_t *)(uintptr_t)&m->put.cipher};
		out->body_case = WIRE__REQUEST__BODY_PUT;
		out->put = &p->put;
		break;
	case WIRE_GET:
		fill_pair(&p->pair, &m->get.pair);
		wire__get__init(&p->get);
		p->get.pair = &p->pair;
		p->get.offset = m->get.offset;
		p->get.length = m->get.length;
		out->body_case = WIRE__REQUEST__BODY_GET;
		out->get = &p->get;
		break;
	case WIRE_PULL:
		fill_pair(&p->pair, &m->pull.pair);
		wire__pull__init(&p->pull);
		p->pull.pair = &p->pair;
		p->pull.bulk = text(m->pull.bulk);
		p->pull.key = key_bytes(&m->pull.key);
		out->body_case = WIRE__REQUEST__BODY_PULL;
		out->pull = &p->pull;
		break;
	default:
		assert(m->op == WIRE_VERIFY);
		fill_pair(&p->pair, &m->verify.pair);
		wire__verify__init(&p->verify);
		p->verify.pair = &p->pair;
		out->body_case = WIRE__REQUEST__BODY_VERIFY;
		out->verify = &p->verify;
		break;
	}
}

static void fill_request(Wire__Request *out, struct request_parts *p,
			 const struct wire_request *m)
{
	switch (m->op) {
	case WIRE_PING:
		wire__ping__init(&p->ping);
		p->ping.name = text(m->ping.name);
		p->ping.cluster_uuid = text(m->ping.cluster_uuid);
		p->ping.wants_write_offer = m->ping.wants_write_offer;
		p->ping.fallback = m->ping.fallback;
		p->ping.healthy = m->ping.healthy;
		p->ping.padding = padding(m->ping.padded);
		out->body_case = WIRE__REQUEST__BODY_PING;
		out->ping = &p->ping;
		break;
	case WIRE_RESERVE:
		wire__reserve__init(&p->reserve);
		p->reserve.len = m->reserve.len;
		out->body_case = WIRE__REQUEST__BODY_RESERVE;
		out->reserve = &p->reserve;
		break;
	case WIRE_RELEASE:
		wire__release__init(&p->release);
		p->release.ticket = m->release.ticket;
		out->body_case = WIRE__REQUEST__BODY_RELEASE;
		out->release = &p->release;
		break;
	case WIRE_DEL:
		fill_pairs(&p->pairs, &m->del.pairs);
		wire__del__init(&p->del);
		p->del.pairs = &p->pairs;
		out->body_case = WIRE__REQUEST__BODY_DEL;
		out->del = &p->del;
		break;
	case WIRE_LIST:
		fill_pair(&p->pair, &m->list.after);
		wire__list__init(&p->list);
		p->list.partition = m->list.partition;
		p->list.partitions = m->list.partitions;
		p->list.limit = m->list.limit;
		p->list.sums = m->list.sums;
		p->list.suspects = m->list.suspects;
		p->list.after = &p->pair;
		out->body_case = WIRE__REQUEST__BODY_LIST;
		out->list = &p->list;
		break;
	case WIRE_ANNOUNCE:
		fill_announce(&p->announce, &m->announce);
		p->announce.pg_position =
			fill_pg_position(&p->pg_position, &m->announce.pg_position);
		out->body_case = WIRE__REQUEST__BODY_ANNOUNCE;
		out->announce = &p->announce;
		break;
	default:
		fill_chunk_request(out, p, m);
		break;
	}
}

void *frame_encode_request(struct arena *a, const struct wire_request *m, size_t *len)
{
	Wire__Request out = WIRE__REQUEST__INIT;
	struct request_parts parts;
	void *bytes;

	assert(m->op > 0 && m->op < WIRE_OP_END);
	assert(m->deadline_ms >= 1 && m->deadline_ms <= WIRE_DEADLINE_MAX_MS);
	out.version = WIRE_VERSION;
	out.id = m->id;
	out.epoch = m->epoch;
	out.deadline_ms = m->deadline_ms;
	out.rq = text(m->rq);
	fill_request(&out, &parts, m);

	*len = wire__request__get_packed_size(&out);
	bytes = arena_alloc(a, *len);
	wire__request__pack(&out, bytes);
	return bytes;
}

struct reply_parts {
	Wire__Pairs pairs;
	Wire__PgPosition pg_position;
	union {
		Wire__Pong pong;
		Wire__Reserved reserved;
		Wire__Got got;
		Wire__Listed listed;
		Wire__Verified verified;
		Wire__Announced announced;
	};
};

static void fill_pong(Wire__Pong *to, const struct wire_pong *from)
{
	wire__pong__init(to);
	to->uuid = text(from->uuid);
	to->cluster_uuid = text(from->cluster_uuid);
	to->state = from->state;
	to->total = from->total;
	to->used = from->used;
	to->free = from->free;
	to->incarnation = from->incarnation;
	to->healthy_gateway = from->healthy_gateway;
	to->padding = padding(from->padded);
	to->read_port = from->reads.port;
	to->read_secret.data = (uint8_t *)(uintptr_t)from->reads.secret;
	to->read_secret.len = from->reads.keyed ? sizeof(from->reads.secret) : 0;
	to->write_port = from->writes.port;
	to->write_loopback = from->writes.loopback;
	to->write_token.data = (uint8_t *)(uintptr_t)from->writes.token;
	to->write_token.len = from->writes.port != 0 ? sizeof(from->writes.token) : 0;
}

static void fill_got(Wire__Got *to, const struct wire_got *from)
{
	assert(from->crcs <= WIRE_CRC_MAX);
	wire__got__init(to);
	to->gen = from->gen;
	to->total = from->total;
	to->n_crc = from->crcs;
	to->crc = (uint32_t *)(uintptr_t)from->crc;
}

static void fill_listed(Wire__Listed *to, const struct wire_listed *from)
{
	wire__listed__init(to);
	to->partitions = from->partitions;
	to->more = from->more;
	to->incarnation = from->incarnation;
	to->summed = from->summed;
	to->sums.data = (unsigned char *)(uintptr_t)from->sums.packed;
	to->sums.len = (size_t)from->sums.count * WIRE_SUM_BYTES;
}

static void fill_reply(Wire__Reply *out, struct reply_parts *p, const struct wire_reply *m)
{
	switch (m->op) {
	case WIRE_PING:
		fill_pong(&p->pong, &m->pong);
		p->pong.pg_position = fill_pg_position(&p->pg_position, &m->pong.pg_position);
		out->body_case = WIRE__REPLY__BODY_PONG;
		out->pong = &p->pong;
		break;
	case WIRE_RESERVE:
	case WIRE_PUT:
		if (m->op == WIRE_PUT && m->reserved.ticket == 0)
			break;
		wire__reserved__init(&p->reserved);
		p->reserved.ticket = m->reserved.ticket;
		out->body_case = WIRE__REPLY__BODY_RESERVED_ROOM;
		out->reserved_room = &p->reserved;
		break;
	case WIRE_GET:
		fill_got(&p->got, &m->got);
		out->body_case = WIRE__REPLY__BODY_GOT;
		out->got = &p->got;
		break;
	case WIRE_LIST:
		fill_pairs(&p->pairs, &m->listed.pairs);
		fill_listed(&p->listed, &m->listed);
		p->listed.pairs = &p->pairs;
		out->body_case = WIRE__REPLY__BODY_LISTED;
		out->listed = &p->listed;
		break;
	case WIRE_VERIFY:
		wire__verified__init(&p->verified);
		p->verified.dropped = m->verified.dropped;
		out->body_case = WIRE__REPLY__BODY_VERIFIED;
		out->verified = &p->verified;
		break;
	case WIRE_ANNOUNCE:
		wire__announced__init(&p->announced);
		p->announced.cluster_uuid = text(m->announced.cluster_uuid);
		p->announced.node_id = m->announced.node_id;
		p->announced.owed = m->announced.owed + 1; /* 0, of older keepers: not known */
		p->announced.pg_position =
			fill_pg_position(&p->pg_position, &m->announced.pg_position);
		p->announced.new_key = m->announced.new_key;
		p->announced.keys_number = m->announced.keys.number;
		p->announced.keys.data = (uint8_t *)(uintptr_t)m->announced.keys.packed;
		p->announced.keys.len = (size_t)m->announced.keys.count * PEER_ENTRY_BYTES;
		out->body_case = WIRE__REPLY__BODY_ANNOUNCED;
		out->announced = &p->announced;
		break;
	default: /* RELEASE, DEL, PULL: the status says all */
		break;
	}
}

void *frame_encode_reply(struct arena *a, const struct wire_reply *m, size_t *len)
{
	Wire__Reply out = WIRE__REPLY__INIT;
	struct reply_parts parts;
	void *bytes;

	assert(m->op > 0 && m->op < WIRE_OP_END);
	out.version = WIRE_VERSION;
	out.id = m->id;
	out.epoch = m->epoch;
	out.op = m->op;
	out.status = wire_status_encode(m->status);
	out.text = text(m->text);
	if (m->status == 0)
		fill_reply(&out, &parts, m);

	*len = wire__reply__get_packed_size(&out);
	bytes = arena_alloc(a, *len);
	wire__reply__pack(&out, bytes);
	return bytes;
}
