/*
 * Records the members of an organization that a GitHub App syncs, and ends the sign-in of each
 * user who is suspended or no longer in any organization of that App. This does not depend on
 * memberships in the registry: the last owner keeps one, and a user can give one up.
 */
#include "metadb/accounts/forges.h"
#include "metadb/core/query.h"
#include "metadb/forges/sync/sync.h"
#include "proto/json/json_arena.h"

/* Returns {user ID: {repository ID: role as a collaborator}} for all members. */
static json_t *members_of(struct arena *a, const struct wanted_organization *w)
{
	json_t *members = arena_own_json(a, json_object());

	for (size_t i = 0; i < w->members.count; i++)
		json_object_set_new(members, w->members.at[i].subject, json_object());
	for (size_t i = 0; i < w->repositories; i++) {
		const struct wanted_roles *people = &w->repository[i].people;
		const char *id = arena_printf(a, "%lld", (long long)w->repository[i].forge_id);

		for (size_t k = 0; k < people->count; k++)
			json_object_set_new(json_object_get(members, people->at[k].subject), id,
					    json_integer(people->at[k].role));
	}
	return members;
}

const char *sync_suspension_text(bool hashed)
{
	return hashed ? "GitHub has suspended the user, whose name there is now a hash; if the "
			"user has chosen that name, rename the account to it"
		      : "GitHub has suspended the user";
}

int await_sync_suspensions(struct sync *s, int64_t organization, bool complete)
{
	json_t *blocked = NULL, *each;
	size_t i;
	int rc = await_github_suspensions_store(s->db, s->arena, organization, s->github_users,
						complete, s->options->dry_run, &blocked);

	json_array_foreach(blocked, i, each)
		sync_report(s, SYNC_REMOVE, "sign-in %s: %s", row_text(each, "login"),
			    sync_suspension_text(row_bool(each, "hashed")));
	return rc;
}

int await_sync_offboard(struct sync *s, int64_t organization, const char *read_at)
{
	const json_t *members = members_of(s->arena, &s->wanted.organization[0]);
	json_t *leavers = NULL, *each;
	size_t i;
	int rc = s->keeps ? 0
			  : await_github_leavers(s->db, s->arena, organization, members,
						 read_at, &leavers);

	json_array_foreach(leavers, i, each) {
		/* A user who also loses the membership counts as one removal. */
		s->tally = row_bool(each, "member") ? NULL : &s->members;
		s->members.had += s->tally != NULL;
		if (rc == 0 &&
		    sync_report(s, SYNC_REMOVE,
				"sign-in %s: is in none of the connected organizations",
				row_text(each, "login")))
			rc = await_github_sign_in_end(s->db, row_int(each, "identity"),
						      read_at);
	}
	if (rc < 0 || s->options->dry_run)
		return rc;
	return await_github_members_store(s->db, organization, members, read_at, s->keeps);
}
