/* An organization's repositories, and who has which role on each. */
#include <string.h>
#include <strings.h>

#include "metadb/accounts/forges.h"
#include "metadb/accounts/repository_access.h"
#include "metadb/forges/sync/sync.h"
#include "proto/json/json_arena.h"
#include "proto/model/source_url.h"

struct repositories {
	struct sync *s;
	int64_t organization;
	const struct wanted_organization *w;
	const struct organization_rows *rows;
};

/* Reports why a change was refused. Other errors are returned and end the run. */
static int refused(struct repositories *t, const char *what, int rc)
{
	static const char *const why[] = {
		[REPOSITORY_NAME_TAKEN] = "the name is already in use",
		[REPOSITORY_SOURCE_TAKEN] = "another repository has the same source_url",
		[REPOSITORY_USER_INTERNAL] =
			"only organizations can have internal repositories",
		[REPOSITORY_OWNER_FOREIGN] =
			"not permitted to create a repository for this owner, or with this "
			"visibility",
		[REPOSITORY_ACCOUNT_MISSING] = "no such account",
		[REPOSITORY_OWNED] = "the owner already has full access",
		[REPOSITORY_TEAM_FOREIGN] = "the team belongs to another organization",
	};

	if (rc == ERR_NOT_FOUND)
		sync_report(t->s, SYNC_SKIP, "%s: no longer exists", what);
	else if (rc > 0)
		sync_report(t->s, SYNC_SKIP, "%s: %s", what, why[rc]);
	return rc < 0 && rc != ERR_NOT_FOUND ? rc : 0;
}

static const json_t *document(struct repositories *t, const struct repository_fields *f)
{
	return arena_own_json(
		t->s->arena,
		json_pack("{s:s*, s:s*, s:s*, s:s*, s:s*, s:o*}", "name", f->name,
			  "description", f->description, "homepage", f->homepage, "url", f->url,
			  "source", f->source, "visibility",
			  f->visibility == NULL ? NULL : json_integer(*f->visibility)));
}

static int await_make(struct repositories *t, const struct wanted_repository *w, int64_t *id)
{
	const char *what =
		arena_printf(t->s->arena, "repository %s/%s", t->w->login, w->fields.name);
	int rc = 0;

	*id = 0;
	if (!t->s->options->dry_run)
		rc = await_repository_create(t->s->db, t->s->who, t->organization,
					     document(t, &w->fields), id);
	if (rc == 0)
		sync_report(t->s, SYNC_ADD, "%s", what);
	return refused(t, what, rc);
}

/* Adds the name of a text that differs to *what, and sets *wanted to NULL if it does not. */
static void compare(struct repositories *t, const char **wanted, const char *now,
		    const char *name, const char **what)
{
	if (*wanted != NULL && strcmp(*wanted, now) != 0)
		*what = arena_printf(t->s->arena, "%s %s", *what, name);
	else
		*wanted = NULL;
}

static int await_change(struct repositories *t, const struct wanted_repository *w,
			const struct repository_row *now)
{
	struct repository_fields c = w->fields;
	const char *what = "", *name;
	int rc;

	compare(t, &c.name, now->name, "name", &what);
	compare(t, &c.description, now->description, "description", &what);
	compare(t, &c.homepage, now->homepage, "homepage", &what);
	compare(t, &c.url, now->url, "source_url", &what);
	if (c.visibility != NULL && *c.visibility != now->visibility)
		what = arena_printf(t->s->arena, "%s visibility", what);
	else
		c.visibility = NULL;
	name = arena_printf(t->s->arena, "repository %s/%s", t->w->login, now->name);
	if (*what == '\0' || !sync_report(t->s, SYNC_CHANGE, "%s:%s", name, what))
		return 0;
	rc = await_repository_update(t->s->db, t->s->who, now->id, document(t, &c));
	if ((rc == REPOSITORY_NAME_TAKEN || rc == REPOSITORY_SOURCE_TAKEN) &&
	    t->s->forge != NULL) {
		(void)refused(t, name, rc);
		c.name = c.url = NULL; /* the rest still applies, above all the visibility */
		rc = await_repository_update(t->s->db, t->s->who, now->id, document(t, &c));
	}
	return refused(t, name, rc);
}

/* People, or teams, of one repository. */
struct share {
	struct repositories *t;
	const char *repository; /* OWNER/NAME */
	int64_t id;		/* 0: it would be made */
	const char *kind;	/* "collaborator" or "team" */
	const struct wanted_roles *wanted;
	struct role_rows now;
	int (*await_set)(const struct share *, const char *name, int64_t id,
			 enum repository_role role);
};

static int await_set_person(const struct share *h, const char *name, int64_t,
			    enum repository_role role)
{
	return await_collaborator_set(h->t->s->db, h->t->s->who, h->id, name, role);
}

static int await_set_team(const struct share *h, const char *, int64_t id,
			  enum repository_role role)
{
	return await_repository_team_set(h->t->s->db, h->t->s->who, h->id, id, role);
}

static const struct role_row *role_of(const struct share *h, const char *name)
{
	for (size_t i = 0; i < h->now.count; i++)
		if (strcmp(h->now.at[i].name, name) == 0)
			return &h->now.at[i];
	return NULL;
}

/* Wanted slugs as they are here. */
static struct wanted_roles settled(const struct repositories *t,
				   const struct wanted_roles *wanted)
{
	struct wanted_roles out = *wanted;

	if (wanted->at == NULL)
		return out;
	out.at = arena_alloc(t->s->arena, (wanted->count + 1) * sizeof(*out.at));
	for (size_t i = 0; i < out.count; i++) {
		struct wanted_team by_slug = {.slug = wanted->at[i].name,
					      .name = wanted->at[i].name};
		const struct wanted_team *w = &by_slug;
		const struct team_row *row;

		for (size_t k = 0; k < t->w->teams; k++)
			if (strcasecmp(t->w->team[k].slug, wanted->at[i].name) == 0)
				w = &t->w->team[k];
		row = sync_team_row(t->rows, w);
		out.at[i] = wanted->at[i];
		/* The slug of a team that was refused may belong to another team. */
		if (row != NULL)
			out.at[i].name = row->slug;
		else if (w->forge_id > 0 && !t->s->options->dry_run)
			out.at[i].name = "";
	}
	return out;
}

/* The id of a team, by its slug; 0: it would be made. ERR_NOT_FOUND: there is none, which was
 * reported. */
static int team_id(const struct share *h, const char *slug, int64_t *id)
{
	const struct organization_rows *rows = h->t->rows;

	*id = 0;
	for (size_t i = 0; i < rows->teams; i++)
		if (strcmp(rows->team[i].slug, slug) == 0)
			*id = rows->team[i].id;
	for (size_t i = 0; i < h->t->w->teams && *id == 0; i++)
		if (strcasecmp(h->t->w->team[i].slug, slug) == 0 && h->t->s->options->dry_run)
			return 0;
	if (*id != 0)
		return 0;
	sync_report(h->t->s, SYNC_SKIP, "team %s of %s: no such team", slug, h->repository);
	return ERR_NOT_FOUND;
}

static int await_one(const struct share *h, const struct wanted_role *w)
{
	const struct role_row *now = role_of(h, w->name);
	struct sync *s = h->t->s;
	enum sync_kind kind = w->name_conflict || w->role <= REPOSITORY_NONE || *w->name == '\0'
				      ? SYNC_SKIP
				      : sync_change_of(s, now, w->role);
	bool person = h->await_set == await_set_person;
	const char *what;
	int64_t id;
	int rc;

	if (kind == SYNC_SKIP)
		return 0;
	rc = person ? await_sync_person(s, w->name, &id) : team_id(h, w->name, &id);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	what = arena_printf(s->arena, "%s %s %s", h->kind, h->repository, w->name);
	if (!s->options->dry_run)
		rc = h->await_set(h, w->name, id, (enum repository_role)w->role);
	if (rc == 0)
		sync_report(s, kind, "%s: %s", what,
			    repository_role_name((enum repository_role)w->role));
	return refused(h->t, what, rc);
}

static bool wants(const struct wanted_roles *roles, const char *name)
{
	for (size_t i = 0; i < roles->count; i++)
		if (strcmp(roles->at[i].name, name) == 0 &&
		    roles->at[i].role != REPOSITORY_NONE)
			return true;
	return false;
}

static int await_share(const struct share *h)
{
	int rc = 0;

	for (size_t i = 0; i < h->wanted->count && rc == 0; i++)
		rc = await_one(h, &h->wanted->at[i]);
	if (h->wanted->at == NULL)
		return rc;
	for (size_t i = 0; i < h->now.count && rc == 0; i++) {
		const struct role_row *now = &h->now.at[i];

		if (h->await_set == await_set_team &&
		    sync_partial_team(h->t->rows, h->t->w, now->id) != NULL)
			continue;
		if (wants(h->wanted, now->name) ||
		    !sync_should_remove(h->t->s, now->followed) ||
		    !sync_report(h->t->s, SYNC_REMOVE, "%s %s %s", h->kind, h->repository,
				 now->name))
			continue;
		rc = h->await_set(h, now->name, now->id, REPOSITORY_NONE);
		rc = rc == ERR_NOT_FOUND || rc > 0 ? 0 : rc; /* deleted meanwhile */
	}
	return rc;
}

/* The repository's ID at the forge, from an earlier sync or from a CI token. */
static int64_t known_id(const struct repository_row *row)
{
	return row->ci_id > 0 ? row->ci_id : row->forge_id;
}

/* By its id at the forge, or by its name, unless that is another one there by now. */
static const struct repository_row *row_of(const struct repositories *t,
					   const struct wanted_repository *w)
{
	const struct organization_rows *rows = t->rows;
	const struct repository_row *row;

	for (size_t i = 0; i < rows->repositories && w->forge_id > 0; i++)
		if (rows->repository[i].forge_id == w->forge_id)
			return &rows->repository[i];
	row = organization_repository(rows, w->fields.name);
	if (w->forge_id <= 0 ||
	    (row != NULL && (known_id(row) <= 0 || known_id(row) == w->forge_id)))
		return row;
	for (size_t i = 0; i < rows->repositories; i++)
		if (rows->repository[i].ci_id == w->forge_id)
			return &rows->repository[i];
	return NULL;
}

/* From now on it is the forge's, and it gets back the packages that it had before a removal. */
static int await_mark(struct repositories *t, int64_t id, const struct repository_row *now,
		      const struct wanted_repository *w)
{
	int rc;

	if (t->s->forge == NULL || t->s->options->dry_run ||
	    (now != NULL && now->forge_id == w->forge_id))
		return 0;
	rc = await_forge_repository(t->s->db, t->s->who, id, w->forge_id);
	if (rc > 0)
		sync_report(t->s, SYNC_CHANGE, "repository %s/%s: package links restored",
			    t->w->login, w->fields.name);
	return rc < 0 && rc != ERR_NOT_FOUND ? rc : 0;
}

/*
 * Anybody who can create a repository at the forge can choose its name. After the first sync, a
 * row that reaches packages therefore needs the same ID or source URL too.
 */
static bool is_namesake(const struct repositories *t, const struct repository_row *row,
			const struct wanted_repository *w)
{
	const char *source;

	if (t->s->forge == NULL || t->s->foreign || !row->guarded || row->ci_id > 0)
		return false;
	return w->fields.source == NULL ||
	       source_url_normalise(t->s->arena, row->url, strlen(row->url), &source) < 0 ||
	       strcasecmp(source, w->fields.source) != 0;
}

static int await_repository(struct repositories *t, struct wanted_repository *w)
{
	const struct repository_row *now = row_of(t, w);
	struct wanted_roles teams;
	struct share h = {.t = t};
	int rc;

	if (*w->fields.name == '\0' && now == NULL)
		return 0;
	if (*w->fields.name == '\0')
		w->fields.name = now->name;
	h.repository = arena_printf(t->s->arena, "%s/%s", t->w->login, w->fields.name);
	if (now != NULL && is_namesake(t, now, w)) {
		sync_report(
			t->s, SYNC_SKIP,
			"repository %s: was registered here and has access to packages; if it "
			"is the same as the forge's, accept that with `packhouse repo add %s "
			"--source %s`, or else rename one of them",
			h.repository, h.repository, w->fields.url ?: "URL");
		return 0;
	}
	if (now == NULL) {
		rc = await_make(t, w, &h.id);
		if (rc < 0 || (h.id == 0 && !t->s->options->dry_run))
			return rc;
	} else {
		h.id = now->id;
		t->s->tally->had++;
		rc = await_change(t, w, now);
	}
	if (rc == 0)
		rc = await_mark(t, h.id, now, w);
	h.kind = "team";
	teams = settled(t, &w->teams);
	h.wanted = &teams;
	h.now = role_rows_on(&t->rows->repository_teams, h.id);
	h.await_set = await_set_team;
	if (rc == 0)
		rc = await_share(&h);
	h.kind = "collaborator";
	h.wanted = &w->people;
	h.now = role_rows_on(&t->rows->people, h.id);
	h.await_set = await_set_person;
	return rc < 0 ? rc : await_share(&h);
}

/* For each row: does the document list it? */
static const bool *listed_rows(const struct repositories *t)
{
	bool *kept = arena_alloc(t->s->arena, t->rows->repositories + 1);

	for (size_t i = 0; i < t->w->repositories; i++) {
		const struct repository_row *row = row_of(t, &t->w->repository[i]);

		if (row != NULL)
			kept[row - t->rows->repository] = true;
	}
	return kept;
}

static int await_prune(struct repositories *t, const bool *kept)
{
	int rc = 0;

	for (size_t i = 0; i < t->rows->repositories && rc == 0; i++) {
		const struct repository_row *row = &t->rows->repository[i];

		if (kept[i] || !sync_should_remove(t->s, row->forge_id != 0) ||
		    !sync_report(t->s, SYNC_REMOVE, "repository %s/%s", t->w->login, row->name))
			continue;
		rc = t->s->forge != NULL
			     ? await_forge_repository_delete(t->s->db, t->s->who, row->id)
			     : await_repository_delete(t->s->db, t->s->who, row->id);
		rc = rc == ERR_NOT_FOUND ? 0 : rc;
	}
	return rc;
}

/*
 * Gives a temporary name, and no source_url, to each repository whose name belongs to another
 * one at the forge now. Otherwise two repositories could never swap names.
 */
static int await_free_names(struct repositories *t, const bool *listed)
{
	for (size_t i = 0; i < t->w->repositories; i++) {
		const struct wanted_repository *w = &t->w->repository[i];
		struct repository_row *row = organization_repository(t->rows, w->fields.name);
		size_t at = row == NULL ? 0 : (size_t)(row - t->rows->repository);
		int64_t holder = row == NULL ? 0 : known_id(row);
		struct repository_fields c = {.url = "", .source = ""};
		int rc;

		if (holder <= 0 || w->forge_id <= 0 || holder == w->forge_id ||
		    (t->s->keeps && !listed[at]))
			continue;
		c.name = arena_printf(t->s->arena, "%.70s-old-%lld", row->name,
				      (long long)row->id);
		rc = await_repository_update(t->s->db, t->s->who, row->id, document(t, &c));
		if (rc < 0 && rc != ERR_NOT_FOUND)
			return rc;
		row->url = "";
	}
	return 0;
}

int await_sync_repositories(struct sync *s, int64_t organization,
			    const struct wanted_organization *w,
			    const struct organization_rows *rows)
{
	struct repositories t = {s, organization, w, rows};
	const bool *listed = listed_rows(&t);
	int rc = 0;

	/* Deletes first: a repository may have got a new name and kept its source_url. */
	s->tally = &s->grants;
	if (w->repository != NULL && !w->partial)
		rc = await_prune(&t, listed);
	if (rc == 0 && s->forge != NULL && !s->options->dry_run)
		rc = await_free_names(&t, listed);
	for (size_t i = 0; i < w->repositories && rc == 0; i++)
		rc = await_repository(&t, &w->repository[i]);
	return rc;
}
