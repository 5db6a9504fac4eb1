/* `packhouse package pulls` and `version pulls`. */
#include <string.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *as_client(const json_t *record)
{
	if (string_at(record, "repository") != NULL)
		return format("workflow of %s", text_at(record, "repository"));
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

/* Only the owner's route finds deleted packages, and only the other admits their admins. */
static const char *records_path(const char *package)
{
	struct full_name p = split_package(package);
	const char *path =
		with_query(format("%s/pull-records", target_path(p.owner)), "package", p.name);

	return try_get(path) != NULL ? path : format("%s/pull-records", package_path(package));
}

static void list_records(const char *package, const char *digest)
{
	const char *path;
	json_t *records = pack("[]"), *page = NULL, *until = NULL, *gap;
	size_t pages = 0, i;

	path = with_query(with_query(records_path(package), "digest", digest), "per_page",
			  "100");
	do {
		page = get(with_query(path, "cursor", string_at(page, "cursor")));
		if (until == NULL) /* the first page is the least current */
			until = member(page, "until");
		json_array_extend(records, member(page, "records"));
		count_page(&pages);
	} while (string_at(page, "cursor") != NULL);
	json_object_set(page, "records", records);
	json_object_set(page, "until", until);
	show_list(option("--json") != NULL ? page : records,
		  COLUMNS({"DIGEST", "digest", as_short_digest}, COLUMN("TAG", "tag"),
			  {"CLIENT", "", as_client}, {"TOKEN", "", as_token},
			  COLUMN("ADDRESS", "last_address"), COLUMN("FIRST", "first_at"),
			  COLUMN("LAST", "last_at"), COLUMN("PULLS", "pull_count"),
			  COLUMN("CHECKS", "check_count"), COLUMN("SUBJECT", "subject")));
	notice("The records cover %s to %s.", text_at(page, "since"), text_at(page, "until"));
	if (json_is_true(member(page, "digest_unknown")))
		notice("packhouse: warning: %s has no version with this digest; unless it "
		       "was purged, the digest is wrong",
		       package);
	json_array_foreach(member(page, "gaps"), i, gap)
		notice("packhouse: warning: pulls from %s to %s may be missing (reason: %s)",
		       text_at(gap, "from"), text_at(gap, "to"), text_at(gap, "reason"));
}

void package_pulls(void)
{
	list_records(operand(0), NULL);
}

void version_pulls(void)
{
	const char *version = operand(1);

	if (strchr(version, ':') == NULL || strlen(version) < DIGEST_LENGTH)
		version = text_at(find_version(operand(0), version, false), "name");
	list_records(operand(0), version);
}
