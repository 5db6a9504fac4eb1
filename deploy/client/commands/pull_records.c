/* `packhouse package pulls` and `version pulls`. */
#include <ctype.h>
#include <string.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *as_client(const json_t *record)
{
	if (json_is_true(member(record, "codespace")))
		return format("codespace of %s (%s)",
			      or_else(string_at(record, "repository"), "(hidden)"),
			      text_at(record, "account.login"));
	if (string_at(record, "repository") != NULL)
		return format("workflow of %s", text_at(record, "repository"));
	if (json_is_true(member(record, "redacted")) &&
	    string_at(record, "last_address") != NULL)
		return "workflow of (hidden)";
	return format("%s%s", or_else(string_at(record, "account.login"), "(anonymous)"),
		      json_is_true(member(record, "account.deleted")) ? " (deleted)" : "");
}

static const char *as_token(const json_t *record)
{
	if (string_at(record, "last_address") == NULL)
		return "(hidden)";
	return json_is_true(member(record, "merged")) ? "(merged)"
						      : text_at(record, "token_last_eight");
}

static const char *as_digest(const json_t *record)
{
	return format("%s%s", as_short_digest(member(record, "digest")),
		      json_is_true(member(record, "blob")) ? " (layer)" : "");
}

static const char *as_package(const json_t *record)
{
	return format("%s%s", text_at(record, "package"),
		      json_is_true(member(record, "owner.deleted")) ? " (deleted owner)" : "");
}

/*
 * Only the site's route finds deleted owners, and only the package's route admits its admins.
 * The owner's route finds deleted packages.
 */
static const char *records_path(const char *target)
{
	struct full_name p = {target, NULL};
	const char *path;

	if (target == NULL && !reads_site())
		fail("only the token of a site administrator or auditor can search the whole "
		     "site; to search your own packages, run `packhouse package pulls OWNER`");
	if (target != NULL && strchr(target, '/') != NULL)
		p = split_package(target);
	path = with_query(with_query("admin/pull-records", "owner", p.owner), "package",
			  p.name);
	if (target == NULL || (reads_site() && try_get(path) != NULL))
		return path;
	path = with_query(format("%s/pull-records", target_path(p.owner)), "package", p.name);
	if (p.name == NULL || try_get(path) != NULL)
		return path;
	return format("%s/pull-records", package_path(target));
}

/* The value of --from or --to. A date stands for that day at `clock`. */
static const char *period_option(const char *name, const char *clock)
{
	const char *text = option(name);

	if (text != NULL && !isdigit((unsigned char)*text))
		usage_error("%s %s: expected a date such as 2026-01-31, a time such as "
			    "2026-01-31T09:00:00Z, or a duration such as 7d",
			    name, text);
	if (text == NULL || strchr(text, '-') == NULL)
		return option_time(name, -1);
	return strchr(text, 'T') != NULL ? text : format("%sT%sZ", text, clock);
}

static const char *with_filters(const char *path)
{
	label_field("token_last_eight", "--token-last-eight");
	path = with_query(path, "account", option("--account"));
	path = with_query(path, "token_last_eight", option("--token-last-eight"));
	path = with_query(path, "from", period_option("--from", "00:00:00"));
	path = with_query(path, "to", period_option("--to", "23:59:59"));
	return with_query(path, "totals", option("--totals") != NULL ? "true" : NULL);
}

/* Adds one page's total to `totals`. `by_account` indexes that array. */
static void add_total(json_t *totals, json_t *by_account, json_t *part)
{
	static const char *const counts[] = {"record_count", "pull_count", "check_count"};
	json_t *sum = json_object_get(by_account, text_at(part, "account.id"));

	if (sum == NULL) {
		json_object_set(by_account, text_at(part, "account.id"), part);
		json_array_append(totals, part);
		return;
	}
	for (size_t i = 0; i < countof(counts); i++)
		json_integer_set(member(sum, counts[i]),
				 json_integer_value(member(sum, counts[i])) +
					 json_integer_value(member(part, counts[i])));
	if (strcmp(text_at(part, "first_at"), text_at(sum, "first_at")) < 0)
		json_object_set(sum, "first_at", member(part, "first_at"));
	if (strcmp(text_at(part, "last_at"), text_at(sum, "last_at")) > 0)
		json_object_set(sum, "last_at", member(part, "last_at"));
}

/* Combines all pages into one. */
static json_t *read_pages(const char *unfiltered)
{
	const char *path = with_filters(unfiltered);
	json_t *records = pack("[]"), *totals = pack("[]"), *by_account = pack("{}");
	json_t *page = NULL, *until = NULL, *part;
	bool digest_unknown = true;
	size_t pages = 0, i;

	do {
		page = get(with_query(path, "cursor", string_at(page, "cursor")));
		if (until == NULL) /* the first page is the least current */
			until = member(page, "until");
		digest_unknown &= json_is_true(member(page, "digest_unknown"));
		json_array_extend(records, member(page, "records"));
		json_array_foreach(member(page, "totals"), i, part)
			add_total(totals, by_account, part);
		count_page(&pages);
	} while (string_at(page, "cursor") != NULL);
	json_object_set(page, "records", records);
	json_object_set(page, "until", until);
	json_object_set(page, "digest_unknown", json_boolean(digest_unknown));
	if (option("--totals") != NULL)
		json_object_set(page, "totals", totals);
	return page;
}

/* Explains an entry of `omitted`. */
static const char *omission(const char *code)
{
	if (equal(code, "merged_tokens"))
		return "merged records have no token and never match; also search with "
		       "--account";
	if (equal(code, "hidden_tokens"))
		return "records whose token is hidden from you never match; also search with "
		       "--account, or ask a site administrator";
	if (equal(code, "hidden_accounts"))
		return "a mistyped login matches nothing, and another organization's robot may "
		       "match only as --account ORGANIZATION";
	if (equal(code, "transferred_packages"))
		return "a package was transferred with its records; ask its new owner, or have "
		       "a site administrator search the whole site";
	return format("records may be missing (reason: %s)", code);
}

static void list_records(const char *target, const char *digest)
{
	const struct column *columns = COLUMNS(
		{"PACKAGE", "", as_package}, {"DIGEST", "", as_digest}, COLUMN("TAG", "tag"),
		{"CLIENT", "", as_client}, {"TOKEN", "", as_token},
		COLUMN("ADDRESS", "last_address"), COLUMN("FIRST", "first_at"),
		COLUMN("LAST", "last_at"), COLUMN("PULLS", "pull_count"),
		COLUMN("CHECKS", "check_count"), COLUMN("SUBJECT", "subject"));
	json_t *page = read_pages(with_query(with_query(records_path(target), "digest", digest),
					     "per_page", "100"));
	bool names_packages = target == NULL || strchr(target, '/') == NULL;
	json_t *record, *gap, *code;
	size_t i;

	json_array_foreach(member(page, "records"), i, record)
		names_packages |= !equal(as_package(record), target);
	if (option("--json") != NULL)
		show_list(page, columns);
	else if (option("--totals") != NULL)
		show_list(member(page, "totals"),
			  COLUMNS({"CLIENT", "", as_client}, COLUMN("RECORDS", "record_count"),
				  COLUMN("FIRST", "first_at"), COLUMN("LAST", "last_at"),
				  COLUMN("PULLS", "pull_count"),
				  COLUMN("CHECKS", "check_count")));
	else
		show_list(member(page, "records"), names_packages ? columns : columns + 1);
	notice("The records cover %s to %s.", text_at(page, "since"), text_at(page, "until"));
	if (json_is_true(member(page, "digest_unknown")))
		notice("packhouse: warning: %s has no version or record with this digest; the "
		       "digest is wrong, was purged, or belongs to another package",
		       or_else(target, "the registry"));
	json_array_foreach(member(page, "omitted"), i, code)
		notice("packhouse: warning: %s", omission(as_text(code)));
	json_array_foreach(member(page, "gaps"), i, gap)
		notice("packhouse: warning: pulls from %s to %s may be missing (reason: %s)",
		       text_at(gap, "from"), text_at(gap, "to"), text_at(gap, "reason"));
}

void package_pulls(void)
{
	list_records(operand(0), option("--digest"));
}

/* Pull records are readable in more cases than the versions that give a tag its meaning. */
static const char *resolve_version(const char *package, const char *version)
{
	struct full_name p = split_package(package);
	const char *path = format("%s/packages/container/%s/versions?per_page=1",
				  encoded(p.owner), encoded(encoded(p.name)));
	const char *hint = format("Give the full digest. `packhouse package pulls %s --json` "
				  "lists the digests that were pulled.",
				  package);

	if (try_get(format("orgs/%s", path)) == NULL &&
	    try_get(format("users/%s", path)) == NULL) {
		get(records_path(package));
		set_hint(hint);
		fail("cannot look up %s, because %s was deleted or moved, or you may read only "
		     "its pull records",
		     version, package);
	}
	set_hint(hint);
	version = text_at(find_version(package, version, false), "name");
	set_hint(NULL);
	return version;
}

void version_pulls(void)
{
	const char *version = operand(1);

	if (strchr(version, ':') == NULL || strlen(version) < DIGEST_LENGTH)
		version = resolve_version(operand(0), version);
	list_records(operand(0), version);
}
