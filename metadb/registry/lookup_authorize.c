/*
 * Authorization: what may this caller do with this package?
 *
 * permissions_of() of identity/rights.sql has the rules. It returns the caller, the
 * namespace, the package, the role and the upload session as one record.
 */
#include <stdlib.h>
#include <string.h>

#include "metadb/registry/lookup.h"
#include "metadb/registry/lookup_caller.h"
#include "metadb/registry/registry_private.h"
#include "proto/base/uuid.h"

struct authorize_lookup {
	struct lookup lookup;
	const struct credential *credential;
	const char *namespace;
	const char *name;
	const char *upload;
	struct authorization *out;
	int64_t creator_id; /* of the token */
	int64_t owner_id;   /* of the token's repository */
};

static int read(struct authorize_lookup *l, struct pg_rows *r, int row)
{
	const int upload =
		CALLER_COLUMN_COUNT + 6; /* the first column about the upload session */
	struct authorization *out = l->out;
	struct permissions *st = &out->permissions;
	int column = CALLER_COLUMN_COUNT;

	if (l->credential->form != CREDENTIAL_NONE)
		caller_from_row(l->lookup.db, r, row, &out->caller);
	st->signed_in = out->caller.state == CALLER_ACTIVE;
	st->scopes = out->caller.scopes;
	out->namespace_kind = (enum account_kind)pg_int(r, row, upload + 6);
	st->restriction = (enum token_restriction)pg_int(r, row, upload + 7);
	if (!pg_null(r, row, upload + 8))
		snprintf(out->moved_to, sizeof(out->moved_to), "%s",
			 pg_text(r, row, upload + 8));
	out->namespace_id = pg_int(r, row, column);
	out->package_id = pg_int(r, row, column + 1);
	st->package_exists = out->package_id != 0;
	st->published = pg_bool(r, row, column + 2);
	st->visibility = (enum visibility)pg_int(r, row, column + 3);
	st->role = (enum role)pg_int(r, row, column + 4);
	st->may_create = pg_bool(r, row, column + 5);
	out->cache.remote_id = pg_int(r, row, upload + 9);
	if (out->cache.remote_id != 0) {
		out->cache.version = pg_int(r, row, upload + 10);
		st->role = (enum role)pg_int(r, row, upload + 11);
		out->cache.default_visibility = (enum visibility)pg_int(r, row, upload + 12);
	}
	if (pg_null(r, row, upload))
		return r->error;
	snprintf(out->upload.id, sizeof(out->upload.id), "%s", l->upload);
	out->upload.package_id = out->package_id;
	out->upload.account_id = out->caller.account_id;
	return upload_from_row(r, row, upload, &out->upload);
}

/*
 * A standby's snapshot does not list the running transactions, and a busy primary's may not
 * fit. All transactions from its xmin on then count as later ones, which is safe.
 */
static void take_snapshot(struct read_snapshot *out, const char *text, bool complete)
{
	unsigned long long xmin = strtoull(text, NULL, 10);

	if (complete && strlen(text) < sizeof(out->text))
		snprintf(out->text, sizeof(out->text), "%s", text);
	else
		snprintf(out->text, sizeof(out->text), "%llu:%llu:", xmin, xmin);
}

/* Lists the subjects of rights_change that the result depends on. False if they do not fit. */
static bool list_subjects(const struct authorize_lookup *l)
{
	struct authorization *a = l->out;
	const int64_t subjects[][2] = {
		{a->caller.token_id, SUBJECT_TOKEN},
		{a->package_id, SUBJECT_PACKAGE},
		{a->namespace_id, SUBJECT_ACCOUNT},
		{a->caller.account_id, SUBJECT_ACCOUNT},
		{l->creator_id == a->caller.account_id ? 0 : l->creator_id, SUBJECT_ACCOUNT},
		{l->owner_id == a->namespace_id ? 0 : l->owner_id, SUBJECT_ACCOUNT},
	};
	char list[256] = "";
	size_t len = 0, size = sizeof(a->read.subjects);

	for (size_t i = 0; i < countof(subjects); i++)
		if (subjects[i][0] != 0)
			len += (size_t)snprintf(list + len, sizeof(list) - len, ",%lld%d",
						(long long)subjects[i][0], (int)subjects[i][1]);
	return (size_t)snprintf(a->read.subjects, size, "{0%s}", list) < size;
}

static int take(struct lookup *base, struct pg_rows *r, int row, int column)
{
	struct authorize_lookup *l = (struct authorize_lookup *)base;
	struct authorization *out = l->out;
	struct pg_record room;
	struct pg_rows record = pg_record_open(r, row, column, &room);
	struct slice hash = pg_bytes(r, row, column + 8);
	int rc;

	memset(out, 0, sizeof(*out));
	rc = read(l, &record, 0);
	base->package_id = pg_int(r, row, column + 1);
	out->caller.mode = mode_from_row(base->db, r, row, column + 2);
	out->read.epoch = pg_int(r, row, column + 3);
	take_snapshot(&out->read, pg_text(r, row, column + 4), out->read.epoch != 0);
	out->read.taken_at = pg_int(r, row, column + 5);
	l->creator_id = pg_int(r, row, column + 6);
	l->owner_id = pg_int(r, row, column + 7);
	if (hash.len == sizeof(out->token_hash))
		memcpy(out->token_hash, hash.data, hash.len);
	return record.error != 0 ? record.error : rc;
}

static void bind(struct pg_stmt *s, const struct lookup *base)
{
	const struct authorize_lookup *l = (const struct authorize_lookup *)base;

	if (l->credential->form == CREDENTIAL_HASH)
		pg_bind_bytes(s, l->credential->hash, sizeof(l->credential->hash));
	else
		pg_bind_null(s, PG_BYTEA);
	if (l->credential->form == CREDENTIAL_ID) {
		pg_bind_int8(s, l->credential->token_id);
		pg_bind_int8(s, l->credential->account_id);
	} else {
		pg_bind_null(s, PG_INT8);
		pg_bind_null(s, PG_INT8);
	}
	pg_bind_text(s, l->namespace);
	pg_bind_text(s, l->name);
	pg_bind_text(s, l->upload);
}

/*
 * permissions_of() is STABLE, so it sees exactly what the snapshot sees. No content is looked
 * up for a caller without access, who could otherwise measure whether it exists.
 */
static_assert(ROLE_NONE == 0 && VISIBILITY_PRIVATE == 0 && VISIBILITY_INTERNAL == 1, "in SQL");
const struct lookup_part authorize_part = {
	.params = "hash, token_id, account_id, namespace, name, upload,",
	.columns = ", p, in_package, " MODE_COLUMN
		   ", server_epoch(), pg_current_snapshot()::text, "
		   "date_part('epoch', now())::bigint, "
		   "k.creator_id, repository_owner_id((p).repository_id), k.hash",
	.column_count = 9,
	.from = "CROSS JOIN LATERAL (SELECT permissions_of(q.hash, q.token_id, q.account_id, "
		"q.namespace, q.name, q.upload::uuid) OFFSET 0) a(p) "
		"CROSS JOIN LATERAL (SELECT CASE WHEN (p).role > 0 "
		"OR (p).visibility > num_nulls((p).account_id) "
		"THEN (p).package_id END) r(in_package) "
		"LEFT JOIN LATERAL (SELECT t.creator_id, t.hash FROM token t "
		"WHERE t.id = (p).token_id OFFSET 0) k ON true",
	.bind = bind,
	.take = take,
};

/*
 * Roles may have been revoked since the standby's data was current, so none counts. Private and
 * missing packages get the same result.
 */
static int restrict_to_public(struct authorization *a)
{
	struct permissions *p = &a->permissions;

	p->role = ROLE_NONE;
	p->may_create = a->caller.site_admin = a->caller.auditor = false;
	if (p->visibility == VISIBILITY_PUBLIC)
		return 0;
	p->visibility = VISIBILITY_PRIVATE;
	return a->cache.remote_id != 0 && a->cache.default_visibility == VISIBILITY_PUBLIC
		       ? 0
		       : ERR_STANDBY_LAG;
}

int await_authorize_content(struct metadb *db, const struct credential *c,
			    const char *namespace, const char *name, const char *upload,
			    struct content_lookup *content, struct authorization *out)
{
	struct authorize_lookup l = {
		.lookup = {.db = db, .source = PACKAGE_AUTHORIZED, .content = content},
		.credential = c,
		.namespace = namespace,
		.name = name,
		.upload = upload != NULL && uuid_valid(upload) ? upload : NULL,
		.out = out,
	};
	int rc;

	memset(out, 0, sizeof(*out));
	/* A client that asks for the status may then resume with an old Location. */
	if (l.upload != NULL)
		cache_drop(db->upload_cache, l.upload, UPLOAD_ID_LEN);
	rc = await_lookup_parts(&l.lookup);
	if (rc < 0)
		return rc;
	db->server_epoch = lookup_epoch(&l.lookup, out->read.epoch);
	out->read.epoch = list_subjects(&l) ? db->server_epoch : 0;
	caller_limit(db, &l.lookup.item, &out->caller);
	return out->caller.stale ? restrict_to_public(out) : 0;
}

int await_authorize(struct metadb *db, const struct credential *c, const char *namespace,
		    const char *name, const char *upload, struct authorization *out)
{
	return await_authorize_content(db, c, namespace, name, upload, NULL, out);
}
