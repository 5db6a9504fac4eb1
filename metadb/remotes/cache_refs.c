/* Calls the functions of remotes/cache_manifests.sql, cache_fallback.sql and
 * cache_delay.sql. */
#include "metadb/remotes/cache_refs.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "proto/json/strict_json.h"

static void read_claim(void *arg, struct pg_rows *r, int row)
{
	struct cache_claim *out = arg;

	*out = (struct cache_claim){
		.verdict = (int)pg_int(r, row, 0),
		.valid_ms = pg_int(r, row, 1),
		.package_id = pg_int(r, row, 2),
		.lookups = pg_int(r, row, 3),
		.ref = {.outcome = (enum cache_outcome)pg_int(r, row, 4),
			.digest = pg_null(r, row, 5) ? NULL : pg_text(r, row, 5),
			.body = pg_bytes(r, row, 6),
			.message = pg_text(r, row, 7),
			.state = (enum remote_state)pg_int(r, row, 8),
			.retry_after = (int)pg_int(r, row, 9),
			.absent = pg_bool(r, row, 10),
			.has_previous = !pg_null(r, row, 11)},
	};
}

#define CLAIM_SQL(lease)                                                       \
	"SELECT verdict, valid_ms, package_id, (ref).lookups, (ref).outcome, " \
	"(ref).digest, CASE WHEN verdict <> 2 OR $6 < 0 THEN (ref).body END, " \
	"(ref).message, (ref).state, (ref).retry_after, "                      \
	"(ref).absent IS TRUE, (ref).previous_id "                             \
	"FROM cache_lookup_claim($1, $2, $3, $4, $5, nullif($6, -1), " lease ")"

int await_cache_ref_claim(struct metadb *db, struct arena *a, const struct cache_key *key,
			  const char *stored, int64_t seen, struct cache_claim *out)
{
	return await_db_row(db, a,
			    DB_WRITE(CLAIM_SQL("$7 * interval '1 ms'"), key->remote_id,
				     key->name, key->reference, key->anonymous, stored, seen,
				     CACHE_CLAIM_MS),
			    read_claim, out);
}

int await_cache_ref_read(struct metadb *db, struct arena *a, const struct cache_key *key,
			 const char *stored, struct cache_claim *out)
{
	return await_db_row(db, a,
			    DB_READ(CLAIM_SQL("NULL"), key->remote_id, key->name,
				    key->reference, key->anonymous, stored, INT64_C(-1)),
			    read_claim, out);
}

int await_cache_ref_finish(struct metadb *db, const struct cache_key *key,
			   const struct cache_ref *ref)
{
	struct slice body = ref->outcome == CACHE_FETCHED && ref->body.len > 0
				    ? ref->body
				    : (struct slice){"", 0};

	return await_db_exec(
		db, DB_WRITE("SELECT cache_ref_finish($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)",
			     key->remote_id, key->name, key->reference, key->anonymous,
			     db_int2(ref->outcome), ref->digest, db_int2(ref->state),
			     ref->retry_after, ref->message, body));
}

int await_cache_tag_former_urls(struct metadb *db, const struct cache_key *key, int64_t *count)
{
	return await_db_int64(db,
			      DB_READ("SELECT count(former_url) FROM remote_ref "
				      "WHERE remote_id = $1 AND name = $2 AND reference = $3",
				      key->remote_id, key->name, key->reference),
			      count);
}

static void read_gap(void *arg, struct pg_rows *r, int row)
{
	struct cache_gap *out = arg;

	pg_digest(r, row, 0, &out->previous);
	out->partial = pg_bool(r, row, 2);
	out->is_blob = pg_bool(r, row, 3);
	pg_digest(r, row, 4, &out->missing);
	out->failure = pg_null(r, row, 6) ? NULL : pg_text(r, row, 6);
}

struct cache_gap *await_cache_tag_gaps(struct metadb *db, struct arena *a,
				       const struct cache_key *key, int64_t version_id, int *rc)
{
	return await_db_rows(db, a,
			     DB_READ("SELECT * FROM cache_tag_gaps($1, $2, $3, $4)",
				     key->remote_id, key->name, key->reference, version_id),
			     read_gap, sizeof(struct cache_gap), rc);
}

int await_cache_tag_observe(struct metadb *db, struct arena *a, int64_t package_id,
			    const char *tag, const char *digest, const char *withdrawn,
			    const char **target, const char **message)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_WRITE("SELECT target, message FROM cache_tag_observe($1, $2, $3, $4)",
			 package_id, tag, digest, withdrawn),
		&row);

	if (rc < 0)
		return rc;
	*target = row_text(row, "target");
	*message = strict_json_text(row, "message");
	return 0;
}

static void read_former_tag(void *out, struct pg_rows *r, int row)
{
	*(struct former_tag *)out =
		(struct former_tag){(enum digest_algorithm)pg_int(r, row, 0),
				    pg_text(r, row, 1), pg_bytes(r, row, 2)};
}

int await_cache_tag_recall(struct metadb *db, struct arena *a, int64_t package_id,
			   const char *tag, const char *digest, struct former_tag *out)
{
	return await_db_row(db, a,
			    DB_READ("SELECT algorithm, media_type, bytes "
				    "FROM cache_tag_recall($1, $2, $3)",
				    package_id, tag, digest),
			    read_former_tag, out);
}

int await_cache_fetch_refusal(struct metadb *db, struct arena *a, int64_t owner_id,
			      int64_t package_id, const struct digest *digest,
			      const char **message)
{
	return await_db_text(db, a,
			     DB_READ("SELECT m FROM cache_fetch_refusal($1, $2, $3, $4) m "
				     "WHERE m IS NOT NULL",
				     owner_id, package_id, digest),
			     message);
}

int await_cache_held_gap(struct metadb *db, struct arena *a, int64_t package_id,
			 const struct digest *digest, const char **message)
{
	return await_db_text(
		db, a,
		DB_READ("SELECT m FROM cache_held_gap($1, $2, $3) m WHERE m IS NOT NULL",
			package_id, digest),
		message);
}

static void read_digest(void *out, struct pg_rows *r, int row)
{
	pg_digest(r, row, 0, out);
}

struct digest *await_cache_images_wanted(struct metadb *db, struct arena *a, int64_t package_id,
					 const char *tag, const struct digest *index, int *rc)
{
	return await_db_rows(db, a,
			     DB_READ("SELECT * FROM cache_images_wanted($1, $2, $3, $4)",
				     package_id, tag, index),
			     read_digest, sizeof(struct digest), rc);
}

static void read_cached_tag(void *out, struct pg_rows *r, int row)
{
	*(struct cached_tag *)out = (struct cached_tag){pg_int(r, row, 0), pg_text(r, row, 1),
							(int)pg_int(r, row, 2),
							pg_text(r, row, 3), pg_text(r, row, 4)};
}

int await_cache_tag_upstream(struct metadb *db, struct arena *a, int64_t package_id,
			     const char *tag, struct cached_tag *out)
{
	return await_db_row(db, a,
			    DB_READ("SELECT remote_id, name, visibility, previous, waiting "
				    "FROM cache_tag_upstream($1, $2)",
				    package_id, tag),
			    read_cached_tag, out);
}

int await_cache_tag_waits_for(struct metadb *db, int64_t package_id, const char *tag,
			      const char *digest)
{
	return await_db_bool(
		db, DB_READ("SELECT cache_tag_waits_for($1, $2, $3)", package_id, tag, digest));
}

int await_cache_tag_revert(struct metadb *db, struct arena *a, const struct actor *who,
			   int64_t package_id, const char *tag, const char **digest)
{
	return await_db_text(
		db, a,
		DB_WRITE("SELECT (SELECT digest_text(m.algorithm, m.digest) "
			 "FROM manifest m WHERE m.id = v) FROM cache_tag_revert(" ACTOR_SQL
			 ", $5, $6) v WHERE v IS NOT NULL",
			 who, package_id, tag),
		digest);
}

int await_cache_tag_release(struct metadb *db, const struct actor *who, int64_t package_id,
			    const char *tag, const char *digest)
{
	return await_db_count(db,
			      DB_WRITE("SELECT cache_tag_release(" ACTOR_SQL ", $5, $6, $7)",
				       who, package_id, tag, digest));
}

int await_remote_package_create(struct metadb *db, const struct remote *remote,
				const char *name, bool private, int64_t *package_id)
{
	const struct actor owner = {.account_id = remote->account_id};

	return await_db_int64(db,
			      DB_WRITE("SELECT remote_package(" ACTOR_SQL ", $5, $6, $7)",
				       &owner, remote->id, name, private),
			      package_id);
}
