/*
 * Uploads as rows: each function is one call of images/uploads.sql, one round trip.
 *
 * Chunks travel as parallel arrays: partition, digest, length, epoch; missing replicas as pairs
 * of partition and node. The database numbers the new chunks after those it has.
 */
#include "metadb/registry/uploads.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/registry/blobs.h"
#include "metadb/registry/registry_private.h"
#include "proto/base/uuid.h"

constexpr int UPLOAD_CACHE_MS = 10000;

/*
 * The state of an upload at one version, and when the statement that led to it was sent. The
 * state at that version never changes, unless PostgreSQL is restored
 * from a backup and counts from an older version again: hence `epoch`.
 */
struct cached_upload {
	struct upload upload;
	int64_t epoch;
	int64_t at_ms;
};

static struct cached_upload upload_cache_stamp(const struct metadb *db,
					       const struct auth_snapshot *snapshot)
{
	return (struct cached_upload){.epoch = snapshot != NULL ? snapshot->read.epoch
								: db->server_epoch,
				      .at_ms = clock_now_ms()};
}

/* Replaces the state at the version before. */
static void upload_cache_put(struct metadb *db, struct arena *a, struct cached_upload *k,
			     const struct upload *u)
{
	k->upload = *u;
	memcpy(cache_add(db->upload_cache, a, u->id, UPLOAD_ID_LEN, sizeof(*k)), k, sizeof(*k));
}

/* Statements do not check whether the session has expired, so an old entry is not used. */
static bool fresh(const struct metadb *db, const struct cached_upload *k)
{
	int64_t age = clock_now_ms() - k->at_ms;

	return age < UPLOAD_CACHE_MS && age < db->upload_life_ms;
}

bool upload_cache_get(struct metadb *db, const char *id, const char *version, int64_t epoch,
		      struct upload *out)
{
	const struct cached_upload *k;
	struct arena *a;
	bool found;

	if (strlen(id) != UPLOAD_ID_LEN)
		return false;
	a = arena_new();
	k = cache_find(db->upload_cache, a, id, UPLOAD_ID_LEN, NULL);
	found = k != NULL && k->epoch == epoch && fresh(db, k) &&
		strcmp(version, arena_printf(a, "%lld", (long long)k->upload.version)) == 0;
	if (found)
		*out = k->upload;
	arena_free(a);
	return found;
}

/* NULL is the answer of a statement whose AUTH_UNCHANGED was false. */
static int check_unchanged(struct pg_tx *tx, const struct auth_snapshot *snapshot)
{
	return snapshot != NULL && pg_null(pg_tx_rows(tx, 0), 0, 0) ? ERR_STALE_RIGHTS : 0;
}

/*
 * A start, append or commit, which may share its transaction with concurrent ones. Each can be
 * repeated: a surplus session expires, and the version guards the others.
 */
static struct pg_tx *step_tx_new(struct metadb *db, struct arena *a)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);

	pg_tx_allow_group(tx, PG_GROUP_UPLOADS);
	pg_tx_allow_repeat(tx);
	return tx;
}

#define START_CALL \
	"upload_start(" ACTOR_SQL ", $5, $6, $7, $8, $9, $10 * interval '1 millisecond')"

/* After a lookup, or with a cached authorization that the statement checks. */
static void add_start(struct pg_tx *tx, const struct actor *who,
		      const struct package_target *target, enum digest_algorithm algorithm,
		      int64_t life_ms)
{
	struct pg_stmt *s = pg_tx_add(
		tx, target->snapshot == NULL
			    ? "SELECT " START_CALL
			    : "SELECT CASE WHEN " AUTH_UNCHANGED(
				      "$11", "$12", "$13", "$14") " THEN " START_CALL " END");

	pg_bind_actor(s, who);
	pg_bind_int8(s, target->namespace_id);
	pg_bind_text(s, target->name);
	pg_bind_int8(s, target->package_id);
	pg_bind_bool(s, target->published);
	pg_bind_int2(s, algorithm);
	pg_bind_int8(s, life_ms);
	if (target->snapshot != NULL)
		auth_snapshot_bind(s, target->snapshot);
}

/* An upload has begun under this cache entry before, so package and server need no check. */
static void add_start_known(struct pg_tx *tx, const struct actor *who,
			    const struct package_target *target,
			    enum digest_algorithm algorithm, int64_t life_ms)
{
	struct pg_stmt *s = pg_tx_add(
		tx, "SELECT CASE WHEN " AUTH_UNCHANGED(
			    "$5", "$6", "$7", "$8") " THEN upload_start_known($1, $2, $9, $3, "
						    "$4 * interval '1 millisecond') END");

	pg_bind_int8(s, target->package_id);
	pg_bind_int8(s, who->account_id);
	pg_bind_int2(s, algorithm);
	pg_bind_int8(s, life_ms);
	auth_snapshot_bind(s, target->snapshot);
	pg_bind_int8(s, who->token_id);
}

int await_upload_start(struct metadb *db, const struct actor *who,
		       const struct package_target *target, enum digest_algorithm algorithm,
		       struct upload *out)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = step_tx_new(db, a);
	struct cached_upload cached = upload_cache_stamp(db, target->snapshot);
	bool known = target->snapshot != NULL && target->snapshot->adopted;
	int rc;

	memset(out, 0, sizeof(*out));
	if (known)
		add_start_known(tx, who, target, algorithm, db->upload_life_ms);
	else
		add_start(tx, who, target, algorithm, db->upload_life_ms);
	rc = await_pg_tx(tx);
	if (rc == 0)
		rc = check_unchanged(tx, target->snapshot);
	if (rc == 0) {
		struct pg_record room;
		struct pg_rows r = pg_record_open(pg_tx_rows(tx, 0), 0, 0, &room);

		snprintf(out->id, sizeof(out->id), "%s", pg_text(&r, 0, 0));
		out->package_id = pg_int(&r, 0, 1);
		out->account_id = who->account_id;
		out->gen = pg_int(&r, 0, 2);
		out->algorithm = algorithm;
		rc = r.error;
	}
	if (rc == 0 && target->snapshot != NULL && !known)
		auth_cache_set_adopted(target->snapshot);
	if (rc == 0 && target->package_id != 0) /* else no authorization was cached */
		upload_cache_put(db, a, &cached, out);
	arena_free(a);
	return rc;
}

int upload_from_row(struct pg_rows *r, int row, int column, struct upload *out)
{
	struct slice state;

	out->gen = pg_int(r, row, column);
	out->version = pg_int(r, row, column + 1);
	out->size = (uint64_t)pg_int(r, row, column + 2);
	out->chunks = (uint32_t)pg_int(r, row, column + 3);
	out->algorithm = (enum digest_algorithm)pg_int(r, row, column + 4);
	state = pg_bytes(r, row, column + 5);
	if (r->error != 0)
		return r->error;
	if (state.len > UPLOAD_STATE_MAX)
		return ERR_CORRUPT;
	memcpy(out->state, state.data, state.len);
	out->state_len = state.len;
	return 0;
}

int await_upload_load(struct metadb *db, const char *id, int64_t package_id, int64_t account_id,
		      struct upload *out)
{
	struct arena *a;
	struct pg_tx *tx;
	struct pg_stmt *s;
	struct pg_rows *r;
	int rc;

	if (!uuid_valid(id)) {
		memset(out, 0, sizeof(*out));
		return ERR_NOT_FOUND;
	}
	a = arena_new();
	id = arena_strdup(a, id); /* it may be a part of *out */
	memset(out, 0, sizeof(*out));
	tx = pg_tx_new(db, a, PG_READ);
	s = pg_tx_add(tx, "SELECT gen, version, size, chunks, algorithm, state, sealed "
			  "FROM upload WHERE id = $1::uuid AND package_id = $2 "
			  "AND account_id = $3 AND expires_at > now()");
	pg_bind_text(s, id);
	pg_bind_int8(s, package_id);
	pg_bind_int8(s, account_id);
	rc = await_pg_tx(tx);
	if (rc < 0)
		goto out;
	r = pg_tx_rows(tx, 0);
	rc = ERR_NOT_FOUND;
	if (pg_rows_count(r) == 0)
		goto out;
	memcpy(out->id, id, UPLOAD_ID_LEN);
	out->package_id = package_id;
	out->account_id = account_id;
	out->sealed = pg_bool(r, 0, 6);
	rc = upload_from_row(r, 0, 0, out);
out:
	arena_free(a);
	return rc;
}

/* Six arrays: partitions, digests, lengths, epochs; partitions and nodes of the missing
 * replicas. */
static void bind_chunks(struct pg_stmt *s, const struct upload_chunk *chunk, size_t count)
{
	struct pg_array part, digest, len, epoch, owing_part, owing_node;

	pg_array_init(&part, s->arena, PG_INT2, count);
	pg_array_init(&digest, s->arena, PG_BYTEA, count);
	pg_array_init(&len, s->arena, PG_INT4, count);
	pg_array_init(&epoch, s->arena, PG_INT8, count);
	pg_array_init(&owing_part, s->arena, PG_INT2, count);
	pg_array_init(&owing_node, s->arena, PG_INT4, count);
	for (size_t i = 0; i < count; i++) {
		int p = (int)partition_of(chunk[i].digest);

		assert(chunk[i].len > 0 && chunk[i].missing_count <= MAP_REPLICAS_MAX);
		pg_array_int2(&part, p);
		pg_array_bytes(&digest, chunk[i].digest, SHA256_BYTES);
		pg_array_int4(&len, (int32_t)chunk[i].len);
		pg_array_int8(&epoch, chunk[i].epoch);
		for (unsigned k = 0; k < chunk[i].missing_count; k++) {
			pg_array_int2(&owing_part, p);
			pg_array_int4(&owing_node, chunk[i].missing[k]);
		}
	}
	pg_bind_array(s, &part);
	pg_bind_array(s, &digest);
	pg_bind_array(s, &len);
	pg_bind_array(s, &epoch);
	pg_bind_array(s, &owing_part);
	pg_bind_array(s, &owing_node);
}

static void bind_one_chunk(struct pg_stmt *s, const struct upload_chunk *chunk)
{
	assert(chunk->len > 0);
	pg_bind_int2(s, (int)partition_of(chunk->digest));
	pg_bind_bytes(s, chunk->digest, SHA256_BYTES);
	pg_bind_int4(s, (int32_t)chunk->len);
	pg_bind_int8(s, chunk->epoch);
}

#define RECORD_ONE                                                            \
	"upload_record_one($1::uuid, $2, $3, $4 * interval '1 millisecond', " \
	"$5, $6, $7, $8)"
#define RECORD_ALL                                                        \
	"upload_record($1::uuid, $2, $3, $4 * interval '1 millisecond', " \
	"$5, $6, $7, $8, $9, $10)"

static const char *append_sql(bool one, bool proves)
{
	if (!proves)
		return one ? "SELECT " RECORD_ONE : "SELECT " RECORD_ALL;
	return one ? "SELECT CASE WHEN " AUTH_UNCHANGED("$9", "$10", "$11",
							"$12") " THEN " RECORD_ONE " END"
		   : "SELECT CASE WHEN " AUTH_UNCHANGED("$11", "$12", "$13",
							"$14") " THEN " RECORD_ALL " END";
}

static void appended(struct upload *u, const struct upload_chunk *chunk, size_t count,
		     const void *state, size_t state_len)
{
	u->version++;
	u->chunks += (uint32_t)count;
	for (size_t i = 0; i < count; i++)
		u->size += chunk[i].len;
	if (state_len > 0)
		memcpy(u->state, state, state_len);
	u->state_len = state_len;
}

/* Was an append to `u` committed although its response was lost? The hash state identifies the
 * bytes. */
static bool await_was_appended(struct metadb *db, const struct upload *u, size_t count,
			       const void *state, size_t state_len)
{
	struct upload now;

	return await_upload_load(db, u->id, u->package_id, u->account_id, &now) == 0 &&
	       now.version == u->version + 1 && now.chunks == u->chunks + count &&
	       now.state_len == state_len && state_len > 0 &&
	       memcmp(now.state, state, state_len) == 0;
}

int await_upload_append(struct metadb *db, struct upload *u, const struct upload_chunk *chunk,
			size_t count, const void *state, size_t state_len,
			const struct auth_snapshot *snapshot)
{
	struct cached_upload cached = upload_cache_stamp(db, snapshot);
	struct arena *a;
	struct pg_tx *tx;
	struct pg_stmt *s;
	bool one = count == 1 && chunk->missing_count == 0;
	int rc;

	assert(state_len <= UPLOAD_STATE_MAX);
	if (u->chunks + count > UPLOAD_CHUNKS_MAX)
		return ERR_LIMIT;
	a = arena_new();
	tx = step_tx_new(db, a);
	s = pg_tx_add(tx, append_sql(one, snapshot != NULL));
	pg_bind_text(s, u->id);
	pg_bind_int8(s, u->version);
	pg_bind_bytes(s, state, state_len);
	pg_bind_int8(s, db->upload_life_ms);
	if (one)
		bind_one_chunk(s, chunk);
	else
		bind_chunks(s, chunk, count);
	if (snapshot != NULL)
		auth_snapshot_bind(s, snapshot);
	rc = await_pg_tx(tx);
	if (rc == 0)
		rc = check_unchanged(tx, snapshot);
	if (rc == 0 && !pg_bool(pg_tx_rows(tx, 0), 0, 0))
		rc = ERR_CONFLICT;
	if ((rc == ERR_CONFLICT || rc == ERR_STALE_RIGHTS) && pg_tx_repeated(tx) &&
	    await_was_appended(db, u, count, state, state_len))
		rc = 0;
	if (rc == 0) {
		appended(u, chunk, count, state, state_len);
		upload_cache_put(db, a, &cached, u);
	}
	arena_free(a);
	return rc;
}

#define SEAL_CALL                                                                       \
	"upload_seal($1::uuid, $2, $3, $4 * interval '1 millisecond', $5, $6, $7, $8, " \
	"$9, $10, $11, $12, $13)"

int await_upload_seal(struct metadb *db, struct upload *u, const struct upload_chunk *chunk,
		      size_t count, const void *state, size_t state_len,
		      const struct digest *digest, bool create_object,
		      const struct auth_snapshot *snapshot, struct upload_seal *out)
{
	struct cached_upload cached = upload_cache_stamp(db, snapshot);
	struct arena *a;
	struct pg_tx *tx;
	struct pg_stmt *s;
	int rc;

	assert(state_len <= UPLOAD_STATE_MAX);
	if (u->chunks + count > UPLOAD_CHUNKS_MAX)
		return ERR_LIMIT;
	a = arena_new();
	tx = step_tx_new(db, a);
	s = pg_tx_add(tx, snapshot == NULL
				  ? "SELECT " SEAL_CALL
				  : "SELECT CASE WHEN " AUTH_UNCHANGED("$14", "$15", "$16",
								       "$17") " THEN " SEAL_CALL
									      " END");
	pg_bind_text(s, u->id);
	pg_bind_int8(s, u->version);
	pg_bind_bytes(s, state, state_len);
	pg_bind_int8(s, db->upload_life_ms);
	bind_chunks(s, chunk, count);
	pg_bind_digest(s, digest);
	pg_bind_bool(s, create_object);
	if (snapshot != NULL)
		auth_snapshot_bind(s, snapshot);
	rc = await_pg_tx(tx);
	if (rc == 0)
		rc = check_unchanged(tx, snapshot);
	if (rc == 0) {
		struct pg_record record;
		struct pg_rows r = pg_record_open(pg_tx_rows(tx, 0), 0, 0, &record);
		int64_t status = pg_int(&r, 0, 0);

		*out = (struct upload_seal){.in_bucket = status == 1};
		snprintf(out->key, sizeof(out->key), "%s", pg_text(&r, 0, 1));
		rc = r.error < 0 ? r.error : status == 2 ? ERR_CONFLICT : 0;
	}
	if (rc == 0 && count > 0) {
		appended(u, chunk, count, state, state_len);
		upload_cache_put(db, a, &cached, u);
	}
	arena_free(a);
	return rc;
}

/* The session was committed before, maybe long ago: is the blob still there? Protect it again.
 */
static int await_commit_repeated(struct metadb *db, const struct upload *u,
				 const struct digest *digest, struct upload_commit *out)
{
	struct blob_info blob;
	int rc = await_blob_protect(db, u->package_id, digest, &blob);

	out->gen = blob.gen;
	return rc;
}

/* Runs upload_commit() or upload_commit_stored(), and frees the arena. */
static int await_commit_result(struct metadb *db, struct arena *a, struct pg_tx *tx,
			       const struct upload *u, const struct digest *digest,
			       const struct auth_snapshot *snapshot, struct upload_commit *out)
{
	static const int answer[] = {0, 0, ERR_CONFLICT, ERR_NOT_FOUND};
	int rc = await_pg_tx(tx);

	if (rc == 0)
		rc = check_unchanged(tx, snapshot);
	if (rc == 0) {
		struct pg_record room;
		struct pg_rows r = pg_record_open(pg_tx_rows(tx, 0), 0, 0, &room);
		int64_t status = pg_int(&r, 0, 0);

		out->gen = pg_int(&r, 0, 1);
		out->existed = pg_bool(&r, 0, 2);
		out->repeated = status == 1;
		rc = r.error;
		if (rc == 0)
			rc = status < 0 || status > 3 ? ERR_PROTOCOL : answer[status];
	}
	arena_free(a);
	return rc == 0 && out->repeated ? await_commit_repeated(db, u, digest, out) : rc;
}

#define COMMIT_CALL                                                                \
	"upload_commit($1::uuid, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12 * " \
	"interval '1 millisecond')"

int await_upload_commit(struct metadb *db, const struct actor *who, const struct upload *u,
			const struct upload_chunk *chunk, size_t count,
			const struct digest *digest, const struct auth_snapshot *snapshot,
			struct upload_commit *out)
{
	struct arena *a;
	struct pg_tx *tx;
	struct pg_stmt *s;

	(void)who; /* the push of the manifest is audited, not its blobs */
	memset(out, 0, sizeof(*out));
	if (u->chunks + count > UPLOAD_CHUNKS_MAX)
		return ERR_LIMIT;
	a = arena_new();
	tx = step_tx_new(db, a);
	s = pg_tx_add(tx, snapshot == NULL ? "SELECT " COMMIT_CALL
					   : "SELECT CASE WHEN " AUTH_UNCHANGED(
						     "$13", "$14", "$15",
						     "$16") " THEN " COMMIT_CALL " END");
	pg_bind_text(s, u->id);
	pg_bind_int8(s, u->version);
	pg_bind_int8(s, u->package_id);
	bind_chunks(s, chunk, count);
	pg_bind_digest(s, digest);
	pg_bind_int8(s, db->protection_ms);
	if (snapshot != NULL)
		auth_snapshot_bind(s, snapshot);
	return await_commit_result(db, a, tx, u, digest, snapshot, out);
}

int await_upload_commit_stored(struct metadb *db, const struct upload *u,
			       const struct upload_seal *seal, const struct digest *digest,
			       struct upload_commit *out)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = step_tx_new(db, a);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT upload_commit_stored($1::uuid, $2, $3, $4, "
			      "nullif($5, ''), $6, $7, $8 * interval '1 millisecond'), "
			      "object_written($4, $9)");

	memset(out, 0, sizeof(*out));
	pg_bind_text(s, u->id);
	pg_bind_int8(s, u->version);
	pg_bind_int8(s, u->package_id);
	pg_bind_int8(s, u->gen);
	pg_bind_text(s, seal->key);
	pg_bind_digest(s, digest);
	pg_bind_int8(s, db->protection_ms);
	pg_bind_text(s, seal->etag);
	return await_commit_result(db, a, tx, u, digest, NULL, out);
}

int await_upload_leaves(struct metadb *db, const char *id, const uint16_t *part, size_t count)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT upload_leaves($1::uuid, $2)");

	pg_bind_text(s, id);
	pg_bind_int2s(s, part, count);
	return await_done(tx, a);
}

int await_upload_cancel(struct metadb *db, const char *id, int64_t package_id,
			int64_t account_id)
{
	struct arena *a;
	struct pg_tx *tx;
	struct pg_stmt *s;

	if (!uuid_valid(id))
		return ERR_NOT_FOUND;
	a = arena_new();
	tx = pg_tx_new(db, a, PG_WRITE);
	s = pg_tx_add(tx, "SELECT upload_cancel($1::uuid, $2, $3)");
	pg_bind_text(s, id);
	pg_bind_int8(s, package_id);
	pg_bind_int8(s, account_id);
	return await_yes(tx, a, ERR_NOT_FOUND);
}

int await_upload_switch_algorithm(struct metadb *db, struct upload *u,
				  enum digest_algorithm algorithm, const void *state,
				  size_t state_len)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int rc;

	assert(state_len <= UPLOAD_STATE_MAX);
	s = pg_tx_add(tx,
		      "UPDATE upload SET version = version + 1, algorithm = $3, state = $4, "
		      "expires_at = now() + $5 * interval '1 millisecond' "
		      "WHERE id = $1::uuid AND version = $2 RETURNING version");
	pg_bind_text(s, u->id);
	pg_bind_int8(s, u->version);
	pg_bind_int2(s, algorithm);
	pg_bind_bytes(s, state, state_len);
	pg_bind_int8(s, db->upload_life_ms);
	rc = await_pg_tx(tx);
	if (rc == 0 && pg_rows_count(pg_tx_rows(tx, 0)) == 0)
		rc = ERR_CONFLICT;
	if (rc == 0) {
		u->version++;
		u->algorithm = algorithm;
		memcpy(u->state, state, state_len);
		u->state_len = state_len;
	}
	arena_free(a);
	return rc;
}
