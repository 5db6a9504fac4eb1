/* `packhouse import`: copies the images of another registry, with their settings. */
#include <stdlib.h>

#include "deploy/client/handlers.h"
#include "deploy/client/import/import.h"

/* `targets` has the source of each package so far. */
static bool claim_package(const struct repository *r, json_t *targets)
{
	const char *other = json_string_value(json_object_get(targets, r->package));
	const json_t *versions = member(r->listed, "version_count");

	if (strchr(r->package, '/') == NULL)
		report_unchecked(r->name, versions,
				 "a package needs an owner: import %s/%s with `--to OWNER`",
				 source.address.origin, r->name);
	else if (!repository_valid(r->package, strlen(r->package)))
		report_unchecked(r->name, versions,
				 "%s is not a valid package name: copy it to another name with "
				 "`skopeo copy --all`",
				 r->package);
	else if (other != NULL)
		report_unchecked(r->name, versions,
				 "%s is already the target of %s: use a different --to for %s",
				 r->package, other, r->name);
	else
		return json_object_set(targets, r->package, member(r->listed, "name")) == 0;
	return false;
}

static struct repository new_repository(json_t *listed)
{
	return (struct repository){.listed = listed,
				   .name = text_at(listed, "name"),
				   .package = string_at(listed, "package"),
				   .push_times = pack("{}"),
				   .update_times = pack("{}"),
				   .sizes = pack("{}"),
				   .untagged = pack("[]"),
				   .wanted = pack("[]"),
				   .unordered = pack("[]"),
				   .tag_names = pack("{}"),
				   .digests = pack("{}"),
				   .manifests = pack("{}"),
				   .gaps = pack("{}"),
				   .blobs = pack("{}")};
}

static void find_target(struct repository *r)
{
	r->owner = find_owner(first_segment(r->package));
	r->target =
		pack("{ss ss* ss*}", "source", r->name, "package",
		     member(r->owner, "path") != NULL ? after_first_segment(r->package) : NULL,
		     "in_place", option("--in-place"));
}

static void finish_repository(struct repository *r, const char *error)
{
	if (error != NULL)
		report_result(RESULT_FAILED, r->package, error);
	if (is_verification()) {
		account_for_missing(r);
	} else if (error == NULL) {
		copy_repository(r);
		count_skipped_untagged(r);
	}
	save_records();
}

static void import_repository(json_t *listed, json_t *targets)
{
	struct repository r = new_repository(listed);
	const char *error;

	if (r.package == NULL || !claim_package(&r, targets))
		return;
	find_target(&r);
	if ((error = string_at(r.owner, "error")) != NULL) {
		report_result(RESULT_FAILED, r.package, error);
		if (!is_dry_run() || is_verification())
			return;
	}
	if ((error = compare_repository(&r)) == NULL) {
		account_for_repository(&r);
		error = check_visibility(&r);
	}
	finish_repository(&r, error);
}

static void import_signatures(const json_t *search)
{
	struct repository r = new_repository(member(search, "listed"));
	const char *error;

	find_target(&r);
	r.some_tag = string_at(search, "some_tag");
	r.subjects = signature_subjects(search);
	if ((error = search_signatures(&r)) == NULL)
		account_for_search(&r, search);
	if (error == NULL && json_array_size(r.wanted) > 0 && !is_verification())
		error = check_visibility(&r);
	finish_repository(&r, error);
}

static void reject_combinations(void)
{
	static const struct {
		const char *option, *others[7];
	} conflicts[] = {
		{"--prune", {"--keep-access"}},
		{"--tagged-only", {"--untagged", "--in-place", "--verify"}},
		{"--verify",
		 {"--prune", "--keep-access", "--create-users", "--robot-tokens",
		  "--robot-secrets", "--replace"}},
		{"--write-config",
		 {"--prune", "--keep-access", "--verify", "--robot-tokens", "--robot-secrets",
		  "--dry-run", "--signatures"}},
	};

	for (size_t i = 0; i < countof(conflicts); i++)
		for (size_t k = 0; k < sizeof(conflicts[i].others) / sizeof(char *) &&
				   conflicts[i].others[k] != NULL;
		     k++)
			if (option(conflicts[i].option) != NULL &&
			    option(conflicts[i].others[k]) != NULL)
				usage_error("%s cannot be combined with %s",
					    conflicts[i].option, conflicts[i].others[k]);
	if (option("--accept-unchecked") != NULL && !is_verification())
		usage_error("--accept-unchecked applies only to --verify");
}

static void select_site(void)
{
	static const char *const harbor_only[] = {"--issuer", "--robot-tokens",
						  "--robot-secrets", "--write-config"};

	if (source.kind == KIND_HARBOR) {
		source.site = &harbor_site;
		source.site->check_options();
		return;
	}
	for (size_t i = 0; i < countof(harbor_only); i++) {
		if (option(harbor_only[i]) == NULL)
			continue;
		if (source.probe_error != NULL)
			fail("cannot reach %s: %s", source.address.origin, source.probe_error);
		usage_error("%s applies only to Harbor, and %s is not Harbor", harbor_only[i],
			    source.address.host);
	}
	if (is_verification() && harbor_site.was_imported() && !source_is_harbor() &&
	    source.probe_error == NULL)
		fail("%s was imported as Harbor, but no longer responds as Harbor. If the name "
		     "now points to this registry, check Harbor at its new address",
		     source.address.host);
}

static void delete_credentials(void)
{
	delete_rule();
	revoke_owner_tokens();
}

void import_migrate(void)
{
	begin_session(delete_credentials);
	migrate_records();
	end_session();
}

void command_import(void)
{
	json_t *repositories, *searches, *listed, *targets = pack("{}");
	size_t i;

	reject_combinations();
	invocation.is_dry_run = is_verification();
	select_source();
	begin_report();
	begin_session(delete_credentials);
	migrate_records();
	delete_abandoned_rules();
	select_site();
	repositories = list_sources();
	if (source.site != NULL)
		source.site->configure(repositories);
	searches = begin_inventory(repositories);
	totals.repositories = json_array_size(repositories);
	json_array_foreach(repositories, totals.finished, listed) {
		struct arena *outer = begin_scope();

		report_progress(0);
		import_repository(listed, targets);
		end_scope(outer);
	}
	totals.repositories += json_array_size(searches);
	json_array_foreach(searches, i, listed) {
		struct arena *outer = begin_scope();

		import_signatures(listed);
		totals.finished++;
		end_scope(outer);
	}
	if (source.site != NULL && !writes_config())
		source.site->finish();
	finish_inventory(repositories, targets);
	end_session();
	if (!print_report())
		exit(1);
}
