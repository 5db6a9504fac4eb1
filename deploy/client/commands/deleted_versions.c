/* `packhouse version restore`, `version purge`, `version deletions` and `retention undo`. */
#include <unistd.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int IDS_MAX = 1000; /* in one request */

static json_t *deletion_runs(void)
{
	json_t *runs = get(format("%s/versions/deletion-runs", package_path(operand(0))));

	if (json_is_false(member(json_array_get(runs, 0), "complete")))
		notice("packhouse: the list of deletions is incomplete, because %s has "
		       "too many deleted versions",
		       operand(0));
	return runs;
}

static const char *as_deleter(const json_t *run)
{
	if (json_array_size(member(run, "rules")) > 0)
		return format("rule %s", as_enumeration(member(run, "rules")));
	return json_is_true(member(run, "automatic")) ? "(automatic cleanup)"
						      : text_at(run, "deleted_by.login");
}

void version_deletions(void)
{
	show_list(deletion_runs(),
		  COLUMNS(COLUMN("RUN", "id"), COLUMN("DELETED", "deleted_at"),
			  {"BY", "", as_deleter}, COLUMN("VERSIONS", "versions"),
			  COLUMN("INCLUDING", "tags")));
}

/*
 * The newest run that has restorable versions. After it is restored or purged, that is an older
 * run, so a script that repeats the command must not be able to confirm it.
 */
static json_t *last_run(void)
{
	const json_t *run = json_array_get(deletion_runs(), 0);
	const char *id = text_at(run, "id");

	if (run == NULL)
		fail("%s has no recorded deletion whose versions are still restorable",
		     operand(0));
	notice("packhouse: the last restorable deletion is the run %s, at %s", id,
	       text_at(run, "deleted_at"));
	if (!is_dry_run() && (option("--yes") != NULL || !isatty(STDIN_FILENO)))
		fail("--run last must be confirmed on a terminal, without --yes, because "
		     "repeating the command would select an older deletion; "
		     "give --run %s instead",
		     id);
	return member(run, "id");
}

static json_t *read_conditions(void)
{
	json_t *conditions =
		pack("{sO* ss* ss* sO*}", "tags", option_list("--tag"), "deleted_since",
		     option_time("--since", -1), "run", option("--run"), "all",
		     option("--all") != NULL ? json_true() : NULL);
	size_t count = json_object_size(conditions) + (operand(1) != NULL);

	if (count == 0 || (count > 1 && (operand(1) != NULL || option("--all") != NULL)))
		usage_error(
			"give either versions, or --all, or any of --tag, --since and --run");
	if (equal(option("--run"), "last"))
		json_object_set(conditions, "run", last_run());
	return conditions;
}

/* Sends a request page by page, and adds the responses to `total`. */
static void send_pages(const char *below, const char *verb, json_t *body, json_t *total)
{
	const char *path = format("%s/%s", below, verb);
	bool dry_run = json_is_true(member(total, "dry_run"));
	size_t pages = 0;

	json_object_set(body, "dry_run", json_boolean(dry_run));
	if (equal(verb, "purge"))
		json_object_set(body, "force", json_boolean(option("--force") != NULL));
	do {
		const json_t *page = request("POST", path, body);
		size_t count = json_array_size(member(page, "images"));

		json_array_extend(member(total, "images"), member(page, "images"));
		json_array_extend(member(total, "refused"), member(page, "refused"));
		add_freed(total, page);
		if (string_at(page, "exempt_until") != NULL)
			json_object_set(total, "exempt_until", member(page, "exempt_until"));
		if (!dry_run && count > 0)
			record_change(format("%sd %s", verb, counted(count, "image")));
		json_object_set(body, "cursor", member(page, "cursor"));
		count_page(&pages);
	} while (string_at(body, "cursor") != NULL);
}

/* Selects `versions` in the run of `conditions`, or else uses all of `conditions`. */
static json_t *send_selection(const char *verb, const json_t *versions, json_t *conditions,
			      bool dry_run)
{
	json_t *total = pack("{s[] s[] sb}", "images", "refused", "dry_run", dry_run);
	const char *path = format("%s/versions", package_path(operand(0)));

	if (json_array_size(versions) == 0)
		send_pages(path, verb, conditions, total);
	for (size_t i = 0; i < json_array_size(versions);) {
		json_t *ids = pack("[]");

		for (size_t end = i + IDS_MAX; i < end && i < json_array_size(versions); i++)
			json_array_append(ids, member(json_array_get(versions, i), "id"));
		send_pages(
			path, verb,
			pack("{sO sO*}", "ids", ids, "run", json_object_get(conditions, "run")),
			total);
	}
	return total;
}

/* The list of runs is limited, so this asks for the run's images. */
static void require_run(const char *verb, const char *run)
{
	const json_t *plan = send_selection(verb, NULL, pack("{ss}", "run", run), true);

	if (json_array_size(member(plan, "images")) +
		    json_array_size(member(plan, "refused")) ==
	    0)
		fail("%s has no restorable images of the run %s: the ID is wrong or "
		     "incomplete, or the run was already restored or purged. "
		     "`packhouse version deletions %s` lists the runs",
		     operand(0), run, operand(0));
}

static const char *as_remark(const json_t *image)
{
	static const char *const reasons[][2] = {
		{"revoked", "revoked; name this version to include it"},
		{"needed", "a live or restorable index lists it"},
		{"deferred", "its deletion is deferred"},
		{"held", "a cluster holds it; --force overrides this"},
		{"protected", "it had a protected tag; --force overrides this"},
		{"blocked", "a block keeps it; --force overrides this"},
		{"purged", "it was purged"},
		{"package_deleted", "its package is deleted; restore that first"},
		{"transferred", "its package has another owner, who can restore it"},
		{"pushed_again", "it was pushed again, and keeps the tags of that push"},
		{"quota", "it would exceed a quota; free space or raise the quota"},
	};

	for (size_t i = 0; i < countof(reasons); i++)
		if (equal(string_at(image, "reason"), reasons[i][0]))
			return format("skipped: %s", reasons[i][1]);
	return member(image, "tags_in_use") != NULL
		       ? format("without %s, now on another version",
				text_at(image, "tags_in_use"))
		       : text_at(image, "reason");
}

/* A request does not know the images of the next one, so it would give their tags away. */
static json_t *last_holders_first(const json_t *images)
{
	json_t *first = pack("[]"), *last = pack("[]"), *image;
	size_t i;

	json_array_foreach(images, i, image)
		json_array_append(member(image, "tags_in_use") == NULL ? first : last, image);
	json_array_extend(first, last);
	return first;
}

static void mention_exemption(const json_t *result)
{
	if (string_at(result, "exempt_until") != NULL)
		notice("Unless you change the retention rules, they can delete these images "
		       "again after %s.",
		       text_at(result, "exempt_until"));
}

static void apply_to_deleted(const char *verb, const char *warning)
{
	json_t *conditions = read_conditions(), *named = pack("[]"), *rows = pack("[]");
	json_t *plan, *images, *done;
	size_t count, refused;

	for (size_t i = 1; operand(i) != NULL; i++)
		json_array_append(named, find_version(operand(0), operand(i), true));
	plan = send_selection(verb, named, conditions, true);
	images = member(plan, "images");
	count = json_array_size(images);
	refused = json_array_size(member(plan, "refused"));
	json_array_extend(rows, images);
	json_array_extend(rows, member(plan, "refused"));
	if (option("--json") == NULL && count + refused > 0)
		print_table(rows,
			    COLUMNS(COLUMN("ID", "id"), {"DIGEST", "name", as_short_digest},
				    COLUMN("TAGS", "tags"), COLUMN("PARTS", "parts"),
				    {"REMARK", "", as_remark}));
	if (refused > 0 && operand(1) != NULL)
		fail("%s cannot be %sd (%s); nothing was changed", counted(refused, "version"),
		     verb, text_at(json_array_get(member(plan, "refused"), 0), "reason"));
	if (count + refused == 0 && option("--run") != NULL)
		require_run(verb, text_at(conditions, "run"));
	if (count == 0) {
		show_result(plan, "there is nothing to %s in %s", verb, operand(0));
		return;
	}
	mention_freed(plan);
	mention_exemption(plan);
	confirm(plan, "%s of %s will be %sd.%s", counted(count, "image"), operand(0), verb,
		warning);
	/* The IDs ensure that only the confirmed images are affected. */
	done = send_selection(verb, last_holders_first(images), conditions, false);
	json_array_extend(member(done, "refused"), member(plan, "refused"));
	count = json_array_size(member(done, "images"));
	show_result(done, "%sd %s of %s%s", verb, counted(count, "image"), operand(0),
		    count < json_array_size(rows)
			    ? format(", and skipped %zu", json_array_size(rows) - count)
			    : "");
}

void version_restore(void)
{
	const json_t *version;

	/* A single version needs no confirmation. */
	if (operand(1) == NULL || operand(2) != NULL || is_dry_run()) {
		apply_to_deleted("restore", "");
		return;
	}
	read_conditions();
	version = find_version(operand(0), operand(1), true);
	show_result(request("POST",
			    format("%s/versions/%s/restore", package_path(operand(0)),
				   encoded(text_at(version, "id"))),
			    NULL),
		    "restored %s@%s", operand(0), text_at(version, "name"));
}

void version_purge(void)
{
	apply_to_deleted("purge", " This cannot be undone.");
}

/* Prints the images, or after the real request only those that have a remark. */
static json_t *send_undo(bool dry_run)
{
	json_t *total = pack("{s[] s[] sb}", "images", "refused", "dry_run", dry_run);
	json_t *rows = pack("[]"), *image;
	size_t i;

	send_pages(format("%s/retention/runs/%s", target_path(operand(0)), encoded(operand(1))),
		   "restore", pack("{}"), total);
	json_array_foreach(member(total, "images"), i, image)
		if (dry_run || member(image, "tags_in_use") != NULL)
			json_array_append(rows, image);
	json_array_extend(rows, member(total, "refused"));
	if (option("--json") == NULL && json_array_size(rows) > 0)
		print_table(rows,
			    COLUMNS(COLUMN("PACKAGE", "package"),
				    {"DIGEST", "name", as_short_digest}, COLUMN("TAGS", "tags"),
				    COLUMN("RULE", "rule"), {"REMARK", "", as_remark}));
	return total;
}

void retention_undo(void)
{
	json_t *result;
	size_t count;

	if (strchr(operand(0), '/') != NULL)
		usage_error("give OWNER without a package; `packhouse version restore --run` "
			    "undoes a run in one package");
	result = send_undo(true);
	count = json_array_size(member(result, "images"));
	mention_exemption(result);
	if (count > 0 || is_dry_run()) {
		confirm(result, "%s of %s will be restored.", counted(count, "image"),
			operand(0));
		result = send_undo(false);
	}
	show_result(result, "restored %s of %s",
		    counted(json_array_size(member(result, "images")), "image"), operand(0));
	count = json_array_size(member(result, "refused"));
	if (count > 0)
		fail("%s could not be restored; after you remove the cause, repeat the command",
		     counted(count, "image"));
}
