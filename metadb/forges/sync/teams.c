/*
 * The teams of an organization and their members. Parents are made before their children.
 */
#include <string.h>
#include <strings.h>

#include "metadb/accounts/forges.h"
#include "metadb/forges/sync/sync.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"

constexpr int NAME_CHOICES = 3;

/* It has its name, and is still another one at the forge, which has got a new name there. */
static bool another(const struct team_row *row, const struct wanted_team *w)
{
	return w->forge_id > 0 && row->forge_id > 0 && row->forge_id != w->forge_id;
}

static const struct team_row *matching_row(const struct organization_rows *rows,
					   const struct wanted_team *w)
{
	for (size_t i = 0; i < rows->teams; i++)
		if (w->forge_id > 0 && rows->team[i].forge_id == w->forge_id)
			return &rows->team[i];
	for (size_t i = 0; i < rows->teams; i++)
		if (strcmp(rows->team[i].slug, w->slug) == 0 && !another(&rows->team[i], w))
			return &rows->team[i];
	for (size_t i = 0; i < rows->teams; i++)
		if (strcasecmp(rows->team[i].name, w->name) == 0 && !another(&rows->team[i], w))
			return &rows->team[i];
	return NULL;
}

/* Anybody who can create a team at the forge can choose its name and its members. */
const struct team_row *sync_team_row(const struct organization_rows *rows,
				     const struct wanted_team *w)
{
	const struct team_row *row = matching_row(rows, w);

	return row != NULL && row->guarded ? NULL : row;
}

const struct wanted_team *sync_partial_team(const struct organization_rows *rows,
					    const struct wanted_organization *w, int64_t team)
{
	for (size_t i = 0; i < w->teams; i++) {
		const struct team_row *row =
			w->team[i].partial ? sync_team_row(rows, &w->team[i]) : NULL;

		if (row != NULL && row->id == team)
			return &w->team[i];
	}
	return NULL;
}

struct teams {
	struct sync *s;
	int64_t organization;
	const struct wanted_organization *w;
	struct organization_rows *rows;
	struct team_actor who;
	int64_t *id; /* of each wanted one; 0: not there yet */
	bool *done;
};

/* The place of a slug among those wanted; their count when it is none of them. */
static size_t place_of(const struct teams *t, const char *slug)
{
	size_t i = 0;

	while (i < t->w->teams && strcmp(t->w->team[i].slug, slug) != 0)
		i++;
	return i;
}

static int refused(struct teams *t, const struct wanted_team *w, int rc)
{
	static const char *const why[] = {
		[TEAM_ABSENT] = "the team no longer exists",
		[TEAM_NAME_TAKEN] = "the name is already in use",
		[TEAM_PARENT_ABSENT] = "the parent team does not exist",
		[TEAM_PARENT_SECRET] = "the parent team is secret",
		[TEAM_PARENT_BELOW] = "the parent team is one of its descendants",
		[TEAM_TOO_DEEP] = "the team would be nested too deeply",
		[TEAM_SECRET_NESTED] = "a secret team cannot have a parent or child teams",
		[TEAM_TOO_MANY] = "the organization has too many teams",
		[TEAM_NAME_EMPTY] = "no slug can be derived from the name",
	};

	if (rc <= 0)
		return rc;
	sync_report(t->s, SYNC_SKIP, "team %s/%s: %s", t->w->login, w->slug,
		    rc <= TEAM_NAME_EMPTY && why[rc] != NULL ? why[rc]
							     : "the change was rejected");
	return 0;
}

static json_t *parent_json(int64_t id)
{
	return id == 0 ? json_null() : json_integer(id);
}

/*
 * The names that a forge's team may get, in order. The forge distinguishes teams whose names or
 * slugs would be equal here, such as C++ and C#.
 */
static const char *name_choice(const struct teams *t, const struct wanted_team *w, int choice)
{
	const char *name =
		choice == 1 ? arena_printf(t->s->arena, "%s (%s)", w->name, w->slug) : NULL;

	if (choice == 0 || t->s->forge == NULL)
		return w->name;
	return name != NULL && utf8_count(name) <= TEAM_NAME_MAX
		       ? name
		       : arena_printf(t->s->arena, "team-%lld", (long long)w->forge_id);
}

/* A team keeps the choice that it has got, so that its slug is stable. */
static bool has_name(const struct teams *t, const struct team_row *row,
		     const struct wanted_team *w, int (*compare)(const char *, const char *))
{
	for (int choice = 0; choice < NAME_CHOICES; choice++)
		if (compare(row->name, name_choice(t, w, choice)) == 0)
			return true;
	return false;
}

/* Creates or changes a team. If `fields` has a name, it becomes the first free choice. */
static int await_store(struct teams *t, size_t i, json_t *fields)
{
	for (int choice = 1;; choice++) {
		int rc = t->id[i] != 0 ? await_team_update(t->s->db, &t->who, t->id[i], fields)
				       : await_team_create(t->s->db, &t->who, t->organization,
							   fields, &t->id[i]);

		if ((rc != TEAM_NAME_TAKEN && rc != TEAM_NAME_EMPTY) || t->s->forge == NULL ||
		    choice == NAME_CHOICES || json_object_get(fields, "name") == NULL)
			return rc;
		json_object_set_new(fields, "name",
				    json_string(name_choice(t, &t->w->team[i], choice)));
	}
}

static int await_make(struct teams *t, size_t i, int64_t parent)
{
	const struct wanted_team *w = &t->w->team[i];
	json_t *fields = arena_own_json(
		t->s->arena, json_pack("{s:s, s:s*, s:i, s:o}", "name", w->name, "description",
				       w->description, "privacy",
				       w->secret == 1 ? PRIVACY_SECRET : PRIVACY_CLOSED,
				       "parent_id", parent_json(parent)));
	int rc;

	if (t->s->forge == NULL)
		json_object_set_new(fields, "suggested_slug", json_string(w->slug));
	rc = t->s->options->dry_run ? 0 : await_store(t, i, fields);
	if (rc == 0)
		sync_report(t->s, SYNC_ADD, "team %s/%s", t->w->login, w->slug);
	return refused(t, w, rc);
}

/* parent: -1 leaves it unchanged. */
static int await_change(struct teams *t, size_t i, const struct team_row *now, int64_t parent)
{
	const struct wanted_team *w = &t->w->team[i];
	json_t *c = arena_own_json(t->s->arena, json_object());
	const char *what = "";
	int rc;

	t->id[i] = now->id;
	if (!has_name(t, now, w, strcmp) &&
	    (t->s->forge != NULL || strcmp(w->name, w->slug) != 0)) {
		json_object_set_new(c, "name", json_string(w->name));
		what = arena_printf(t->s->arena, "%s name", what);
	}
	if (w->description != NULL && strcmp(w->description, now->description) != 0) {
		json_object_set_new(c, "description", json_string(w->description));
		what = arena_printf(t->s->arena, "%s description", what);
	}
	if (w->secret >= 0 && (w->secret == 1) != now->secret) {
		json_object_set_new(c, "privacy",
				    json_integer(w->secret ? PRIVACY_SECRET : PRIVACY_CLOSED));
		what = arena_printf(t->s->arena, "%s privacy", what);
	}
	if (w->moves && parent >= 0 && parent != now->parent_id) {
		json_object_set_new(c, "parent_id", parent_json(parent));
		what = arena_printf(t->s->arena, "%s parent", what);
	}
	if (*what == '\0' ||
	    !sync_report(t->s, SYNC_CHANGE, "team %s/%s:%s", t->w->login, w->slug, what))
		return 0;
	rc = await_store(t, i, c);
	if ((rc == TEAM_NAME_TAKEN || rc == TEAM_NAME_EMPTY) &&
	    json_object_get(c, "parent_id") != NULL && t->s->forge != NULL) {
		(void)refused(t, w, rc);
		/* The move still applies, because it changes access. */
		json_object_del(c, "name");
		rc = await_team_update(t->s->db, &t->who, now->id, c);
	}
	return refused(t, w, rc);
}

static const struct role_row *member_of(const struct role_rows *members, const char *login)
{
	for (size_t i = 0; i < members->count; i++)
		if (strcmp(members->at[i].name, login) == 0)
			return &members->at[i];
	return NULL;
}

static int await_member(struct teams *t, size_t i, const struct role_rows *members,
			const struct wanted_role *m)
{
	static const char *const words[] = {"none", "member", "maintainer"};
	const struct role_row *now = member_of(members, m->name);
	enum sync_kind kind = m->name_conflict ? SYNC_SKIP : sync_change_of(t->s, now, m->role);
	const char *slug = t->w->team[i].slug;
	int64_t person;
	int rc;

	if (kind == SYNC_SKIP)
		return 0;
	rc = await_sync_person(t->s, m->name, &person);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	if (!t->s->options->dry_run)
		rc = await_team_member_set(t->s->db, &t->who, t->id[i], person,
					   (enum team_role)m->role);
	if (rc == 0)
		sync_report(t->s, kind, "member %s/%s %s: %s", t->w->login, slug, m->name,
			    words[m->role]);
	if (rc == ERR_NOT_FOUND || rc == ERR_CONFLICT || rc == ERR_DENIED) {
		sync_report(t->s, SYNC_SKIP, "member %s/%s %s: cannot be a member", t->w->login,
			    slug, m->name);
		return 0;
	}
	return rc;
}

static bool wants(const struct wanted_roles *roles, const char *name)
{
	for (size_t i = 0; i < roles->count; i++)
		if (strcmp(roles->at[i].name, name) == 0)
			return true;
	return false;
}

static int await_members(struct teams *t, size_t i)
{
	const struct wanted_roles *wanted = &t->w->team[i].members;
	struct role_rows now = role_rows_on(&t->rows->members, t->id[i]);
	int rc = 0;

	for (size_t k = 0; k < wanted->count && rc == 0; k++)
		rc = await_member(t, i, &now, &wanted->at[k]);
	if (wanted->at == NULL || t->id[i] == 0)
		return rc;
	for (size_t k = 0; k < now.count && rc == 0; k++) {
		if (wants(wanted, now.at[k].name) ||
		    !sync_should_remove(t->s, now.at[k].followed) ||
		    !sync_report(t->s, SYNC_REMOVE, "member %s/%s %s", t->w->login,
				 t->w->team[i].slug, now.at[k].name))
			continue;
		rc = await_team_member_set(t->s->db, &t->who, t->id[i], now.at[k].id,
					   TEAM_NONE);
		rc = rc == ERR_NOT_FOUND ? 0 : rc; /* no longer a member */
	}
	return rc;
}

/* Makes or changes a team after its parents; `depth` stops at a cycle of parents. */
static int await_team(struct teams *t, size_t i, int depth)
{
	const struct wanted_team *w = &t->w->team[i];
	const struct team_row *now = sync_team_row(t->rows, w);
	int64_t parent = 0;
	int rc = 0;

	if (t->done[i] || (now == NULL && w->partial && w->members.at == NULL))
		return 0;
	if (now == NULL && matching_row(t->rows, w) != NULL) {
		sync_report(t->s, SYNC_SKIP,
			    "team %s/%s: a team with this name was created here and has roles; "
			    "rename one of them, or remove those roles until the next sync",
			    t->w->login, w->slug);
		t->done[i] = true;
		return 0;
	}
	if (w->parent != NULL) {
		size_t above = place_of(t, w->parent);

		if (above == t->w->teams || depth > TEAM_DEPTH_MAX) {
			sync_report(t->s, SYNC_SKIP, "team %s/%s: its parent %s %s",
				    t->w->login, w->slug, w->parent,
				    depth > TEAM_DEPTH_MAX ? "is one of its descendants"
							   : "is not listed");
			/* Members must still leave an existing team of a forge. */
			t->done[i] = now == NULL || t->s->forge == NULL;
			parent = -1;
		} else {
			rc = await_team(t, above, depth + 1);
			parent = t->id[above];
		}
		if (rc < 0 || t->done[i])
			return rc;
	}
	t->done[i] = true;
	t->s->tally->had += now != NULL;
	rc = now == NULL ? await_make(t, i, parent) : await_change(t, i, now, parent);
	if (rc == 0 && t->s->forge != NULL && t->id[i] != 0 && !t->s->options->dry_run &&
	    (now == NULL || now->forge_id != w->forge_id))
		rc = await_forge_team(t->s->db, t->id[i], w->forge_id);
	/* Another team with the same name must not adopt this one too. */
	if (now != NULL && t->s->forge != NULL)
		t->rows->team[now - t->rows->team].forge_id = w->forge_id;
	return rc < 0 || (t->id[i] == 0 && !t->s->options->dry_run) ? rc : await_members(t, i);
}

static bool kept(const struct teams *t, const struct team_row *row)
{
	for (size_t i = 0; i < t->w->teams; i++)
		if (sync_team_row(t->rows, &t->w->team[i]) == row)
			return true;
	return false;
}

static int await_prune(struct teams *t)
{
	int rc = 0;

	for (size_t i = 0; i < t->rows->teams && rc == 0; i++) {
		const struct team_row *row = &t->rows->team[i];

		if (kept(t, row) || !sync_should_remove(t->s, row->forge_id != 0))
			continue;
		sync_drop_row(&t->rows->repository_teams, row->id);
		if (!sync_report(t->s, SYNC_REMOVE, "team %s/%s", t->w->login, row->slug))
			continue;
		rc = await_team_delete(t->s->db, &t->who, row->id);
		if (rc == ERR_NOT_FOUND || rc == TEAM_ABSENT)
			rc = 0; /* with its parent */
		else if (rc > 0)
			rc = ERR_CONFLICT;
	}
	return rc;
}

/*
 * Gives a temporary name to each team whose name belongs to another team at the forge now.
 * Otherwise two teams could never swap names.
 */
static int await_free_names(struct teams *t)
{
	int rc = 0;

	for (size_t i = 0; i < t->rows->teams && rc >= 0; i++) {
		const struct team_row *row = &t->rows->team[i];
		const struct wanted_team *own = NULL;
		bool needed = false;
		json_t *c;

		for (size_t k = 0; k < t->w->teams; k++) {
			const struct wanted_team *w = &t->w->team[k];

			if (w->forge_id == row->forge_id)
				own = w;
			needed = needed ||
				 (another(row, w) && (strcasecmp(w->slug, row->slug) == 0 ||
						      strcasecmp(w->name, row->name) == 0));
		}
		if (!needed || (own == NULL ? t->s->keeps : has_name(t, row, own, strcasecmp)))
			continue;
		c = json_pack("{s:s, s:o}", "slug", "", "name",
			      json_sprintf("%.70s-old-%lld", row->slug, (long long)row->id));
		rc = await_team_update(t->s->db, &t->who, row->id, c);
		json_decref(c);
	}
	return rc < 0 ? rc : 0;
}

int await_sync_teams(struct sync *s, int64_t organization, const struct wanted_organization *w,
		     struct organization_rows *rows)
{
	struct teams t = {.s = s, .organization = organization, .w = w, .rows = rows};
	int rc = 0;

	if (w->team == NULL)
		return 0;
	s->tally = &s->grants;
	if (s->who != NULL)
		t.who.actor = *s->who;
	t.id = arena_alloc(s->arena, (w->teams + 1) * sizeof(*t.id));
	t.done = arena_alloc(s->arena, (w->teams + 1) * sizeof(*t.done));
	if (s->forge != NULL && !s->options->dry_run)
		rc = await_free_names(&t);
	for (size_t i = 0; i < w->teams && rc == 0; i++)
		rc = await_team(&t, i, 0);
	return rc < 0 ? rc : await_prune(&t);
}
