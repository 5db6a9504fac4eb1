/* Streams chunks into PUT requests, and keeps the rows of multipart uploads. */
#include "metadb/transfer/copy.h"

#include <stdio.h>
#include <string.h>

#include "metadb/core/query.h"
#include "metadb/objects/objects.h"
#include "metadb/objects/writer.h"
#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/settings/settings.h"
#include "storage/client/reader.h"

/* A request body that is a range of consecutive chunks. */
struct chunk_body {
	struct transfer *transfer;
	const struct wire_pair *chunks;
	size_t count;
	uint64_t first; /* offset in chunks[0] */
	uint64_t length;
	struct store_reader *reader;
	struct store_bytes piece; /* the bytes that are not yet lent */
	int read_error;
};

struct chunk_row {
	struct wire_pair pair;
	uint64_t offset; /* in the blob */
};

static int database_error(struct bucket_error *error, int rc)
{
	return rc < 0 ? transfer_error(error, rc, "database: %s", err_text(rc)) : rc;
}

static int upload_ended(struct bucket_error *error, const char *key)
{
	return transfer_error(error, ERR_CONFLICT, "the multipart upload of %s has ended", key);
}

static void drop_piece(struct chunk_body *b)
{
	if (b->piece.buf != NULL)
		buf_unref(b->piece.buf);
	b->piece = (struct store_bytes){};
}

static void stop_reading(struct chunk_body *b)
{
	drop_piece(b);
	if (b->reader != NULL)
		store_reader_end(b->reader);
	b->reader = NULL;
}

static int await_body_next(void *arg, uint64_t offset, struct slice *out)
{
	struct chunk_body *b = arg;
	size_t step = transfer_step(b->transfer);

	if (offset == 0) {
		stop_reading(b);
		b->reader = store_reader_start(b->transfer->store, b->chunks, b->count,
					       b->first, b->length, settings()->bucket_timeout);
	}
	if (b->piece.len == 0) {
		drop_piece(b);
		b->read_error = await_store_read(b->reader, &b->piece);
		if (b->read_error < 0)
			return b->read_error;
	}
	if (step > b->piece.len)
		step = b->piece.len;
	*out = (struct slice){(const char *)b->piece.buf->data + b->piece.offset, step};
	b->piece.offset += step;
	b->piece.len -= step;
	return await_transfer_throttle(b->transfer, step);
}

/* Ends the body, and returns the result of its request with the codes of copy.h. */
static int end_body(struct chunk_body *b, const char *key, int rc, struct bucket_error *error)
{
	stop_reading(b);
	if (rc == 0 || b->read_error == 0)
		return rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc;
	return transfer_error(error, rc, "cannot read the bytes of %s from the disks: %s", key,
			      err_text(rc));
}

static void read_chunk(void *out, struct pg_rows *r, int row)
{
	struct chunk_row *c = out;
	struct slice digest = pg_bytes(r, row, 0);

	*c = (struct chunk_row){.pair.len = (uint32_t)pg_int(r, row, 1),
				.offset = (uint64_t)pg_int(r, row, 2)};
	if (digest.len == sizeof(c->pair.digest))
		memcpy(c->pair.digest, digest.data, digest.len);
}

/* Finds the chunks of a range of the gen. */
static int await_body_load(struct transfer *t, struct arena *a, const struct copy_target *o,
			   uint64_t first, uint64_t length, struct chunk_body *out,
			   struct bucket_error *error)
{
	struct wire_pair *pairs;
	int n;
	struct chunk_row *row = await_db_rows(
		t->db, a,
		DB_READ("SELECT digest, len, stop - len FROM (SELECT digest, len, idx, "
			"sum(len) OVER (ORDER BY idx) AS stop FROM chunk WHERE gen = $1) c "
			"WHERE stop > $2 AND stop - len < $2 + $3 ORDER BY idx",
			o->gen, (int64_t)first, (int64_t)length),
		read_chunk, sizeof(*row), &n);

	if (n < 0)
		return database_error(error, n);
	if (n == 0 || row[n - 1].offset + row[n - 1].pair.len < first + length)
		return transfer_error(error, ERR_NOT_FOUND,
				      "the chunks of %s have been deleted", o->key);
	pairs = arena_alloc(a, (size_t)n * sizeof(*pairs));
	for (int i = 0; i < n; i++) {
		pairs[i] = row[i].pair;
		pairs[i].gen = (uint64_t)o->gen;
	}
	*out = (struct chunk_body){t, pairs, (size_t)n, first - row[0].offset,
				   .length = length};
	return 0;
}

int await_copy_chunks(struct transfer *t, const char *key, const struct wire_pair *chunks,
		      size_t count, const struct digest *digest,
		      char etag[static BUCKET_ETAG_MAX], struct bucket_error *error)
{
	struct chunk_body b = {.transfer = t, .chunks = chunks, .count = count};
	struct bucket_body body = {.await_next = await_body_next, .arg = &b};

	for (size_t i = 0; i < count; i++)
		b.length += chunks[i].len;
	body.length = b.length;
	if (digest->algorithm == DIGEST_SHA256)
		body.sha256 = digest->bytes;
	return end_body(&b, key, await_bucket_put(t->bucket, key, &body, etag, error), error);
}

int await_verify_chunks(struct transfer *t, const char *key, uint64_t size,
			const struct digest *digest, struct bucket_error *error)
{
	struct arena *a = arena_new();
	struct copy_target o = {.key = key};
	struct chunk_body b = {};
	struct slice piece = {};
	int rc = await_db_int64(
		t->db,
		DB_READ("SELECT gen FROM blob WHERE algorithm = $1 AND digest = $2", digest),
		&o.gen);

	rc = rc < 0 ? database_error(error, rc) : await_body_load(t, a, &o, 0, size, &b, error);
	if (rc == 0) {
		for (uint64_t at = 0; rc == 0 && at < size; at += piece.len)
			rc = await_body_next(&b, at, &piece);
		rc = end_body(&b, key, rc, error);
	}
	arena_free(a);
	return rc;
}

bool multipart_has_part(const struct multipart *m, unsigned number)
{
	return number <= BUCKET_PARTS_MAX && (m->sent[number / 8] >> number % 8 & 1);
}

static void note_part(struct multipart *m, unsigned number)
{
	if (number <= BUCKET_PARTS_MAX)
		m->sent[number / 8] |= (unsigned char)(1 << number % 8);
}

/* If two processes create an upload at once, the second aborts its own and uses the other. */
static int await_multipart_create(struct transfer *t, struct arena *a,
				  const struct copy_target *o, const char **upload_id,
				  struct bucket_error *error)
{
	char ours[BUCKET_UPLOAD_ID_MAX];
	int rc = await_bucket_multipart_create(t->bucket, o->key, ours, error);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc;
	rc = await_object_multipart_swap(t->db, a, o->id, NULL, ours, upload_id);
	/* If the row has it after all, the next part fails with NoSuchUpload and replaces it.
	 */
	if (rc < 0 || strcmp(*upload_id, ours) != 0)
		(void)!await_bucket_multipart_abort(t->bucket, o->key, ours, NULL);
	if (rc < 0)
		return database_error(error, rc);
	return **upload_id == '\0' ? upload_ended(error, o->key) : 0;
}

int await_multipart_open(struct transfer *t, const struct copy_target *o, struct multipart *out,
			 struct bucket_error *error)
{
	struct arena *a = arena_new();
	struct object_part *part = NULL;
	const char *upload_id = "";
	int rc = database_error(error, await_object_multipart(t->db, a, o->id, &upload_id));

	if (rc == ERR_NOT_FOUND)
		rc = upload_ended(error, o->key);
	else if (rc == 0 && *upload_id == '\0')
		rc = await_multipart_create(t, a, o, &upload_id, error);
	else if (rc == 0)
		rc = database_error(error,
				    await_object_parts(t->db, a, o->id, upload_id, &part));
	*out = (struct multipart){.target = *o};
	snprintf(out->upload_id, sizeof(out->upload_id), "%s", rc < 0 ? "" : upload_id);
	for (int i = 0; i < rc; i++)
		note_part(out, part[i].number);
	arena_free(a);
	if (rc >= 0)
		await_failpoint(FP_BUCKET_MULTIPART_OPENED);
	return rc < 0 ? rc : 0;
}

/* Removes the upload from the row, and aborts it unless a copy of the registry may have the
 * same row. After a failure, the next attempt to use the upload arrives here again. */
static void await_multipart_drop(struct transfer *t, struct arena *a, const struct multipart *m)
{
	struct writer_state writer;
	const char *current;
	int rc = await_writer_state(t->db, &writer);

	if (rc == 0 && writer.sole)
		rc = await_bucket_multipart_abort(t->bucket, m->target.key, m->upload_id, NULL);
	if (rc == 0)
		(void)!await_object_multipart_swap(t->db, a, m->target.id, m->upload_id, NULL,
						   &current);
}

static int await_part_put(struct transfer *t, struct arena *a, const struct multipart *m,
			  unsigned number, uint64_t length, struct bucket_error *error)
{
	const struct copy_target *o = &m->target;
	struct chunk_body b;
	struct bucket_body body = {.await_next = await_body_next, .arg = &b, .length = length};
	char etag[BUCKET_ETAG_MAX];
	int rc = await_body_load(t, a, o, (number - 1) * OBJECT_PART_SIZE, length, &b, error);

	if (rc < 0)
		return rc;
	rc = await_bucket_multipart_put(t->bucket, o->key, m->upload_id, number, &body, etag,
					error);
	rc = end_body(&b, o->key, rc, error);
	if (rc == ERR_CONFLICT)
		await_multipart_drop(t, a, m);
	if (rc < 0)
		return rc;
	await_failpoint(FP_BUCKET_PART_SENT);
	rc = await_object_part_add(t->db, o->id, m->upload_id,
				   &(struct object_part){number, etag});
	return rc == ERR_CONFLICT ? upload_ended(error, o->key) : database_error(error, rc);
}

int await_multipart_send(struct transfer *t, struct multipart *m, unsigned number,
			 uint64_t length, struct bucket_error *error)
{
	struct arena *a;
	int rc;

	if (number > BUCKET_PARTS_MAX)
		return transfer_error(error, ERR_LIMIT, "%s needs more than %d parts",
				      m->target.key, BUCKET_PARTS_MAX);
	if (multipart_has_part(m, number))
		return 0;
	a = arena_new();
	rc = await_part_put(t, a, m, number, length, error);
	arena_free(a);
	if (rc == 0)
		note_part(m, number);
	return rc;
}

struct multipart_copy {
	struct transfer *transfer;
	struct multipart multipart;
	uint64_t size;
	size_t parts;
	char *etag;
	bool completing; /* the request to complete it was made */
	bool failed;	 /* `error` has the first failure of a part */
	struct bucket_error *error;
};

static int await_send_item(void *arg, struct arena *, size_t i)
{
	struct multipart_copy *c = arg;
	uint64_t length = i + 1 < c->parts ? OBJECT_PART_SIZE : c->size - i * OBJECT_PART_SIZE;
	struct bucket_error error;
	int rc = await_multipart_send(c->transfer, &c->multipart, (unsigned)i + 1, length,
				      &error);

	if (rc < 0 && !c->failed)
		*c->error = error;
	c->failed = c->failed || rc < 0;
	return rc;
}

static int await_send_and_complete(struct multipart_copy *c, struct arena *a)
{
	struct transfer *t = c->transfer;
	const struct multipart *m = &c->multipart;
	const char **etags = arena_alloc(a, c->parts * sizeof(*etags));
	struct object_part *part;
	int rc = await_parallel(t->loop, "object part", OBJECT_PARTS_TASKS, c->parts,
				await_send_item, c);

	if (rc < 0)
		return c->failed ? rc : transfer_error(c->error, rc, "%s", err_text(rc));
	rc = await_object_parts(t->db, a, m->target.id, m->upload_id, &part);
	if (rc < 0)
		return database_error(c->error, rc);
	if ((size_t)rc < c->parts)
		return upload_ended(c->error, m->target.key);
	for (size_t i = 0; i < c->parts; i++)
		etags[i] = part[i].etag;
	await_failpoint(FP_BUCKET_COMPLETE_BEFORE);
	c->completing = true;
	rc = await_bucket_multipart_complete(t->bucket, m->target.key, m->upload_id, etags,
					     c->parts, c->etag, c->error);
	return rc == ERR_NOT_FOUND ? ERR_CONFLICT : rc;
}

static int await_copy_parts(struct transfer *t, struct arena *a, const struct copy_target *o,
			    uint64_t size, char *etag, struct bucket_error *error)
{
	struct multipart_copy c = {.transfer = t, .size = size, .etag = etag, .error = error};
	struct bucket_object found;
	int rc = await_multipart_open(t, o, &c.multipart, error);

	c.parts = (size + OBJECT_PART_SIZE - 1) / OBJECT_PART_SIZE;
	if (rc == 0)
		rc = await_send_and_complete(&c, a);
	if (rc == 0 || (rc != ERR_CONFLICT && !c.completing))
		return rc;
	/* The response may have been lost, or another process may have completed the object. */
	if (await_bucket_head(t->bucket, o->key, &found, NULL) == 0 && found.size == size) {
		memcpy(etag, found.etag, BUCKET_ETAG_MAX);
		rc = 0;
	}
	if (c.completing && (rc == 0 || rc == ERR_CONFLICT))
		await_multipart_drop(t, a, &c.multipart);
	return rc;
}

int await_copy_object(struct transfer *t, const struct copy_target *o, uint64_t size,
		      const struct digest *digest, char etag[static BUCKET_ETAG_MAX],
		      struct bucket_error *error)
{
	struct arena *a = arena_new();
	const char *upload_id = "";
	struct chunk_body b;
	int rc = 0;

	/* A gateway may have sent the first part before it knew that no other would follow. */
	if (size == OBJECT_PART_SIZE)
		rc = database_error(error, await_object_multipart(t->db, a, o->id, &upload_id));
	if (rc == ERR_NOT_FOUND) {
		rc = upload_ended(error, o->key);
	} else if (o->key[0] == '/') {
		rc = transfer_error(error, ERR_DENIED,
				    "cannot write %s, because it was imported in place",
				    o->key);
	} else if (rc == 0 && (size > OBJECT_PART_SIZE || *upload_id != '\0')) {
		rc = await_copy_parts(t, a, o, size, etag, error);
		if (rc == ERR_CONFLICT)
			rc = await_copy_parts(t, a, o, size, etag, error);
	} else if (rc == 0) {
		rc = await_body_load(t, a, o, 0, size, &b, error);
		if (rc == 0)
			rc = await_copy_chunks(t, o->key, b.chunks, b.count, digest, etag,
					       error);
	}
	arena_free(a);
	if (rc == 0)
		await_failpoint(FP_BUCKET_OBJECT_SENT);
	return rc;
}
