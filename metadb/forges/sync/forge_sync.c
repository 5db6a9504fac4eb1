/*
 * Syncs one organization with its forge. Each read is first compared in a dry run, which
 * determines the removals.
 */
#include "metadb/forges/sync/forge_sync.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/accounts/forges.h"
#include "metadb/core/query.h"
#include "metadb/credentials/issuers.h"
#include "metadb/secrets/secrets.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"

constexpr int READINGS_MAX = 5;
constexpr int REMOVALS_UNCONFIRMED = 2; /* this many removals never need confirmation */
constexpr int LOST_MAX = 20;
constexpr int WARNINGS_MAX = 50;

/* One read of the forge and its result. */
struct reading {
	const struct forge_sync *w;
	struct arena *arena;
	int64_t organization;
	bool foreign;	     /* see struct sync */
	const char *read_at; /* for an App: see await_sync_offboard() */
	json_t *document;
	json_t *old_names, *github_users; /* see struct sync */
	size_t blocked;			  /* suspended users, in all reads so far */
};

struct compare_mode {
	bool dry_run, keeps, silent;
};

static void ignore_report(void *, enum sync_kind, const char *)
{
}

static int await_save_pending_users(struct sync *s, int64_t organization)
{
	size_t count = json_array_size(s->waits);
	const char **names = arena_alloc(s->arena, (count + 1) * sizeof(*names));

	for (size_t i = 0; i < count; i++)
		names[i] = json_string_value(json_array_get(s->waits, i));
	return await_forge_pending_users_set(s->db, organization, names, count);
}

static int await_save_names(struct sync *s, const struct reading *r)
{
	char *text;
	int rc;

	/* A user may be unlisted only for a while, such as in a blocked repository. */
	json_object_update_missing(s->user_names, r->old_names);
	if (json_equal(s->user_names, r->old_names))
		return 0;
	text = json_dumps(s->user_names, JSON_COMPACT);
	rc = await_forge_names_set(s->db, r->organization, text);
	free(text);
	return rc;
}

/* Joins the first `most` keys of an object. */
static const char *join_first_keys(struct arena *a, const json_t *lines, size_t most,
				   const char *separator)
{
	const char *line, *out = "";
	json_t *value;
	size_t n = 0;

	json_object_foreach((json_t *)lines, line, value) {
		if (n++ == most)
			return arena_printf(a, "%s%sand %zu more", out, separator,
					    json_object_size(lines) - most);
		out = arena_printf(a, "%s%s%s", out, n == 1 ? "" : separator, line);
	}
	return out;
}

/* Stores a connected organization's current name, and reports what still uses the former. */
static int await_follow_rename(struct sync *s, const struct reading *r)
{
	const json_t *organization =
		json_array_get(json_object_get(r->document, "organizations"), 0);
	const char *warning = "";
	int rc = 0;

	if (!s->options->dry_run)
		rc = await_github_name_set(s->db, s->who, r->organization,
					   row_text(organization, "forge_name"));
	if (rc == 0)
		rc = await_github_rename_warning(s->db, s->arena, r->organization, &warning);
	if (rc == 0 && *warning != '\0')
		sync_report(s, SYNC_WARNING, "organization %s", warning);
	return rc;
}

/*
 * Compares the document with the database, and applies it unless this is a dry run. On failure,
 * out->why has the reason.
 */
static int await_compare(struct reading *r, const struct compare_mode *compare_mode,
			 json_t *lost, struct forge_sync_result *out)
{
	struct sync_options options = {.dry_run = compare_mode->dry_run, .prune = r->w->prune};
	struct actor who = {.remote = r->w->forge->place, .follows = true};
	struct sync s = {.db = r->w->db,
			 .options = &options,
			 .arena = r->arena,
			 .forge = r->w->forge,
			 .who = &who,
			 .keeps = compare_mode->keeps,
			 .foreign = r->foreign,
			 .lost = lost,
			 .waits = json_array(),
			 .warnings = json_object(),
			 .old_names = r->old_names,
			 .user_names = json_object(),
			 .github_users = r->github_users,
			 .external_names = json_object(),
			 .email = json_object(),
			 .tell = compare_mode->silent ? ignore_report : r->w->report,
			 .tell_arg = r->w->arg};
	int rc;

	wanted_read_api(r->arena, r->document, &s.wanted);
	rc = await_sync_resolve_names(&s);
	if (rc == 0 && !compare_mode->dry_run)
		rc = await_save_names(&s, r);
	if (rc == 0 && s.forge->app_id != 0)
		rc = await_follow_rename(&s, r);
	if (rc == 0 && s.forge->app_id != 0)
		rc = await_sync_offboard(&s, r->organization, r->read_at);
	if (rc == 0)
		rc = await_sync_organization(&s, &s.wanted.organization[0]);
	if (rc == 0 && !compare_mode->dry_run)
		rc = await_save_pending_users(&s, r->organization);
	if (rc == 0 && !compare_mode->dry_run)
		rc = await_forge_end(s.db, r->organization);
	*out = (struct forge_sync_result){
		.added = s.added,
		.changed = s.changed,
		.removed = s.removed,
		.members = s.members,
		.grants = s.grants,
		.warnings = join_first_keys(r->arena, s.warnings, WARNINGS_MAX, "\n"),
		.why = rc < 0 ? err_text(rc) : NULL};
	json_decref(s.warnings);
	json_decref(s.user_names);
	json_decref(s.waits);
	json_decref(s.external_names);
	json_decref(s.email);
	return rc;
}

/* Refuses an organization that has taken the name of the one that was synced before. */
static int await_check_id(struct reading *r, int64_t id, struct forge_sync_result *out)
{
	const struct forge *forge = r->w->forge;
	int rc = forge->id != 0 ? forge->id == id : 1;

	if (rc == 0 && forge->app_id != 0) {
		out->why = "the organization was renamed while it was being read";
		return ERR_CONFLICT;
	}
	if (rc > 0 && !(r->foreign && r->w->dry_run))
		rc = await_forge_bind(r->w->db, r->organization, id, forge->id != 0,
				      r->w->dry_run);
	if (rc > 0)
		return 0;
	out->why = rc < 0 ? err_text(rc)
			  : arena_printf(
				    r->arena,
				    "%s now has the ID %lld, so another organization has taken "
				    "its name; in the file keeper.forges, set \"name\" to the "
				    "original's new name, or accept the replacement with "
				    "\"id\": %lld",
				    forge->place, (long long)id, (long long)id);
	return rc < 0 ? rc : ERR_CONFLICT;
}

/* A suspension is GitHub's own statement, so it needs no second read and no confirmation. */
static int await_block_suspended(struct reading *r, bool complete)
{
	struct sync s = {.db = r->w->db,
			 .options = &(struct sync_options){.dry_run = r->w->dry_run},
			 .arena = r->arena,
			 .github_users = r->github_users,
			 .tell = r->w->report,
			 .tell_arg = r->w->arg};
	int rc = 0;

	if (r->w->forge->app_id != 0 && !(r->w->dry_run && r->blocked > 0))
		rc = await_sync_suspensions(&s, r->organization, complete);
	r->blocked += s.removed;
	return rc;
}

static int await_read(struct reading *r, struct forge_sync_result *out)
{
	json_t *organizations = json_array();
	int rc, stored;

	fetch_begin(r->w->fetch);
	r->github_users = arena_own_json(r->arena, json_object());
	rc = await_forge_read(r->w->fetch, r->arena, r->w->forge, organizations,
			      r->github_users);
	r->document = json_pack("{s:i, s:o}", "format", 1, "organizations", organizations);
	arena_own_json(r->arena, r->document);
	stored = await_block_suspended(r, rc == 0);
	if (stored < 0) {
		out->why = err_text(stored);
		return stored;
	}
	if (rc == 0)
		return await_check_id(r, row_int(json_array_get(organizations, 0), "forge_id"),
				      out);
	out->why = fetch_error(r->w->fetch);
	return rc;
}

/*
 * Reads the forge until a read causes no removals, or two consecutive reads cause the same
 * ones. r->arena is the arena of the last read, even after an error.
 */
static int await_stable_read(struct reading *r, json_t **lost, struct forge_sync_result *out)
{
	const struct compare_mode compare_mode = {.dry_run = true, .silent = true};

	*lost = json_object();
	for (int i = 1; i <= READINGS_MAX; i++) {
		json_t *removals_seen = json_object();
		bool settled;
		int rc;

		if (r->arena != NULL)
			arena_free(r->arena);
		r->arena = arena_new();
		rc = await_read(r, out);
		if (rc == 0)
			rc = await_compare(r, &compare_mode, removals_seen, out);
		settled = json_object_size(removals_seen) == 0 ||
			  (i > 1 && json_equal(removals_seen, *lost));
		json_decref(*lost);
		*lost = removals_seen;
		if (rc < 0 || settled)
			return rc;
	}
	out->why = "the forge's lists kept changing while they were being read";
	return ERR_UNAVAILABLE;
}

static bool exceeds_removal_limit(const struct sync_tally *t)
{
	return t->gone > REMOVALS_UNCONFIRMED && t->gone * 10 > t->had;
}

bool sync_needs_confirmation(const struct sync_tally *members, const struct sync_tally *grants,
			     long confirmed)
{
	if (confirmed >= 0)
		return members->gone + grants->gone > (size_t)confirmed;
	return exceeds_removal_limit(members) || exceeds_removal_limit(grants);
}

static bool needs_confirmation(const struct forge_sync *w, const struct forge_sync_result *plan)
{
	return sync_needs_confirmation(&plan->members, &plan->grants, w->removals);
}

static int await_read_and_apply(struct arena *a, struct reading *r,
				struct forge_sync_result *out)
{
	struct compare_mode compare_mode = {.dry_run = r->w->dry_run};
	struct forge_sync_result plan = {};
	json_t *lost;
	int rc = await_stable_read(r, &lost, &plan);

	if (rc == 0) {
		compare_mode.keeps = needs_confirmation(r->w, &plan) && !compare_mode.dry_run;
		rc = await_compare(r, &compare_mode, NULL, out);
	} else {
		*out = plan;
	}
	out->removed += r->blocked;
	out->members = plan.members;
	out->grants = plan.grants;
	out->held = rc == 0 && needs_confirmation(r->w, &plan);
	out->lost = join_first_keys(a, lost, LOST_MAX, "; ");
	out->warnings = arena_strdup(a, rc < 0 ? "" : out->warnings);
	out->why = out->why == NULL ? NULL : arena_strdup(a, out->why);
	json_decref(lost);
	return rc;
}

/*
 * Checks that the organization and the issuer exist. Without the issuer, no user would be
 * matched and all would lose their permissions.
 */
static int await_check_target(struct arena *a, const struct forge_sync *w,
			      int64_t *organization, const char **why)
{
	const char *url = w->forge->issuer;
	struct account org = {};
	struct issuer issuer;
	int rc = await_account_by_login(w->db, a, w->forge->organization, &org);

	if (rc == ERR_NOT_FOUND || (rc == 0 && org.kind != ACCOUNT_ORGANIZATION)) {
		*why = "no such organization in this registry";
		return ERR_NOT_FOUND;
	}
	if (rc == 0 && *url != '\0')
		rc = await_issuer_find(w->db, a, 0, url, &issuer);
	if (rc < 0)
		*why = rc == ERR_NOT_FOUND
			       ? arena_printf(
					 a, "the issuer %s is not configured in this registry",
					 url)
			       : err_text(rc);
	*organization = org.id;
	return rc;
}

int await_forge_sync(struct arena *a, const struct forge_sync *w, struct forge_sync_result *out)
{
	struct reading r = {.w = w};
	const char *names = "{}";
	int rc;

	*out = (struct forge_sync_result){};
	rc = await_check_target(a, w, &r.organization, &out->why);
	if (rc < 0)
		return rc;
	rc = await_forge_begin(w->db, r.organization,
			       arena_printf(a, "%s %s", w->forge->url, w->forge->name),
			       w->dry_run);
	r.foreign = rc == 0;
	if (rc > 0)
		rc = await_forge_names(w->db, a, r.organization, &names);
	if (rc == 0 && w->forge->app_id != 0)
		rc = await_github_read_begin(w->db, a, &r.read_at);
	if (rc < 0) {
		out->why = err_text(rc);
		return rc;
	}
	r.old_names = json_loads(names, 0, NULL);
	rc = await_read_and_apply(a, &r, out);
	json_decref(r.old_names);
	arena_free(r.arena);
	return rc;
}

int forge_sync_secret(struct arena *a, const struct forge *forge, const char **out,
		      const char **why)
{
	int rc;

	if (forge->app_id != 0) {
		*out = forge->app_key;
		rc = secret_decrypt(a, SECRET_GITHUB_APP_KEY, out);
		if (rc < 0)
			*why = "cannot decrypt the GitHub App's private key; check "
			       "cluster.secrets_key_file";
		return rc;
	}
	rc = forge_token_read(a, forge->token_file, out, why);
	if (rc < 0)
		*why = arena_printf(a, "%s: %s", forge->token_file, *why);
	return rc;
}

struct fetch *forge_sync_open(struct outgoing *o, const struct forge *forge, const char *secret)
{
	struct fetch *f;

	if (forge->app_id == 0)
		return fetch_open(o, forge->url, secret, settings()->keeper_forge_networks);
	/* A site administrator has chosen the URL, so it may be on any network, like an
	 * issuer's. */
	f = fetch_open(o, forge->url, NULL, OUTGOING_ANY_NETWORK);
	fetch_use_app(f, secret, forge->app_id, forge->id);
	return f;
}
