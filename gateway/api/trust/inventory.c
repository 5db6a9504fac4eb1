/*
 * GET …/inventory and …/policy/violations, for a package, an owner or the whole registry. Both
 * are searches of trust/inventory.sql. Version numbers are compared here.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/packages/package_filter.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/slots.h"
#include "gateway/api/trust/policy_document.h"
#include "gateway/api/trust/security.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "metadb/trust/policies.h"
#include "metadb/trust/reports.h"
#include "proto/compute/compute.h"
#include "proto/model/version_order.h"
#include "proto/settings/settings.h"
#include "proto/settings/value.h"

#define RESOURCE "Inventory"
#define DIGITS	 "0123456789"
constexpr int UNSCANNED_MAX = 1000;
constexpr int VERSION_MAX = 128;
constexpr int64_t PULLED_WITHIN_MAX_MS = (int64_t)3650 * 86400 * 1000;

static struct api_slots searches = {
	.what = "inventory searches", .total = 2, .per_caller = 1, .wait_ms = 10000};

/* Copies a text parameter to the search, if it was sent. */
static void read_text(struct request *rq, json_t *search, const char *name)
{
	if (request_query(rq, name) != NULL)
		json_object_set_new(search, name, json_string(request_query(rq, name)));
}

static int read_flag(struct request *rq, json_t *search, const char *name)
{
	bool set = false;
	int status = api_query_flag(rq, RESOURCE, name, &set);

	if (set)
		json_object_set_new(search, name, json_true());
	return status;
}

static int read_filters(struct request *rq, json_t *search)
{
	const char *within = request_query(rq, "pulled_within");
	int status = read_flag(rq, search, "running");
	int64_t ms;

	if (status == 0)
		status = read_flag(rq, search, "tagged");
	if (status == 0)
		status = read_flag(rq, search, "in_use");
	if (status != 0 || within == NULL)
		return status;
	if (duration_parse(within, 0, &ms) < 0 || ms == 0 || ms > PULLED_WITHIN_MAX_MS)
		return api_json_wrong(rq, RESOURCE, "pulled_within",
				      "[duration_invalid] must be a duration of up to 3650 "
				      "days, such as 30d or 12h");
	json_object_set_new(search, "pulled_within", json_integer(ms));
	return 0;
}

/*
 * The version without an epoch and a leading "go" or "v", or NULL if it is not a number. A
 * tilde marks a pre-release in Debian and RPM versions, as a hyphen does for version_order().
 */
static const char *comparable_version(struct arena *a, const char *text)
{
	size_t digits = strspn(text, DIGITS);
	char *copy;

	if (digits > 0 && text[digits] == ':')
		text += digits + 1;
	text += strncmp(text, "go", 2) == 0 ? 2 : *text == 'v' || *text == 'V';
	if (!isdigit((unsigned char)*text))
		return NULL;
	copy = arena_strdup(a, text);
	for (char *c = strchr(copy, '~'); c != NULL; c = strchr(c, '~'))
		*c = '-';
	return copy;
}

static int read_subject(struct request *rq, json_t *search)
{
	bool component = request_query(rq, "component") != NULL;
	const char *below = request_query(rq, "below");

	if (component == (request_query(rq, "vulnerability") != NULL))
		return api_json_wrong(rq, RESOURCE, "component",
				      component ? "cannot be combined with vulnerability"
						: "[value_required] "
						  "is required, unless vulnerability is given");
	if (!component && (below != NULL || request_query(rq, "type") != NULL))
		return api_json_wrong(rq, RESOURCE, below != NULL ? "below" : "type",
				      "[component_required] can be used only with component");
	if (!component && !vulnerability_id_valid(request_query(rq, "vulnerability")))
		return api_json_wrong(rq, RESOURCE, "vulnerability",
				      "[vulnerability_invalid] must be one complete ID, such "
				      "as CVE-2021-44228");
	if (below != NULL && (strlen(below) > VERSION_MAX || strpbrk(below, ", *<=>") != NULL ||
			      comparable_version(rq->arena, below) == NULL))
		return api_json_wrong(
			rq, RESOURCE, "below",
			"[version_number_invalid] must be a version number, such as 2.17.0");
	read_text(rq, search, "component");
	read_text(rq, search, "type");
	read_text(rq, search, "vulnerability");
	return 0;
}

struct search_job {
	struct arena *arena;
	json_t *search;
	const char *below;
	const char **versions;
	int count;
	const char *text; /* the result */
};

/* Lists the versions to exclude rather than those to find, so that none is missed. */
static void print_search(void *arg)
{
	struct search_job *job = arg;
	json_t *others = json_array();

	for (int i = 0; i < job->count; i++) {
		const char *version = comparable_version(job->arena, job->versions[i]);

		if (version != NULL && version_order(version, job->below) >= 0)
			json_array_append_new(others, json_string(job->versions[i]));
	}
	json_object_set_new(job->search, "other_versions", others);
	job->text = json_print(job->arena, job->search);
}

static int await_search_text(struct request *rq, json_t *search, const char **out)
{
	const char *component = json_string_value(json_object_get(search, "component"));
	const char *below = request_query(rq, "below");
	struct search_job job = {.arena = rq->arena, .search = search};
	int rc = 0;

	if (component != NULL && below != NULL) {
		job.below = comparable_version(rq->arena, below);
		rc = job.count =
			await_inventory_versions(rq->worker->metadb, rq->arena, component,
						 request_query(rq, "type"), &job.versions);
	}
	if (rc >= 0)
		rc = await_compute((size_t)job.count * VERSION_MAX, print_search, &job);
	*out = job.text;
	return rc;
}

/* The ID of a cursor is the package, and its word is "BEFORE.UNSCANNED". */
static int read_cursor(struct request *rq, bool counts, struct inventory_position *out)
{
	const char *text = request_query(rq, "cursor");
	struct cursor cursor;
	int64_t unscanned;
	char *end;

	*out = (struct inventory_position){.unscanned = counts ? 0 : -1};
	if (text == NULL || *text == '\0')
		return 0;
	if (cursor_read(rq->arena, text, &cursor) == 0) {
		out->package_id = cursor.id;
		out->before = strtoll(cursor.word, &end, 10);
		unscanned = *end == '.' ? strtoll(end + 1, &end, 10) : -1;
		if (*end == '\0' && out->before >= 0 && unscanned >= 0 &&
		    unscanned <= UNSCANNED_MAX) {
			out->unscanned = counts ? (int32_t)unscanned : -1;
			return 0;
		}
	}
	return api_json_wrong(rq, RESOURCE, "cursor",
			      "must be the cursor of the previous page");
}

static const char *print_cursor(struct arena *a, const struct inventory_position *at)
{
	const char *word = arena_printf(a, "%lld.%d", (long long)at->before,
					at->unscanned < 0 ? 0 : at->unscanned);

	return at->package_id == 0 ? NULL
				   : cursor_print(a, &(struct cursor){at->package_id, word});
}

static json_t *former_names_json(struct request *rq, const char *text)
{
	json_t *names = text != NULL ? json_loads(text, 0, NULL) : NULL, *name;
	size_t i;

	json_array_foreach(names, i, name)
		api_matches_add_urls(rq, json_object_get(name, "matches"));
	return names;
}

struct page_job {
	struct request *rq;
	const char *matches;
	const char *former_names; /* NULL unless it is the first page of violations */
	struct inventory_position next;
	bool violations;
	int status;
};

static void reply_page(void *arg)
{
	struct page_job *job = arg;
	json_t *matches = json_loads(job->matches, 0, NULL);

	if (matches == NULL) {
		job->status = reply_failure(job->rq, ERR_PROTOCOL, "reading an inventory page");
		return;
	}
	api_matches_add_urls(job->rq, matches);
	job->status = api_json_reply(
		job->rq, 200,
		json_pack("{s:o, s:o*, s:o, s:o*, s:s?}", "matches", matches, "former_names",
			  former_names_json(job->rq, job->former_names), "unscanned",
			  job->next.unscanned < 0 ? json_null()
						  : json_integer(job->next.unscanned),
			  "stale", job->violations ? NULL : json_boolean(job->next.stale),
			  "cursor", print_cursor(job->rq->arena, &job->next)));
}

/* Selects the packages. Site administrators search all of an owner's, but need a role on a
 * single package like any other caller. */
static int await_owner_scope(struct request *rq, json_t *search, struct inventory_query *q)
{
	struct retention_owner owner;
	int status = await_api_owner(rq, &owner);

	q->namespace_id = owner.account_id;
	q->package_id = owner.package_id;
	q->reader =
		(struct package_reader){rq->caller->account_id, rq->caller->token_id, false};
	if (status != 0)
		return status;
	if (q->package_id != 0) {
		if (auth_has_package_role(rq))
			return 0;
		if (json_object_get(search, "running") != NULL)
			return reply_api_error(rq, 403,
					       "[package_member_required package] You must "
					       "have a role on the package %s and the scope "
					       "read:packages to search for its running "
					       "images",
					       rq->repo.full);
		q->reader = (struct package_reader){};
		return await_api_reports_require(rq);
	}
	q->reader.whole = auth_reads_site(rq);
	return q->reader.whole
		       ? 0
		       : await_auth_check_restriction(rq, q->namespace_id,
						      rq->org != NULL ? rq->org->account.login
								      : rq->caller->login);
}

static int await_readable_scope(struct request *rq, json_t *search, struct inventory_query *q)
{
	struct security_scope scope;
	int status = await_api_security_scope(rq, &scope);

	*q = (struct inventory_query){.reader = scope.reader,
				      .namespace_id = scope.namespace_id};
	if (!scope.public_reports)
		json_object_set_new(search, "private_reports", json_true());
	return status;
}

typedef int scope_reader(struct request *rq, json_t *search, struct inventory_query *q);

static void release_json(void *json)
{
	json_decref(json);
}

static int await_search(struct request *rq, scope_reader *await_scope, bool violations)
{
	struct page_job job = {.rq = rq, .violations = violations};
	struct inventory_query q;
	json_t *search = json_object();
	int64_t size = API_PAGE_SIZE;
	int rc, status = violations ? 0 : read_subject(rq, search);

	arena_defer(rq->arena, release_json, search);
	if (status == 0)
		status = read_filters(rq, search);
	if (status == 0)
		status = api_query_number(rq, "Page", "per_page", API_PAGE_MAX, &size);
	if (status == 0)
		status = read_cursor(rq, !violations, &job.next);
	if (status == 0)
		status = await_scope(rq, search, &q);
	if (status == 0)
		status = await_api_slot(rq, &searches);
	if (status != 0)
		return status;
	q.limit = size > 0 ? (int32_t)size : API_PAGE_SIZE;
	q.stale_ms = rq->worker->set->gateway_scan_stale;
	rc = await_search_text(rq, search, &q.search);
	if (rc == 0 && violations && job.next.package_id == 0)
		rc = await_guarded_aliases(
			rq->worker->metadb, rq->arena,
			&(struct retention_owner){q.namespace_id, q.package_id}, q.search,
			&job.former_names);
	if (rc == 0)
		rc = await_inventory_page(rq->worker->metadb, rq->arena, &q, &job.next,
					  &job.matches);
	if (rc == 0)
		rc = await_compute(strlen(job.matches) + (job.former_names != NULL
								  ? strlen(job.former_names)
								  : 0),
				   reply_page, &job);
	return rc < 0 ? reply_failure(rq, rc, "searching the inventory") : job.status;
}

int api_inventory_get(struct request *rq)
{
	return await_search(rq, await_owner_scope, false);
}

int api_inventory_search(struct request *rq)
{
	int status = api_is_admin_route(rq) ? 0 : api_package_filter_scope(rq);

	return status != 0 ? status : await_search(rq, await_readable_scope, false);
}

int api_policy_violations(struct request *rq)
{
	return await_search(rq, await_owner_scope, true);
}
