/*
 * Maps the names of people in the external system to their logins here, before anything is
 * compared: first.last becomes first-last (login_from_outside()), unless a site admin has
 * linked the name to another account.
 *
 * If that login belongs to an account that is not known by the name, it is a conflict: it is
 * reported, and the account's roles are neither extended nor removed.
 *
 * With a forge people are who signs in with their account there: the issuer's subject is their
 * id. Names count only if the operator says so. Who is nobody here yet waits, under a name that
 * no login can be. A user who was matched by name keeps the account after a rename at the
 * forge, and another forge user who takes the name does not get it.
 */
#include <string.h>

#include "metadb/credentials/identities.h"
#include "metadb/forges/sync/sync.h"
#include "proto/json/json_arena.h"
#include "proto/model/name.h"

struct names {
	struct sync *s;
	json_t *login;	  /* by name, or id at a forge; "": a conflict, "?…": they wait */
	json_t *reserved; /* names that lead to the account of a user who is known by ID */
	json_t *derived;  /* the logins of those names in the document that are not logins */
	json_t *blockable; /* the IDs of the users who sign in through the GitHub App */
};

static const char *text_of(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

/* The login is free for this name; if several names lead to one login, the first gets it. */
static bool free_for(struct names *n, const char *login, const char *name)
{
	const char *first = text_of(n->s->external_names, login);

	if (first == NULL)
		json_object_set_new(n->s->external_names, login, json_string(name));
	return first == NULL || strcmp(first, name) == 0;
}

static void tell_taken(struct names *n, const char *name, const char *login)
{
	sync_report(
		n->s, SYNC_SKIP,
		"user %s: maps to the existing account %s, which is not linked to this forge "
		"user; if they are the same person, a site administrator can link them with "
		"POST admin/users/%s/identities {\"issuer\": null, \"subject\": \"%s\"}",
		name, login, login, name);
}

static int await_note_derived(struct names *n, struct wanted_roles *roles)
{
	for (size_t i = 0; i < roles->count; i++) {
		const char *name = roles->at[i].name;
		const char *login = login_from_outside(n->s->arena, name, strlen(name));

		if (strcmp(login, name) != 0)
			json_object_set_new(n->derived, login, json_true());
	}
	return 0;
}

/* await_external_user_find(), except that john-doe does not get the account of john.doe if the
 * document lists both. */
static int await_lookup(struct names *n, const char *name, const char *login, int64_t *id,
			const char **found)
{
	int rc = await_external_user_find(n->s->db, n->s->arena, name, login, id, found);

	if (rc == 0 && json_object_get(n->derived, name) != NULL)
		rc = await_external_name_differs(n->s->db, *id, name);
	return rc > 0 ? ERR_CONFLICT : rc;
}

static int await_learn(struct names *n, const char *name)
{
	const char *login = login_from_outside(n->s->arena, name, strlen(name)), *found;
	bool same = strcmp(login, name) == 0, taken;
	int64_t id;
	int rc = await_lookup(n, name, login, &id, &found);

	if (rc < 0 && rc != ERR_NOT_FOUND && rc != ERR_CONFLICT)
		return rc;
	taken = rc == ERR_CONFLICT ? !same || *found != '\0'
				   : rc < 0 && !free_for(n, login, name);
	if (taken)
		tell_taken(n, name, login);
	json_object_set_new(n->login, name, json_string(taken ? "" : rc == 0 ? found : login));
	return 0;
}

/* Whether the name led to this account when it belonged to another user of the forge. */
static bool belongs_to_namesake(const struct names *n, const char *subject, const json_t *match)
{
	const char *other;
	json_t *old;

	if (json_equal(json_object_get(n->s->old_names, subject), match))
		return false;
	json_object_foreach(n->s->old_names, other, old)
		if (json_equal(old, match))
			return true;
	return false;
}

/* Finds the account of a name, and remembers the match. account: the only acceptable one, or 0.
 * ERR_CONFLICT: the login belongs to an account that is not known by the name, or to
 * another user of the forge. */
static int await_find(struct names *n, const char *subject, const char *name, int64_t account,
		      const char **found)
{
	const char *login = login_from_outside(n->s->arena, name, strlen(name));
	json_t *match;
	int64_t id;
	int rc = await_lookup(n, name, login, &id, found);

	if (account != 0 && (rc == ERR_CONFLICT || (rc == 0 && id != account)))
		return ERR_NOT_FOUND;
	if (rc < 0 || subject == NULL)
		return rc;
	match = arena_own_json(n->s->arena, json_pack("[s, I]", name, (json_int_t)id));
	if (belongs_to_namesake(n, subject, match))
		return ERR_CONFLICT;
	json_object_set(n->s->user_names, subject, match);
	return 0;
}

/* The first pass: users who sign in through the issuer, renamed ones, and those who were
 * matched by name before a GitHub App took over. */
static int await_match_ids(struct names *n, struct wanted_roles *roles)
{
	const struct forge *forge = n->s->forge;

	for (size_t i = 0; i < roles->count; i++) {
		const struct wanted_role *one = &roles->at[i];
		const json_t *old;
		const char *found, *name;
		int rc = ERR_NOT_FOUND;

		if (one->subject == NULL || json_object_get(n->login, one->subject) != NULL)
			continue;
		old = json_object_get(n->s->old_names, one->subject);
		name = json_string_value(json_array_get(old, 0));
		if (*forge->issuer != '\0')
			rc = await_identity_login(n->s->db, n->s->arena, forge->issuer,
						  one->subject, &found);
		if (rc == 0 && forge->app_id != 0)
			json_object_set_new(n->blockable, one->subject, json_true());
		if (rc == 0)
			name = found;
		else if (rc == ERR_NOT_FOUND && name != NULL &&
			 (forge->app_id != 0 ||
			  (forge->same_logins && strcmp(name, one->name) != 0)))
			rc = await_find(n, one->subject, name,
					json_integer_value(json_array_get(old, 1)), &found);
		if (rc < 0 && rc != ERR_NOT_FOUND)
			return rc;
		json_object_set_new(n->login, one->subject,
				    rc == 0 ? json_string(found) : json_null());
		if (rc == 0)
			json_object_set_new(n->reserved, name, json_true());
	}
	return 0;
}

/* Who waits is looked for by all that a new account, or a link to one, could have. */
static void wait_for(struct names *n, const struct wanted_role *one)
{
	const struct forge *forge = n->s->forge;
	const char *login = login_from_outside(n->s->arena, one->name, strlen(one->name));

	if (*forge->issuer != '\0' && one->subject != NULL)
		json_array_append_new(n->s->waits, json_string(one->subject));
	if (!forge->same_logins)
		return;
	json_array_append_new(n->s->waits, json_string(login));
	if (strcmp(login, one->name) != 0)
		json_array_append_new(n->s->waits, json_string(one->name));
}

/* Reports a user of the forge who is matched with no account. */
static int await_tell_unmatched(struct names *n, const struct wanted_role *one)
{
	const char *login = login_from_outside(n->s->arena, one->name, strlen(one->name));
	const char *issuer = n->s->forge->issuer;
	struct account namesake;
	int rc = await_account_by_login(n->s->db, n->s->arena, login, &namesake);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (rc < 0 || namesake.kind != ACCOUNT_USER || *issuer == '\0' || one->subject == NULL)
		sync_report(n->s, SYNC_WAIT, "user %s: has no account in this registry yet",
			    one->name);
	else
		sync_report(
			n->s, SYNC_WAIT,
			"user %s: the account %s is not linked to this forge user; if they are "
			"the same person, a site administrator can link them with POST "
			"admin/users/%s/identities {\"issuer\": \"%s\", \"subject\": \"%s\"}",
			one->name, login, login, issuer, one->subject);
	return 0;
}

static int await_learn_at_forge(struct names *n, const char *key, const struct wanted_role *one)
{
	bool by_name = n->s->forge->same_logins;
	bool reserved = by_name && json_object_get(n->reserved, one->name) != NULL;
	const char *found;
	int rc = by_name && !reserved ? await_find(n, one->subject, one->name, 0, &found)
				      : ERR_NOT_FOUND;

	if (rc < 0 && rc != ERR_NOT_FOUND && rc != ERR_CONFLICT)
		return rc;
	if (rc < 0) {
		found = arena_printf(n->s->arena, "?%s", one->name);
		wait_for(n, one);
	}
	if (rc == ERR_CONFLICT) {
		tell_taken(n, one->name,
			   login_from_outside(n->s->arena, one->name, strlen(one->name)));
	} else if (reserved) {
		sync_report(n->s, SYNC_SKIP,
			    "user %s: the account with this name belongs to "
			    "another user of the forge",
			    one->name);
	}
	json_object_set_new(n->login, key, json_string(found));
	return rc == ERR_NOT_FOUND && !reserved ? await_tell_unmatched(n, one) : 0;
}

/* A suspended GitHub user whom no App can block loses the roles instead. */
static bool loses_roles(const struct names *n, const char *subject, const char *login)
{
	const json_t *state = json_object_get(n->s->github_users, subject);
	const char *hash = json_string_value(state);

	return *login != '?' && json_object_get(n->blockable, subject) == NULL &&
	       (json_is_true(state) ||
		(hash != NULL && strncmp(login, hash, strlen(hash)) != 0));
}

/* The first address that the document gives for somebody counts. */
static int await_email(struct names *n, const char *login, const char *email)
{
	int rc;

	if (json_object_get(n->s->email, login) != NULL)
		return 0;
	json_object_set_new(n->s->email, login, json_string(email));
	rc = await_address_import(n->s->db, NULL, login, email, n->s->options->dry_run);
	if (rc > 0)
		sync_report(n->s, SYNC_CHANGE, "user %s: email", login);
	return rc < 0 ? rc : 0;
}

static int await_roles(struct names *n, struct wanted_roles *roles)
{
	for (size_t i = 0; i < roles->count; i++) {
		struct wanted_role *one = &roles->at[i];
		bool forge = n->s->forge != NULL;
		const char *key = forge && one->subject != NULL ? one->subject : one->name;
		const char *login;
		int rc = 0;

		if (text_of(n->login, key) == NULL)
			rc = forge ? await_learn_at_forge(n, key, one) : await_learn(n, key);
		login = text_of(n->login, key);
		if (rc < 0 || login == NULL) /* NULL: it is no text that JSON could have */
			return rc;
		if (loses_roles(n, one->subject, login)) {
			if (roles == &n->s->wanted.organization[0].members)
				sync_report(n->s, SYNC_WAIT, "user %s: %s", login,
					    sync_suspension_text(json_is_string(json_object_get(
						    n->s->github_users, one->subject))));
			login = arena_printf(n->s->arena, "?%s", one->name);
		}
		if (*login == '?') {
			one->name_conflict = true;
			one->name = arena_strdup(n->s->arena, login);
			continue;
		}
		one->name_conflict = *login == '\0';
		if (one->name_conflict)
			login = login_from_outside(n->s->arena, one->name, strlen(one->name));
		one->name = arena_strdup(n->s->arena, login);
		if (!one->name_conflict && one->email != NULL && *one->email != '\0')
			rc = await_email(n, one->name, one->email);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static int await_all_roles(struct names *n,
			   int (*await_visit)(struct names *, struct wanted_roles *))
{
	int rc = 0;

	for (size_t i = 0; i < n->s->wanted.organizations && rc == 0; i++) {
		struct wanted_organization *w = &n->s->wanted.organization[i];

		rc = await_visit(n, &w->members);
		if (rc == 0)
			rc = await_visit(n, &w->suspended);
		for (size_t k = 0; k < w->teams && rc == 0; k++)
			rc = await_visit(n, &w->team[k].members);
		for (size_t k = 0; k < w->repositories && rc == 0; k++)
			rc = await_visit(n, &w->repository[k].people);
	}
	return rc;
}

int await_sync_resolve_names(struct sync *s)
{
	struct names n = {s, json_object(), json_object(), json_object(), json_object()};
	int rc = await_all_roles(&n, await_note_derived);

	if (rc == 0 && s->forge != NULL)
		rc = await_all_roles(&n, await_match_ids);
	if (rc == 0)
		rc = await_all_roles(&n, await_roles);
	json_decref(n.login);
	json_decref(n.reserved);
	json_decref(n.derived);
	json_decref(n.blockable);
	return rc;
}
