/* Loads remotes and records their status. */
#include "metadb/remotes/remotes.h"

#include <fnmatch.h>
#include <string.h>

#include "metadb/core/query.h"

static const char *text_or_null(struct pg_rows *r, int row, int column)
{
	return pg_null(r, row, column) ? NULL : pg_text(r, row, column);
}

static struct remote_globs split_globs(struct arena *a, const char *text)
{
	const char **glob = arena_alloc(a, (strlen(text) / 2 + 1) * sizeof(*glob));
	size_t count = 0;
	char *save = NULL;

	for (const char *g = strtok_r(arena_strdup(a, text), " ", &save); g != NULL;
	     g = strtok_r(NULL, " ", &save))
		glob[count++] = g;
	return (struct remote_globs){glob, count};
}

struct remote_row {
	struct arena *arena;
	struct remote *remote;
	int64_t started_us;
};

static void read_remote(void *out, struct pg_rows *r, int row)
{
	struct remote_row *to = out;

	*to->remote = (struct remote){
		.id = pg_int(r, row, 0),
		.version = pg_int(r, row, 1),
		.account_id = pg_int(r, row, 2),
		.account_login = pg_text(r, row, 3),
		.creator_id = pg_int(r, row, 4),
		.mode = (enum remote_mode)pg_int(r, row, 5),
		.enabled = pg_bool(r, row, 6),
		.active = pg_bool(r, row, 7),
		.url = pg_text(r, row, 8),
		.username = pg_text(r, row, 9),
		.password = pg_text(r, row, 10),
		.auth = (enum remote_auth)pg_int(r, row, 11),
		.token_url = text_or_null(r, row, 12),
		.allow_private_network = pg_bool(r, row, 13),
		.packages = split_globs(to->arena, pg_text(r, row, 14)),
		.prune = pg_bool(r, row, 15),
		.max_age = (int)pg_int(r, row, 16),
		.keep_days = (int)pg_int(r, row, 17),
		.max_size = pg_int(r, row, 18),
		.default_path = text_or_null(r, row, 19),
		.team_id = pg_int(r, row, 20),
		.share_private = pg_bool(r, row, 21),
		.tags = split_globs(to->arena, pg_text(r, row, 22)),
		.interval = (int)pg_int(r, row, 23),
		.replace = pg_bool(r, row, 24),
		.loaded_us = to->started_us,
		.status.state = (enum remote_state)pg_int(r, row, 25),
		.status.message = text_or_null(r, row, 26),
		.status.rests_until = pg_int(r, row, 27),
		.status.rate_limit_remaining = (int)pg_int(r, row, 28),
		.status.succeeded_at = pg_int(r, row, 29),
		.ca_certificate = text_or_null(r, row, 30),
		.importing = pg_bool(r, row, 31),
		.has_policy = pg_bool(r, row, 32),
		.api_prefix = pg_text(r, row, 33),
	};
}

int await_remote_load(struct metadb *db, struct arena *a, int64_t id, struct remote *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT r.id, r.version, r.account_id, a.login, r.creator_id, r.mode, "
			"remote_enabled(r), r.active, r.url, r.username, r.password, r.auth, "
			"r.token_url, r.allow_private_network "
			"AND creator_standing(r.creator_id) = 2, "
			"array_to_string(r.packages, ' '), r.prune, r.max_age, r.keep_days, "
			"r.max_size, r.default_path, r.team_id, r.share_private, "
			"array_to_string(r.tags, ' '), r.interval_seconds, r.replace, r.state, "
			"r.message, extract(epoch FROM r.rests_until)::bigint, "
			"coalesce(r.rate_limit_remaining, -1), "
			"extract(epoch FROM r.succeeded_at)::bigint, r.ca_certificate, "
			"remote_importing(r), EXISTS (SELECT FROM policy y "
			"WHERE r.account_id = coalesce(y.account_id, "
			"(SELECT p.namespace_id FROM package p WHERE p.id = y.package_id))), "
			"coalesce(r.api_prefix, '') "
			"FROM remote r JOIN account a ON a.id = r.account_id WHERE r.id = $1",
			id),
		read_remote, &(struct remote_row){a, out, clock_now_us()});
}

int await_remote_report(struct metadb *db, int64_t id, int64_t version,
			const struct remote_status *status)
{
	return await_db_exec(db, DB_WRITE("SELECT remote_report($1, $2, $3, $4, $5, $6)", id,
					  version, db_int2((int)status->state), status->message,
					  status->rests_until, status->rate_limit_remaining));
}

bool remote_globs_match(const struct remote_globs *globs, const char *name)
{
	/* Stored globs contain no brackets or backslashes. */
	for (size_t i = 0; i < globs->count; i++)
		if (fnmatch(globs->glob[i], name, 0) == 0)
			return true;
	return false;
}

const char *remote_state_name(enum remote_state state)
{
	static const char *const names[] = {"ok", "unreachable", "unauthorized", "limited",
					    "refused"};

	return names[state];
}
