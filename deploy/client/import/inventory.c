/*
 * Accounts for what the source reports. Each item is present here, missing, absent at the
 * source too, or unchecked. A verification also names the images that the source has deleted.
 */
#include "deploy/client/import/import.h"

/* A search costs one request for each manifest of the source. Unless --signatures names them,
 * the candidates must stay within one of these limits. */
constexpr int SEARCHED_REPOSITORIES_MAX = 3;
constexpr int SEARCH_REQUESTS_MAX = 10000;

/* Precedes the package in the key of a record that has the repository's name. */
#define SOURCE_KEY "source "

static json_t *subjects; /* the set of the source's digests so far; NULL: no search needs it */
static json_t *searches;
static size_t candidates;

json_t *begin_inventory(const json_t *repositories)
{
	json_t *unknown = pack("{}"), *value;
	size_t i;

	json_array_foreach(option_list("--signatures"), i, value)
		json_object_set(unknown, as_text(value), value);
	if ((source.hides_referrers || json_object_size(unknown) > 0) &&
	    !source.withholds_referrers)
		subjects = pack("{}");
	json_array_foreach(repositories, i, value)
		json_object_del(unknown, string_at(value, "name"));
	if (json_object_size(unknown) > 0)
		report_result(
			RESULT_FAILED, json_object_iter_key(json_object_iter(unknown)),
			"--signatures must name a repository of this import, without the host");
	return searches = pack("[]");
}

/*
 * Returns whether the repository may hold hidden signatures: it lists nothing, or it has the
 * tags that older versions of cosign create (sha256-DIGEST.sig) for images that it lacks.
 */
static bool plan_search(const struct repository *r, json_t *known)
{
	bool is_candidate,
		is_named = strstr(format(",%s,", as_text(option_list("--signatures"))),
				  format(",%s,", r->name)) != NULL;
	int foreign_tags = 0;
	const char *tag;
	json_t *value;

	json_object_foreach(r->tag_names, tag, value)
		foreign_tags += strstr(tag, "sha256-") == tag &&
				strspn(tag + 7, "0123456789abcdef") == 64 &&
				json_object_get(known, format("sha256:%.64s", tag + 7)) == NULL;
	is_candidate = source.hides_referrers && (foreign_tags > 0 || r->listed_versions == 0);
	candidates += is_candidate;
	if (is_candidate || is_named)
		json_array_append(searches, pack("{sO sO ss* sb sb}", "listed", r->listed,
						 "known", known, "some_tag", r->some_tag,
						 "is_named", is_named, "has_no_images",
						 is_candidate && foreign_tags == r->tags));
	return is_candidate;
}

static json_t *without_known(json_t *digests, const json_t *search)
{
	json_t *others = pack("{}"), *value;
	const char *digest;

	json_object_update(others, digests);
	json_object_foreach(member(search, "known"), digest, value)
		json_object_del(others, digest);
	return others;
}

json_t *signature_subjects(const json_t *search)
{
	bool is_cheap = candidates <= SEARCHED_REPOSITORIES_MAX ||
			candidates * json_object_size(subjects) <= SEARCH_REQUESTS_MAX;

	return subjects != NULL && (is_cheap || true_at(search, "is_named"))
		       ? without_known(subjects, search)
		       : NULL;
}

static void check_counts(const struct repository *r)
{
	json_int_t counted_versions = integer_at(r->listed, "version_count");

	if (r->listed_tags > r->tags)
		report_unchecked(r->package, r->manifests,
				 "the source's API lists %d tags, but its registry only %d",
				 r->listed_tags, r->tags);
	if (r->listed_versions >= 0 && counted_versions > r->listed_versions)
		report_unchecked(r->package, r->manifests,
				 "the source counts %lld versions, but lists only %d",
				 counted_versions, r->listed_versions);
	if (!source_lists_untagged() && option("--in-place") == NULL)
		report_unchecked(r->package, r->manifests,
				 "the source does not list its untagged images");
}

static const char *damage_key(const struct repository *r, const json_t *image)
{
	return format("damaged %s@%s", r->package, text_at(image, "digest"));
}

/* A verification cannot find this out, because reading the manifest would count as a pull. */
void record_damage(const struct repository *r, const json_t *image)
{
	bool is_damaged = true_at(image, "source_lacks") && !true_at(image, "copied");

	if (is_damaged || find_source_record(damage_key(r, image)) != NULL)
		set_source_record(damage_key(r, image), is_damaged ? "yes" : "no");
}

static void report_damaged(const struct repository *r, const json_t *image, const char *finding)
{
	const char *reason = format("%s. The image is damaged at the source: push it there "
				    "again, delete it there, or accept its loss with --verify",
				    finding);

	if (is_verification())
		report_unchecked(image_name(r, image), member(image, "digest"), "%s", reason);
	else
		report_result(RESULT_FAILED, image_name(r, image), reason);
}

void account_for_failure(const struct repository *r, const json_t *image)
{
	if (true_at(image, "source_lacks"))
		report_damaged(r, image, text_at(image, "message"));
	else
		report_result(true_at(image, "changed") ? RESULT_SKIPPED : RESULT_FAILED,
			      image_name(r, image), text_at(image, "message"));
}

void account_for_missing(const struct repository *r)
{
	json_t *image;
	size_t i;

	json_array_foreach(r->wanted, i, image)
		if (equal(find_source_record(damage_key(r, image)), "yes"))
			report_damaged(r, image,
				       "is missing here: an import could not read all of it");
		else
			report_result(RESULT_FAILED, image_name(r, image),
				      true_at(image, "lost_layers") ? "lacks layers here"
				      : member(image, "current") != NULL
					      ? "has moved at the source"
					      : "is missing here");
}

/* Returns all pages of a list below the package's path. */
static json_t *list_package(const struct repository *r, const char *suffix)
{
	struct reply reply = call_package(r, "GET", suffix, NULL);
	json_t *all = pack("[]");

	for (size_t pages = 0; reply.error == NULL; count_page(&pages)) {
		json_array_extend(all, reply.body);
		if (reply.next_page == NULL)
			return all;
		reply = call_as(owner_token(r->owner), "GET", reply.next_page, NULL);
	}
	if (reply.status != 404)
		report_skipped(r->package, "cannot list what the source has deleted: %s",
			       reply.error);
	return all;
}

static void report_remaining(const struct repository *r, const char *reference,
			     const char *detail)
{
	report_deleted(format("%s%s", r->package, reference),
		       format("is %s%s", r->visibility, detail));
}

/* `listed` is the set of the source's repositories, or NULL if `r` is one of them. */
static void find_deleted_tags(const struct repository *r, const json_t *listed)
{
	json_t *records = load_records(r->package), *gone = pack("{}"), *value;
	const char *tag;
	size_t i;

	json_object_foreach(records, tag, value) {
		char *name = format("%s", as_text(value));
		const char *digest = strsep(&name, " "), *host = strsep(&name, "/");

		if (name != NULL && equal(host, lowercase(source.name)) &&
		    (listed != NULL ? json_object_get(listed, name) == NULL && is_selected(name)
				    : equal(name, r->name) &&
					      json_object_get(r->tag_names, tag) == NULL))
			json_object_set(gone, tag, pack("s", digest));
	}
	records = json_object_size(gone) > 0 ? list_package(r, "/tags?per_page=100") : NULL;
	json_array_foreach(records, i, value)
		if (json_equal(json_object_get(gone, text_at(value, "name")),
			       member(value, "digest")))
			report_remaining(
				r, format(":%s", text_at(value, "name")),
				json_object_get(r->digests, text_at(value, "digest")) != NULL
					? "; the source has deleted only the tag"
					: "");
}

/* These have no records. Platforms go with their index, and so do referrers with a subject that
 * the source lacks, which it may hide. */
static void find_deleted_untagged(const struct repository *r, const json_t *known)
{
	json_t *versions = list_package(r, "/versions?tagged=false&per_page=100&after="),
	       *version;
	size_t i;

	json_array_foreach(versions, i, version)
		if (json_object_get(known, text_at(version, "name")) == NULL &&
		    json_array_size(member(version, "parents")) == 0 &&
		    (string_at(version, "subject") == NULL ||
		     json_object_get(r->manifests, text_at(version, "subject")) != NULL))
			report_remaining(r, format("@%s", text_at(version, "name")),
					 "; it has no tag, and may have been pushed here");
}

static void account_for_manifests(const struct repository *r, json_t *manifests)
{
	const char *digest;
	json_t *state;

	if (r->referrers_refused)
		report_unchecked(
			r->package, r->manifests,
			"%s has refused to list the referrers; check the login's permissions",
			source.address.host);
	if (!is_verification())
		return;
	json_object_foreach(r->gaps, digest, state)
		if (equal(as_text(state), "absent"))
			report_absent(r->package, digest);
		else
			report_unchecked(
				r->package, NULL,
				"%s is not stored here, and the source has not confirmed "
				"its absence",
				digest);
	totals.present += (json_int_t)json_object_size(manifests) + sum_values(manifests);
}

void account_for_repository(const struct repository *r)
{
	json_t *known = pack("{}");
	bool is_empty;

	json_object_update(known, r->digests);
	json_object_update(known, r->manifests);
	json_object_update(subjects, known);
	is_empty = json_object_size(known) == 0 && r->tags == 0;
	if (!plan_search(r, known) && is_empty && is_verification() &&
	    source_lists_untagged() && r->listed_versions == 0)
		report_absent(r->name, "the repository lists no images");
	account_for_manifests(r, r->manifests);
	set_source_record(format(SOURCE_KEY "%s", r->package), r->name);
	if (!is_verification())
		return;
	check_counts(r);
	if (r->visibility == NULL)
		return;
	totals.present += !is_empty;
	find_deleted_tags(r, NULL);
	if (source_lists_untagged() && r->listed_versions >= 0 && !r->referrers_refused)
		find_deleted_untagged(r, known);
}

void account_for_search(const struct repository *r, const json_t *search)
{
	json_t *known = member(search, "known");

	account_for_manifests(r, without_known(r->manifests, search));
	totals.present += json_object_size(known) == 0 && json_object_size(r->manifests) > 0;
	if (source.hides_referrers && (r->subjects == NULL || true_at(search, "has_no_images")))
		report_unchecked(
			r->name, pack("[OO]", known, r->manifests),
			"may hold signatures that the source hides; %s",
			r->subjects != NULL
				? "only those of the listed images were searched for"
			: source.withholds_referrers
				? "Harbor reveals them from version 2.11 on"
				: format("to search for them, pass --signatures %s", r->name));
}

/* Each imported package has a record of its visibility. */
static void find_deleted_repositories(const json_t *repositories, const json_t *targets)
{
	json_t *listed = pack("{}"), *value;
	const char *key;
	size_t i;

	json_array_foreach(repositories, i, value)
		json_object_set(listed, string_at(value, "name"), json_true());
	json_object_foreach(source_records(), key, value) {
		struct repository r = {.package = key + strlen(VISIBILITY_KEY)};
		struct arena *outer;

		if (strstr(key, VISIBILITY_KEY) != key ||
		    json_object_get(targets, r.package) != NULL)
			continue;
		outer = begin_scope();
		r.owner = find_owner(first_segment(r.package));
		r.name = find_source_record(format(SOURCE_KEY "%s", r.package));
		if (member(r.owner, "error") == NULL) {
			r.visibility = or_else(
				string_at(call_package(&r, "GET", "", NULL).body, "visibility"),
				"here");
			find_deleted_tags(&r, listed);
			if (r.name != NULL && is_selected(r.name) &&
			    json_object_get(listed, r.name) == NULL)
				find_deleted_untagged(&r, NULL);
		}
		end_scope(outer);
	}
}

static void check_quota(const json_t *owner)
{
	const char *name = text_at(owner, "name");
	json_t *quota;

	if (member(owner, "path") == NULL ||
	    !(is_verification() || true_at(owner, "has_source_quota")))
		return;
	quota = call_registry("GET", format("%s/quota", text_at(owner, "path")), NULL).body;
	if (json_is_integer(member(quota, "size")) &&
	    integer_at(quota, "used_size") >= integer_at(quota, "size"))
		report_skipped(name,
			       "has used up its quota of %s, so pushes will fail: delete "
			       "images that the source has deleted, or raise it with "
			       "`packhouse quota set %s`",
			       as_size(member(quota, "size")), name);
}

void finish_inventory(const json_t *repositories, json_t *targets)
{
	json_t *owners = pack("{}"), *value;
	const char *key;

	json_object_foreach(targets, key, value)
		json_object_setn(owners, key, strcspn(key, "/"), json_true());
	json_object_foreach(owners, key, value)
		check_quota(find_owner(key));
	if (is_verification())
		find_deleted_repositories(repositories, targets);
}
