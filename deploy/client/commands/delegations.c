/* `packhouse delegation`: tokens, webhooks and other things that act on behalf of a creator. */
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int IDS_MAX = 100; /* in one request */

static const char *delegations_path(void)
{
	const char *org = option("--org"), *user = option("--user");

	if (org != NULL && user != NULL)
		usage_error("--org and --user cannot be combined");
	if (org != NULL)
		return depends_on(
			format("%s/delegations", org_path(org)),
			format("the delegation list of the organization %s (only its owners "
			       "can read the list)",
			       org));
	if (!reads_site() && (user == NULL || is_caller(user)))
		return "user/delegations";
	return user != NULL ? format("users/%s/delegations", user_segment(user))
			    : "admin/delegations";
}

static void show_delegations(const json_t *delegations)
{
	show_list(delegations,
		  COLUMNS(COLUMN("ID", "id"), COLUMN("KIND", "kind"), COLUMN("STATE", "state"),
			  COLUMN("CREATOR", "creator.login"), COLUMN("SUBJECT", "subject"),
			  COLUMN("DETAIL", "detail"), COLUMN("EXPIRES", "expires_at")));
}

void delegation_list(void)
{
	const char *path = with_query(delegations_path(), "creator", option("--creator"));

	path = with_query(with_query(path, "state", option("--state")), "kind",
			  option("--kind"));
	show_delegations(get_all(path));
}

/* The operands, once each. */
static json_t *given_ids(void)
{
	json_t *ids = pack("[]"), *seen = pack("{}");

	for (size_t i = 0; operand(i) != NULL; i++) {
		if (json_object_get(seen, operand(i)) == NULL)
			json_array_append(ids, pack("s", operand(i)));
		json_object_set(seen, operand(i), json_true());
	}
	if (json_array_size(ids) > IDS_MAX)
		fail("give at most %d delegations at a time; nothing was changed", IDS_MAX);
	return ids;
}

[[noreturn]] static void fail_not_found(const char *id)
{
	const char *owner = or_else(option("--org"), option("--user"));

	if (owner == NULL) {
		set_hint("For a delegation of an organization, add --org ORG.");
		owner = reads_site() ? "the registry" : text_at(caller(), "login");
	}
	fail("the delegation %s was not found in the delegation list of %s; "
	     "nothing was revoked",
	     id, owner);
}

static json_t *find_delegations(const json_t *ids)
{
	json_t *all = get_all(delegations_path()), *by_id = pack("{}"), *named = pack("[]"),
	       *one;
	size_t i;

	json_array_foreach(all, i, one)
		json_object_set(by_id, text_at(one, "id"), one);
	json_array_foreach(ids, i, one)
		if (json_array_append(named, json_object_get(by_id, as_text(one))) < 0)
			fail_not_found(as_text(one));
	return named;
}

static void change_delegations(const char *action, json_t *ids)
{
	request("POST", format("%s/%s", delegations_path(), action), pack("{sO}", "ids", ids));
}

void delegation_takeover(void)
{
	json_t *ids = given_ids();

	change_delegations("take-over", ids);
	show_result(NULL, "taken over: %s", as_enumeration(ids));
}

void delegation_revoke(void)
{
	json_t *ids = given_ids();
	const json_t *named = find_delegations(ids);

	rehearse("POST", format("%s/revoke", delegations_path()), pack("{sO}", "ids", ids));
	if (option("--json") == NULL)
		show_delegations(named);
	confirm(named, "%s will be permanently revoked.",
		counted(json_array_size(named), "delegation"));
	change_delegations("revoke", ids);
	show_result(named, "revoked: %s", as_enumeration(ids));
}
