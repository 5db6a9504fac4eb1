/* Collects the import's results, and prints the summary or the dry run's plan. */
#include "deploy/client/import/import.h"
#include "deploy/client/progress.h"

constexpr int EXAMPLES_MAX = 3;
constexpr int ID_DIGITS = 12;

static const char *const NOT_IMPORTED[] = {
	[KIND_GITHUB] = ("per-package permissions and download counts, "
			 "which GitHub's API does not expose"),
	[KIND_HUB] = "teams, collaborators and pull counts",
	[KIND_HARBOR] = "replication rules, labels, scan results and pull counts",
	[KIND_REGISTRY] = "permissions, which the source registry does not expose",
};

struct totals totals;
static size_t counts[RESULT_SKIPPED + 1];
static json_t *results[RESULT_SKIPPED + 1];
static json_int_t adopted_layers, copied_layers, copied_bytes;
static json_t *plan;
static json_t *revoked, *logins, *absent, *deleted;
static json_t *unchecked;			/* by ID */
static json_t *dated_by_build;			/* names of packages */
static json_t *planned_blobs, *adoptable_blobs; /* sizes by digest */

void begin_report(void)
{
	for (int result = 0; result <= RESULT_SKIPPED; result++)
		results[result] = pack("[]");
	plan = pack("[]");
	revoked = pack("[]");
	logins = pack("{}");
	absent = pack("[]");
	deleted = pack("[]");
	unchecked = pack("{}");
	dated_by_build = pack("[]");
	planned_blobs = pack("{}");
	adoptable_blobs = pack("{}");
}

const char *image_name(const struct repository *r, const json_t *image)
{
	const char *tag = string_at(image, "tag");

	return format("%s%c%s", r->package, tag != NULL ? ':' : '@',
		      or_else(tag, text_at(image, "digest")));
}

void report_result(enum result result, const char *subject, const char *reason)
{
	counts[result]++;
	if (reason != NULL)
		json_array_append(results[result],
				  pack("{ss ss}", "image",
				       *subject != '\0' ? subject : source.address.host,
				       "reason", reason));
	else if (option("--json") != NULL && !is_dry_run())
		json_array_append(results[result], pack("s", subject));
}

void report_skipped(const char *subject, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	report_result(RESULT_SKIPPED, subject, arena_vprintf(invocation.arena, fmt, args));
	va_end(args);
}

void report_unchecked(const char *subject, const json_t *state, const char *fmt, ...)
{
	const char *reason, *id;
	bool is_accepted;
	va_list args;

	va_start(args, fmt);
	reason = arena_vprintf(invocation.arena, fmt, args);
	va_end(args);
	if (!is_verification()) {
		report_result(RESULT_SKIPPED, subject, reason);
		return;
	}
	id = format("%.*s", ID_DIGITS, fingerprint(pack("[ssO?]", subject, reason, state)) + 4);
	if (json_object_get(unchecked, id) != NULL)
		return;
	is_accepted = strstr(format(",%s,", as_text(option_list("--accept-unchecked"))),
			     format(",%s,", id)) != NULL;
	json_object_set(unchecked, id,
			pack("{ss ss ss sb}", "id", id, "image",
			     *subject != '\0' ? subject : source.address.host, "reason", reason,
			     "accepted", is_accepted));
	if (!is_accepted)
		report_result(RESULT_FAILED, subject, format("unchecked (%s): %s", id, reason));
}

void report_absent(const char *subject, const char *what)
{
	json_array_append(absent, pack("{ss ss}", "image", subject, "reason", what));
}

void report_deleted(const char *image, const char *reason)
{
	json_array_append(deleted, pack("{ss ss}", "image", image, "reason", reason));
}

void report_revoked(const char *subject, const char *grantee, const char *grant,
		    bool is_removed)
{
	json_array_append(revoked,
			  pack("{ss ss ss sb}", "image",
			       *subject != '\0' ? subject : source.address.host, "grantee",
			       grantee, "reason", grant, "removed", is_removed));
}

void report_login(const char *name, const char *reason)
{
	if (is_verification())
		json_object_update_missing(
			logins, pack("{s{ss ss}}", name, "image", name, "reason", reason));
}

void report_unlisted(const struct repository *r, size_t images)
{
	if (images > 0)
		report_result(RESULT_FAILED, r->package,
			      format("%s did not list the referrers of %zu images",
				     source.address.host, images));
}

bool check_reply(const char *subject, struct reply reply)
{
	if (reply.error != NULL)
		report_result(RESULT_SKIPPED, subject, reply.error);
	return reply.error == NULL;
}

void report_progress(double fraction)
{
	draw_progress("import", (double)copied_bytes, (double)totals.finished + fraction,
		      (double)totals.repositories);
}

void report_batch(struct repository *r, const json_t *report)
{
	bool is_first = adopted_layers + copied_layers == 0;

	json_object_update(r->blobs, member(report, "blobs"));
	json_object_update(adoptable_blobs, member(report, "adoptable"));
	r->quota_left = integer_at(report, "quota_left");
	r->versions_left = integer_at(report, "versions_left");
	adopted_layers = add_count(adopted_layers, member(report, "adopted_blobs"));
	copied_layers = add_count(copied_layers, member(report, "copied_blobs"));
	copied_bytes = add_count(copied_bytes, member(report, "copied_size"));
	if (option("--in-place") != NULL && is_first && adopted_layers == 0 &&
	    copied_layers > 0)
		notice("warning: no layer has been imported in place so far. Check that %s is "
		       "the rootdirectory of %s, and that both registries use the same bucket",
		       option("--in-place"), source.address.host);
}

/* Repositories are imported one at a time, so only the last name can be that of `r`. */
static bool is_dated_by_build(const struct repository *r)
{
	json_t *last = json_array_get(dated_by_build, json_array_size(dated_by_build) - 1);

	return equal(r->package, json_string_value(last));
}

void report_dated_by_build(const struct repository *r)
{
	if (!is_dated_by_build(r))
		json_array_append(dated_by_build, pack("s", r->package));
}

static const char *size_text(json_int_t bytes)
{
	return as_size(pack("I", bytes));
}

/* Returns the bytes that the import adds to the owner so far, with each blob counted once. */
static json_int_t add_to_owner(const struct repository *r)
{
	json_int_t sum = integer_at(r->owner, "planned_size");
	const char *digest;
	json_t *size;

	json_object_update_missing(r->owner, pack("{s{}}", "planned"));
	json_object_foreach(r->blobs, digest, size)
		if (json_object_get(member(r->owner, "planned"), digest) == NULL)
			sum = add_count(sum, size);
	json_object_update(member(r->owner, "planned"), r->blobs);
	json_object_set(r->owner, "planned_size", pack("I", sum));
	return sum;
}

void report_plan(const struct repository *r)
{
	json_int_t added = r->quota_left > 0 ? add_to_owner(r) : 0;
	json_t *digests = pack("{}"), *image;
	size_t i;

	json_object_update(planned_blobs, r->blobs);
	json_array_append(plan, pack("{ss ss si si si si sI ss? sb}", "package", r->package,
				     "from", r->name, "tags", r->tags, "new", r->wanted_tags,
				     "added", r->wanted_tags - r->moved, "moved", r->moved,
				     "size", sum_values(r->blobs), "visibility",
				     string_at(r->listed, "visibility"), "dated_by_build",
				     is_dated_by_build(r)));
	if (added > r->quota_left)
		notice("warning: %s may exceed a quota: %s is left, and the import adds up to "
		       "%s to %s",
		       r->package, size_text(r->quota_left), size_text(added),
		       text_at(r->owner, "name"));
	json_array_foreach(r->wanted, i, image)
		json_object_set(digests, text_at(image, "digest"), json_true());
	if (r->versions_left > 0 && json_object_size(digests) > (size_t)r->versions_left)
		notice("warning: %s may exceed a quota: it has room for %lld of the %zu images",
		       r->package, r->versions_left, json_object_size(digests));
}

static int compare_notes(const void *left, const void *right)
{
	const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
	int order = strcmp(text_at(a, "image"), text_at(b, "image"));

	return order != 0 ? order : strcmp(text_at(a, "reason"), text_at(b, "reason"));
}

static void print_notes(const json_t *unsorted, const char *heading)
{
	json_t *notes = sorted_array(unsorted, compare_notes), *note;
	size_t width = 0, i;

	if (json_array_size(notes) > 0)
		printf("\n%s\n", heading);
	json_array_foreach(notes, i, note)
		width = MAX(width, strlen(text_at(note, "image")));
	json_array_foreach(notes, i, note)
		if (i == 0 || !json_equal(note, json_array_get(notes, i - 1)))
			print_line("  %-*s  %s", (int)width, text_at(note, "image"),
				   text_at(note, "reason"));
}

static void print_revoked(void)
{
	json_t *removed = pack("[]"), *remaining = pack("[]"), *grant;
	size_t i;

	json_array_foreach(revoked, i, grant)
		json_array_append(true_at(grant, "removed") ? removed : remaining, grant);
	print_notes(removed, "Revoked at the source, and removed here:");
	print_notes(remaining,
		    option("--prune") == NULL ? "Revoked at the source, but still granted "
						"here (pass --prune or --keep-access):"
		    : is_dry_run() ? "Revoked at the source, and would be removed here:"
				   : "Revoked at the source, but still granted here:");
}

static void print_untagged(void)
{
	if (copies_untagged())
		print_line("Untagged manifests that %s imported, including the platforms of "
			   "indexes: %lld.",
			   is_dry_run() ? "would be" : "were", totals.untagged);
	else if (!source_lists_untagged())
		puts("Untagged images cannot be listed. They are copied only if a tagged image "
		     "refers to them.");
	else if (totals.untagged_skipped > 0)
		print_line("Untagged manifests that %s %lld. Omit --tagged-only to copy them.",
			   is_dry_run() ? "would be left out: up to" : "were left out:",
			   totals.untagged_skipped);
}

static void print_dated_by_build(void)
{
	size_t count = json_array_size(dated_by_build);
	json_t *examples = pack("[]");

	if (count == 0)
		return;
	for (size_t i = 0; i < MIN(count, EXAMPLES_MAX); i++)
		json_array_append(examples, json_array_get(dated_by_build, i));
	print_line("The source reports no push time for images in %s: %s%s",
		   counted(count, "package"), as_enumeration(examples),
		   count > EXAMPLES_MAX ? ", ..." : ".");
	puts("Their created_at is the build time, if that is known. Review scripts that delete "
	     "versions by age.");
}

/* What no comparison can find, or NULL. */
static const char *unlisted_content(void)
{
	if (!source.hides_referrers)
		return NULL;
	return format("Harbor does not list signatures whose image is in another "
		      "repository or deleted. "
		      "%s`--signatures REPOSITORY` searches a "
		      "repository for those of the listed images.",
		      source.withholds_referrers ? "From Harbor 2.11 on, " : "");
}

static void print_unlisted_content(void)
{
	if (unlisted_content() != NULL)
		puts(unlisted_content());
}

static void print_plan(void)
{
	if (json_array_size(plan) == 0) {
		puts("Nothing would be copied.");
	} else {
		print_table(plan, COLUMNS(COLUMN("PACKAGE", "package"), COLUMN("FROM", "from"),
					  COLUMN("TAGS", "tags"), COLUMN("NEW", "added"),
					  COLUMN("MOVED", "moved"), {"SIZE", "size", as_size},
					  COLUMN("VISIBILITY", "visibility")));
		printf(estimates_sizes()
			       ? "\nUp to %s would be copied; shared "
				 "layers are counted for each image.\n"
			       : "\n%s would be copied; shared layers are counted once.\n",
		       size_text(sum_values(planned_blobs)));
		if (option("--in-place") != NULL)
			print_line("Layers that would be imported in place: %zu (%s). SIZE "
				   "does not include them.",
				   json_object_size(adoptable_blobs),
				   size_text(sum_values(adoptable_blobs)));
	}
	if (counts[RESULT_SAME] > 0)
		print_line("Tags that are already imported: %zu.", counts[RESULT_SAME]);
	print_untagged();
	print_dated_by_build();
	print_notes(results[RESULT_FAILED], "Cannot be imported:");
	print_notes(results[RESULT_SKIPPED], "Would be skipped:");
	print_revoked();
}

static void print_summary(void)
{
	print_line("Copied %s. %zu %s already imported, %zu failed.",
		   counted(counts[RESULT_COPIED], "tag"), counts[RESULT_SAME],
		   counts[RESULT_SAME] == 1 ? "was" : "were", counts[RESULT_FAILED]);
	if (option("--in-place") != NULL)
		print_line("Layers: %lld imported in place, %lld copied.", adopted_layers,
			   copied_layers);
	if (copies_untagged())
		print_untagged();
	print_dated_by_build();
	print_notes(results[RESULT_FAILED], "Failed (run the command again to retry):");
	print_notes(results[RESULT_SKIPPED], "Skipped:");
	print_revoked();
	printf("\nNot imported: %s.\n", NOT_IMPORTED[source.kind]);
	print_unlisted_content();
	if (!copies_untagged())
		print_untagged();
}

static json_t *summary_json(void)
{
	json_t *layers = pack("{sI sI}", "adopted", adopted_layers, "copied", copied_layers);

	return pack("{sO sO sO sO sO ss sO* sO? sO? sO ss*}", "copied", results[RESULT_COPIED],
		    "revoked", revoked, "same", results[RESULT_SAME], "failed",
		    results[RESULT_FAILED], "left", results[RESULT_SKIPPED], "not_told",
		    NOT_IMPORTED[source.kind], "layers",
		    option("--in-place") != NULL ? layers : NULL, "untagged",
		    copies_untagged() ? pack("I", totals.untagged) : NULL, "untagged_skipped",
		    source_lists_untagged() && !totals.has_unlisted
			    ? pack("I", totals.untagged_skipped)
			    : NULL,
		    "dated_by_build", dated_by_build, "not_listed", unlisted_content());
}

static json_t *values_of(json_t *object)
{
	json_t *values = pack("[]"), *value;
	const char *key;

	json_object_foreach(object, key, value)
		json_array_append(values, value);
	return values;
}

static void print_findings(const json_t *accepted)
{
	print_line("Identical tags: %zu. Untagged images compared: %lld.", counts[RESULT_SAME],
		   totals.untagged_compared);
	print_notes(absent, "Absent at the source too:");
	print_notes(deleted, "No longer listed at the source, but still here:");
	print_notes(results[RESULT_SKIPPED], "Different here:");
	print_notes(values_of(logins), "These logins will stop working:");
	if (source.kind != KIND_HARBOR)
		puts("\nNo login of the source works here. Its "
		     "users and permissions were not compared.");
	print_notes(accepted, "Not checked, and accepted:");
	print_notes(results[RESULT_FAILED], "Missing or not checked:");
	print_revoked();
}

static bool print_verification(void)
{
	size_t problems = counts[RESULT_FAILED] + json_array_size(revoked), pending;
	json_t *accepted = pack("[]"), *ids = pack("[]"), *item, *sums;
	const char *id;

	json_object_foreach(unchecked, id, item) {
		json_array_append(ids, member(item, "id"));
		if (true_at(item, "accepted"))
			json_array_append(accepted, item);
	}
	pending = json_array_size(ids) - json_array_size(accepted);
	sums = pack("{sI sI sI sI sI}", "present",
		    totals.present + (json_int_t)counts[RESULT_SAME], "absent",
		    (json_int_t)json_array_size(absent), "unchecked",
		    (json_int_t)json_array_size(ids), "accepted",
		    (json_int_t)json_array_size(accepted), "other_problems",
		    (json_int_t)(problems - pending));
	if (option("--json") != NULL) {
		print_json(pack("{sb sI sI sO sO sO sO sO sO sO sO sO* ss*}", "passed",
				problems == 0, "tags", (json_int_t)counts[RESULT_SAME],
				"untagged", totals.untagged_compared, "failed",
				results[RESULT_FAILED], "revoked", revoked, "left",
				results[RESULT_SKIPPED], "logins", values_of(logins), "absent",
				absent, "deleted", deleted, "unchecked", values_of(unchecked),
				"totals", sums, "source_writable",
				source.is_writable ? json_true() : NULL, "not_listed",
				unlisted_content()));
		return problems == 0;
	}
	print_findings(accepted);
	if (source.is_writable)
		puts("\nThe source is not read-only, so this check "
		     "does not cover later pushes.");
	if (pending > 0)
		printf("\nIf you can do without the unchecked items, add this "
		       "option:\n  --accept-unchecked %s\n",
		       as_text(ids));
	if (problems > 0)
		printf("\nDo not turn off the source: %s.\n", counted(problems, "problem"));
	else
		printf("\nNo %simage is missing, and none is more visible "
		       "than at the source without a decision here.\n",
		       json_array_size(accepted) > 0 || source.hides_referrers ? "checked "
									       : "");
	print_unlisted_content();
	print_line("Present here: %s. Absent at the source too: %s. Unchecked: "
		   "%s (%s accepted). Missing, or other problems: %s.",
		   text_at(sums, "present"), text_at(sums, "absent"),
		   text_at(sums, "unchecked"), text_at(sums, "accepted"),
		   text_at(sums, "other_problems"));
	return problems == 0;
}

bool print_report(void)
{
	bool passed = counts[RESULT_FAILED] == 0;

	if (is_verification())
		passed = print_verification();
	else if (writes_config() && option("--json") != NULL)
		for (size_t i = 0; i < json_array_size(results[RESULT_FAILED]); i++)
			notice("packhouse: %s",
			       as_json(json_array_get(results[RESULT_FAILED], i)));
	else if (writes_config())
		print_notes(results[RESULT_FAILED], "The file is incomplete:");
	else if (option("--json") != NULL)
		print_json(is_dry_run() ? plan : summary_json());
	else if (is_dry_run())
		print_plan();
	else
		print_summary();
	if (option("--json") != NULL && is_dry_run() && !is_verification() &&
	    json_array_size(revoked) > 0)
		notice("revoked at the source: %s",
		       as_json(revoked)); /* the plan is an array */
	flush_output();
	return passed;
}
