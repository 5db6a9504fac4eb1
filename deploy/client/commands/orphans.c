/* `packhouse orphan`: lists, restores and purges the packages of deleted accounts. */
#include <string.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

#define ORPHANS "admin/orphaned-packages"

static const char *orphan_name(const json_t *orphan)
{
	return format("%s/%s", text_at(orphan, "owner.login"), text_at(orphan, "name"));
}

void orphan_list(void)
{
	show_list(get_all(with_query(ORPHANS, "owner", operand(0))),
		  COLUMNS(COLUMN("ID", "id"), {"PACKAGE", "", orphan_name},
			  COLUMN("OWNER-ID", "owner.id"), COLUMN("VERSIONS", "version_count"),
			  COLUMN("DELETED", "deleted_at"),
			  COLUMN("WITH-OWNER", "deleted_with_owner"),
			  COLUMN("RESTORABLE-UNTIL", "restorable_until")));
}

static bool is_selected(const json_t *orphan, const char *name, bool earlier_too)
{
	const char *id = option("--id"), *owner_id = option("--owner-id");

	if ((id != NULL && !equal(id, text_at(orphan, "id"))) ||
	    (owner_id != NULL && !equal(owner_id, text_at(orphan, "owner.id"))))
		return false;
	if (name != NULL)
		return equal(name, text_at(orphan, "name"));
	return earlier_too || id != NULL || json_is_true(member(orphan, "deleted_with_owner"));
}

/*
 * The packages that the operand OWNER or OWNER/NAME means: at least one, and all of one
 * account. `earlier_too`: OWNER includes the packages that were deleted before the account.
 */
static json_t *select_orphans(bool earlier_too)
{
	const char *source = operand(0), *slash = strchr(source, '/');
	const char *owner = format("%.*s", (int)strcspn(source, "/"), source);
	const char *hint = format("see `packhouse orphan list %s`", owner);
	json_t *all, *selected = pack("[]"), *orphan;
	size_t i;

	if (*owner == '\0')
		usage_error("%s: expected OWNER or OWNER/NAME", source);
	all = get_all(with_query(ORPHANS, "owner", owner));
	json_array_foreach(all, i, orphan) {
		if (!is_selected(orphan, slash != NULL ? slash + 1 : NULL, earlier_too))
			continue;
		json_array_append(selected, orphan);
		if (!json_equal(member(orphan, "owner.id"),
				member(json_array_get(selected, 0), "owner.id")))
			fail("several deleted accounts were named %s: choose one with "
			     "--owner-id; %s",
			     owner, hint);
	}
	if (json_array_size(selected) == 0)
		fail("no orphaned package matches %s; %s", source, hint);
	if (slash != NULL && json_array_size(selected) > 1)
		fail("several deleted packages were named %s: choose one with --id; %s", source,
		     hint);
	return selected;
}

static const char *describe(const json_t *orphans)
{
	const json_t *first = json_array_get(orphans, 0);

	if (json_array_size(orphans) == 1)
		return format("The package %s", orphan_name(first));
	return format("%s of %s", counted(json_array_size(orphans), "package"),
		      text_at(first, "owner.login"));
}

/*
 * Sends the request for each package, and prints `done` for it, unless that is NULL. A refusal,
 * such as a name that is taken, does not hold up the other packages.
 */
static void post_each(const json_t *orphans, const char *action, const json_t *body,
		      const char *done)
{
	size_t i, refused = 0;
	json_t *orphan;

	json_array_foreach(orphans, i, orphan) {
		const char *path = format("%s" ORPHANS "/%s/%s", done != NULL ? "" : "dry-run/",
					  text_at(orphan, "id"), action);
		struct response r = http_send("POST", with_force(path),
					      body != NULL ? as_json(body) : NULL, NULL);

		if (r.status == 403 || r.status == 404 || r.status == 409) {
			notice("packhouse: %s: %s", orphan_name(orphan), error_message(&r));
			refused++;
			continue;
		}
		http_check(&r);
		if (done != NULL)
			show_result(orphan, "%s %s", done, orphan_name(orphan));
	}
	if (refused > 0)
		fail("cannot %s %zu of %s", action, refused,
		     counted(json_array_size(orphans), "package"));
}

void orphan_restore(void)
{
	const json_t *orphans = select_orphans(false);
	const json_t *body =
		pack("{ss,ss*}", "new_owner", operand(1), "name", option("--name"));

	if (option("--name") != NULL && json_array_size(orphans) > 1)
		usage_error("--name applies to a single package, OWNER/NAME");
	owner_path(operand(1)); /* fails if there is no such account */
	if (is_dry_run())
		post_each(orphans, "restore", body, NULL);
	confirm(orphans,
		"%s will belong to %s, and will be private, without the former roles, links "
		"and aliases.",
		describe(orphans), operand(1));
	post_each(orphans, "restore", body, "restored");
}

void orphan_purge(void)
{
	const json_t *orphans = select_orphans(true);

	if (is_dry_run())
		post_each(orphans, "purge", NULL, NULL);
	confirm(orphans, "%s will be permanently deleted.", describe(orphans));
	post_each(orphans, "purge", NULL, "purged");
}
