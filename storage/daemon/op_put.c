/*
 * RESERVE, RELEASE and PUT.
 *
 *   RESERVE ─▶ memory ─▶ ticket ─▶ RELEASE, or
 *   PUT (with a ticket, or small) ─▶ thread pool: CRCs or SHA-256 ─▶ committer ─▶ answer
 *
 * A PUT for the write port makes its own reservation, sends the ticket in an interim reply, and
 * waits for its payload (write_port.c). The thread pool decrypts an encrypted one in place.
 *
 * Of few bytes the checksums cost less than it takes to wake a thread: the loop computes them.
 *
 * A PUT of a good copy that exists goes to the committer as well; the store then returns 0
 * without writing. A copy that was dropped as bad is written again. PULL (pull.c) ends in the
 * same way, with bytes from a peer.
 */
#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/base/metrics.h"
#include "proto/model/cluster.h"
#include "proto/model/digest.h"
#include "storage/daemon/server.h"
#include "storage/daemon/write_port.h"

/* So many bytes are verified on the loop, with a SHA-256 in some 10 µs. */
constexpr int VERIFY_HERE_MAX = 16384;

static void on_reserved(void *arg, int rc, uint64_t ticket)
{
	struct job *j = arg;
	struct wire_reply reply = {.status = rc};

	if (rc < 0) {
		job_drop(j);
		return;
	}
	reply.reserved.ticket = ticket;
	job_reply(j, &reply, NULL);
}

/* Why this disk accepts no new data; 0: it does. */
static int disk_refuses(const struct server *s)
{
	unsigned state = server_state(s);

	if (state & WIRE_POISONED)
		return ERR_POISONED;
	return state & WIRE_FULL ? ERR_FULL : 0;
}

void on_reserve(struct job *j)
{
	struct server *s = j->server;
	int rc = disk_refuses(s);

	if (rc < 0)
		job_status(j, rc, "not accepting writes");
	else if (j->req.reserve.len == 0)
		job_status(j, ERR_PROTOCOL, "nothing to reserve");
	else
		reservation_request(s->reservations, &j->wait, j->req.reserve.len,
				    j->deadline_ms, on_reserved, j);
}

void on_release(struct job *j)
{
	write_port_cancel(j->server->write_port, j->req.release.ticket);
	reservation_release(j->server->reservations, j->req.release.ticket);
	job_status(j, 0, "");
}

struct put_state {
	const struct wire_put *told; /* by the sender */
	struct iovec parts[ZMSG_PARTS];
	uint32_t crcs[CHUNK_BLOCKS_MAX];
	struct chunkstore_op op;
};

/* Hashes the whole blocks at the chunk's beginning that lie within one frame each, as all do
 * that a gateway sends. Returns their bytes. */
static size_t hash_blocks(struct hasher *h, const struct put_state *p, unsigned parts)
{
	const unsigned char *block[WIRE_BLOCKS_MAX];
	size_t count = 0;

	for (unsigned i = 0; i < parts; i++) {
		for (size_t at = 0; at + WIRE_BLOCK <= p->parts[i].iov_len; at += WIRE_BLOCK)
			block[count++] = (const unsigned char *)p->parts[i].iov_base + at;
		if (p->parts[i].iov_len % WIRE_BLOCK != 0)
			break;
	}
	hasher_add_spans(h, block, count, WIRE_BLOCK, p->told->midstates);
	return count * WIRE_BLOCK;
}

static bool digest_fits(const struct put_state *p, unsigned parts)
{
	struct hasher hasher;
	struct digest digest;
	size_t done;

	hasher_init(&hasher, DIGEST_SHA256);
	done = p->told->midstates != NULL ? hash_blocks(&hasher, p, parts) : 0;
	for (unsigned i = 0; i < parts; i++) {
		size_t len = p->parts[i].iov_len, skip = done < len ? done : len;

		hasher_add(&hasher, (const char *)p->parts[i].iov_base + skip, len - skip);
		done -= skip;
	}
	hasher_digest(&hasher, &digest);
	return memcmp(digest.bytes, p->told->pair.digest, SHA256_BYTES) == 0;
}

/*
 * Are these the bytes that the sender hashed? Its checksums tell that for a tenth of the time
 * of a SHA-256. The scrub compares every copy with its digest later.
 */
static void run_verify(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	struct put_state *p = j->state;
	uint32_t count;

	if (job_expired(j)) {
		j->rc = -ETIMEDOUT;
		return;
	}
	if (p->told->encrypted &&
	    !chunk_decrypt(&p->told->pair, j->part, j->part, j->parts, &p->told->cipher)) {
		j->rc = ERR_CORRUPT;
		return;
	}
	count = chunkstore_block_crcs(p->parts, (int)j->parts, p->crcs);
	if (p->told->crcs > 0 ? memcmp(p->crcs, p->told->crc, count * sizeof(p->crcs[0])) != 0
			      : !digest_fits(p, j->parts)) {
		j->rc = ERR_BAD_DIGEST;
		return;
	}
	failpoint(FP_PUT_VERIFIED);
	j->rc = 0;
}

static void on_committed(struct commit *c)
{
	struct job *j = (struct job *)((char *)c - offsetof(struct job, commit));
	struct put_state *p = j->state;

	/* The payload is not needed any more: free its memory before answering. */
	job_release_parts(j);
	if (p->op.result == 0)
		metric_add(M_STORAGE_BYTES_IN, p->op.len);
	job_status(j, p->op.result, p->op.result < 0 ? "write failed" : "");
}

static void on_verified(struct work *work)
{
	struct job *j = (struct job *)((char *)work - offsetof(struct job, work));
	struct put_state *p = j->state;

	if (j->rc == -ETIMEDOUT || job_expired(j)) {
		job_drop(j);
		return;
	}
	if (j->rc < 0) {
		job_status(j, j->rc,
			   j->rc == ERR_CORRUPT
				   ? "the encrypted data was modified in transit"
				   : "the data does not match its digest or checksum");
		return;
	}
	p->op = (struct chunkstore_op){.kind = CHUNKSTORE_PUT,
				       .key = job_key(&p->told->pair),
				       .parts = p->parts,
				       .part_count = (int)j->parts,
				       .len = p->told->pair.len,
				       .crcs = p->crcs};
	j->commit = (struct commit){
		.ops = &p->op, .count = 1, .bytes = p->op.len, .done = on_committed};
	committer_submit(j->server->committer, &j->commit);
}

void job_store_chunk(struct job *j, const struct wire_put *put)
{
	const struct wire_pair *pair = &put->pair;
	struct put_state *p = arena_alloc(j->arena, sizeof(*p));
	size_t len = 0;
	int rc;

	for (unsigned i = 0; i < j->parts; i++) {
		p->parts[i] = (struct iovec){j->part[i]->data, j->part[i]->len};
		len += j->part[i]->len;
	}
	if (len != pair->len) {
		job_status(j, wire_put_uses_write_port(put) ? ERR_CORRUPT : ERR_PROTOCOL,
			   "the payload length does not match the header");
		return;
	}
	rc = disk_refuses(j->server);
	if (rc < 0) {
		job_status(j, rc, "not accepting writes");
		return;
	}
	p->told = put;
	fence_write_begin(&j->server->fence, &j->write, partition_of(pair->digest),
			  partition_of(pair->digest));
	j->state = p;
	j->work = (struct work){.run = run_verify, .done = on_verified};
	if (pair->len > VERIFY_HERE_MAX) {
		thread_pool_submit(j->server->threads, &j->work);
		return;
	}
	run_verify(&j->work);
	on_verified(&j->work);
}

static void on_detached_reserved(void *arg, int rc, uint64_t ticket)
{
	struct job *j = arg;
	struct server *s = j->server;
	struct wire_reply reply = {.reserved.ticket = ticket};

	if (rc < 0) {
		job_drop(j);
		return;
	}
	j->req.put.ticket = ticket;
	write_port_await(s->write_port, j);
	if (!job_interim_reply(j, &reply))
		write_port_cancel(s->write_port, ticket);
}

static void begin_detached(struct job *j)
{
	struct server *s = j->server;
	int rc = disk_refuses(s);

	if (s->write_port == NULL || j->parts > 0)
		job_status(j, ERR_PROTOCOL, "this payload must use the write port");
	else if (rc < 0)
		job_status(j, rc, "not accepting writes");
	else
		reservation_request(s->reservations, &j->wait, j->req.put.pair.len,
				    j->deadline_ms, on_detached_reserved, j);
}

void on_put(struct job *j)
{
	const struct wire_put *put = &j->req.put;

	if (wire_put_uses_write_port(put)) {
		begin_detached(j);
		return;
	}
	/* The bytes are here and count themselves, also when their reservation has run out. */
	if (put->ticket != 0)
		reservation_release(j->server->reservations, put->ticket);
	job_store_chunk(j, put);
}
