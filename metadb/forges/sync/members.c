/*
 * Members and owners of an organization. Owners are set first, so that there is one when others
 * are removed; the last owner stays in any case.
 */
#include <string.h>

#include "metadb/accounts/accounts.h"
#include "metadb/forges/sync/sync.h"

struct members {
	struct sync *s;
	int64_t organization;
	const struct wanted_organization *w;
	struct organization_rows *rows;
	size_t owners; /* as it would be by now */
};

static const char *const words[] = {"none", "member", "admin"};

static struct role_row *row_of(const struct members *t, const char *login)
{
	for (size_t i = 0; i < t->rows->memberships.count; i++)
		if (strcmp(t->rows->memberships.at[i].name, login) == 0)
			return &t->rows->memberships.at[i];
	return NULL;
}

static void skip(struct members *t, const char *login, const char *why)
{
	sync_report(t->s, SYNC_SKIP, "member %s %s: %s", t->w->login, login, why);
}

/* person 0: the account would be made. *done: the role is set, or would be. */
static int await_set(struct members *t, const char *login, int64_t person, enum membership role,
		     bool *done)
{
	int rc = 0;

	if (!t->s->options->dry_run)
		rc = await_membership_set(t->s->db, t->s->who, t->organization, person, role);
	*done = rc == 0;
	if (rc == ERR_CONFLICT)
		skip(t, login, "the organization would have no owner");
	else if (rc == ERR_NOT_FOUND)
		skip(t, login, "cannot be a member");
	return rc == ERR_CONFLICT || rc == ERR_NOT_FOUND ? 0 : rc;
}

/* True, and reported, if this would leave the organization without an owner. */
static bool last_owner(struct members *t, const struct role_row *now)
{
	if (now == NULL || now->role != MEMBERSHIP_OWNER || t->owners > 1)
		return false;
	skip(t, now->name, "the organization would have no owner");
	return true;
}

static int await_one(struct members *t, const struct wanted_role *m)
{
	struct role_row *now = m->name_conflict ? NULL : row_of(t, m->name);
	enum sync_kind kind = sync_change_of(t->s, now, m->role);
	int64_t person;
	bool done;
	int rc;

	if (m->name_conflict || kind == SYNC_SKIP || (kind != SYNC_MARK && last_owner(t, now)))
		return 0;
	rc = await_sync_person(t->s, m->name, &person);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	rc = await_set(t, m->name, person, (enum membership)m->role, &done);
	if (rc < 0 || !done || kind == SYNC_MARK)
		return rc;
	sync_report(t->s, kind, "member %s %s: %s", t->w->login, m->name, words[m->role]);
	if (m->role == MEMBERSHIP_OWNER)
		t->owners++;
	else if (now != NULL)
		t->owners--;
	if (now != NULL)
		now->role = m->role;
	return 0;
}

static bool lists(const struct wanted_roles *roles, const char *login)
{
	for (size_t i = 0; i < roles->count; i++)
		if (strcmp(roles->at[i].name, login) == 0)
			return true;
	return false;
}

/* Who is in a team is a member, listed as one or not. */
static bool wanted(const struct members *t, const char *login)
{
	bool found = lists(&t->w->members, login);

	for (size_t i = 0; i < t->w->teams && !found; i++)
		found = lists(&t->w->team[i].members, login);
	return found;
}

/* The forge may still have this member, in a team whose members it did not list. */
static bool in_unread_team(const struct members *t, int64_t person)
{
	for (size_t i = 0; i < t->rows->members.count; i++) {
		const struct role_row *row = &t->rows->members.at[i];
		const struct wanted_team *w =
			row->id == person ? sync_partial_team(t->rows, t->w, row->on) : NULL;

		if (w != NULL && w->members.at == NULL)
			return true;
	}
	return false;
}

static int await_remove(struct members *t, const struct role_row *now)
{
	bool done;
	int rc;

	if (last_owner(t, now))
		return 0;
	sync_report(t->s, SYNC_REMOVE, "member %s %s", t->w->login, now->name);
	rc = await_set(t, now->name, now->id, MEMBERSHIP_NONE, &done);
	if (rc < 0 || !done)
		return rc;
	if (now->role == MEMBERSHIP_OWNER)
		t->owners--;
	sync_drop_row(&t->rows->members, now->id);
	sync_drop_row(&t->rows->people, now->id);
	return 0;
}

/* Removes an unlisted member. One who may still be in a team only stops being an owner. */
static int await_unlisted(struct members *t, const struct role_row *now)
{
	struct wanted_role member = {.name = now->name, .role = MEMBERSHIP_MEMBER};

	if (!in_unread_team(t, now->id) || lists(&t->w->suspended, now->name))
		return await_remove(t, now);
	return now->role == MEMBERSHIP_OWNER ? await_one(t, &member) : 0;
}

int await_sync_members(struct sync *s, int64_t organization,
		       const struct wanted_organization *w, struct organization_rows *rows)
{
	struct members t = {.s = s, .organization = organization, .w = w, .rows = rows};
	const struct role_rows *now = &rows->memberships;
	int rc = 0;

	if (w->members.at == NULL)
		return 0;
	s->tally = &s->members;
	for (size_t i = 0; i < now->count; i++)
		t.owners += now->at[i].role == MEMBERSHIP_OWNER;
	for (int role = MEMBERSHIP_OWNER; role >= MEMBERSHIP_MEMBER; role--)
		for (size_t i = 0; i < w->members.count && rc == 0; i++)
			if (w->members.at[i].role == role)
				rc = await_one(&t, &w->members.at[i]);
	for (size_t i = 0; i < now->count && rc == 0; i++)
		if (!wanted(&t, now->at[i].name) && sync_should_remove(s, now->at[i].followed))
			rc = await_unlisted(&t, &now->at[i]);
	return rc;
}
