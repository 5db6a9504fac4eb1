/*
 * Searching packages by linked repository, creator, time of change, and words of name and
 * description: in a repository, of an owner (gateway/api/packages/package_list.c), or in the
 * whole registry, there also with images, people and organizations.
 */
#include <ctype.h>
#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/object.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/package_filter.h"
#include "gateway/api/packages/package_query.h"
#include "gateway/api/packages/search_text.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/slots.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/time.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repositories.h"
#include "proto/model/name.h"

constexpr int ACCOUNTS_MAX = 12;

/* Each page of a sorted list reads all of the caller's packages. */
static struct api_slots sorted_lists = {
	.what = "sorted package lists", .total = 4, .per_caller = 2, .wait_ms = 10000};

static int invalid(struct request *rq, const char *field)
{
	return api_json_invalid(rq, "Package", field, "invalid");
}

bool api_package_query_wanted(struct request *rq)
{
	static const char *const names[] = {"after", "q", "repository", "creator", "since"};

	for (size_t i = 0; i < countof(names); i++)
		if (request_query(rq, names[i]) != NULL)
			return true;
	return false;
}

/* `q` needs at least one letter or digit. */
static int read_text(struct request *rq, struct package_query *q)
{
	const char *text = request_query(rq, "q");
	size_t i = 0;

	q->text = text;
	if (text == NULL)
		return 0;
	while (text[i] != '\0' && !isalnum((unsigned char)text[i]) && !(text[i] & 0x80))
		i++;
	return text[i] == '\0' ? invalid(rq, "q") : 0;
}

static int read_since(struct request *rq, struct package_query *q)
{
	const char *text = request_query(rq, "since");

	if (text == NULL || rfc3339_parse(text, &q->since) == 0)
		return 0;
	return invalid(rq, "since");
}

static int read_sort(struct request *rq, struct package_query *q)
{
	static const char *const sorts[] = {"size",	    "pulls",   "severity",
					    "tag_severity", "updated", "name"};

	q->sort = request_query(rq, "sort");
	if (q->sort == NULL)
		return 0;
	for (size_t i = 0; i < countof(sorts); i++)
		if (strcmp(q->sort, sorts[i]) == 0)
			return 0;
	return invalid(rq, "sort");
}

static int read_include(struct request *rq, struct package_query *q)
{
	static const char *const parts[] = {"summary"};
	unsigned wanted = 0;
	int status = api_query_words(rq, "Package", "include", parts, 1, &wanted);

	q->summary = wanted != 0;
	q->public_reports = rq->worker->set->gateway_public_reports;
	q->stale_ms = rq->worker->set->gateway_scan_stale;
	return status;
}

/* An account by login: 0, or the status of an error answer; *none: there is no such account. */
static int await_account(struct request *rq, const char *field, int64_t *id, bool *none)
{
	const char *login = request_query(rq, field);
	struct account found;
	int rc;

	if (login == NULL)
		return 0;
	login = login_fold(rq->arena, login, strlen(login));
	if (!organization_name_valid(login, strlen(login)))
		return invalid(rq, field);
	rc = await_account_by_login(rq->worker->metadb, rq->arena, login, &found);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up an account");
	*none = *none || rc < 0;
	if (rc == 0)
		*id = found.id;
	return 0;
}

/* repository=OWNER/NAME. Finds nothing if the caller may not know about the repository. */
static int await_repository(struct request *rq, struct package_query *q, bool *none)
{
	const char *text = request_query(rq, "repository"), *slash, *owner;
	struct repository found;
	int rc;

	if (text == NULL)
		return 0;
	slash = strchr(text, '/');
	if (slash == NULL || !source_repository_valid(slash + 1, strlen(slash + 1)))
		return invalid(rq, "repository");
	owner = login_fold(rq->arena, text, (size_t)(slash - text));
	if (!organization_name_valid(owner, strlen(owner)))
		return invalid(rq, "repository");
	rc = await_repository_find(rq->worker->metadb, rq->arena, rq->caller->account_id, owner,
				   slash + 1, &found);
	if (rc == 0) {
		q->repository_id = found.id;
		rc = await_repository_visible(rq->worker->metadb, api_package_viewer(rq),
					      found.id);
	}
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up a repository");
	*none = *none || rc <= 0;
	return 0;
}

/* Appends a page of what fits. Where the next one begins: id 0: nowhere. 0, or the status of an
 * error answer. */
static int await_page(struct request *rq, const struct package_query *q, bool whole,
		      const struct api_after *after, json_t *list, struct cursor *next)
{
	struct package_reader who = {rq->caller->account_id, rq->caller->token_id, whole};
	struct package_cursor at = {after->cursor.id, after->cursor.word};
	json_t *found, *summaries = NULL;
	int rc = await_package_query(rq->worker->metadb, rq->arena, &who, q, after->size,
				     &found, &at);

	if (rc == 0 && q->summary)
		rc = await_package_summaries(rq->worker->metadb, rq->arena, &who, q, found,
					     &summaries);
	if (rc == 0)
		rc = await_statuses_add(rq->worker->metadb, rq->arena, &who, q, summaries,
					"version_id");
	if (rc < 0)
		return reply_failure(rq, rc, "listing packages");
	for (size_t i = 0; i < json_array_size(found); i++) {
		json_t *package = api_package_json(rq, json_array_get(found, i));

		if (q->summary)
			json_object_set_new(package, "summary",
					    api_object(rq, json_array_get(summaries, i)));
		json_array_append_new(list, package);
	}
	*next = (struct cursor){at.id, at.word};
	return 0;
}

static int await_answer(struct request *rq, const struct package_query *q, bool whole)
{
	json_t *list = json_array();
	struct api_after after;
	struct cursor next;
	int status = api_after_read(rq, &after);

	if (status == 0 && q->sort != NULL)
		status = await_api_slot(rq, &sorted_lists);
	if (status == 0)
		status = await_page(rq, q, whole, &after, list, &next);
	if (status == 0)
		return api_after_reply(rq, list, next.id == 0 ? NULL : &next);
	json_decref(list);
	return status;
}

/* What the query of the request says. *none: nothing can fit. */
static int await_conditions(struct request *rq, struct package_query *q, bool *none)
{
	int status = api_package_filter_visibility(rq, &q->visibilities);

	if (rq->caller->account_id == 0) {
		q->visibilities &= 1u << VISIBILITY_PUBLIC;
		/* Who published something is not told without an account. */
		*none = q->visibilities == 0 || request_query(rq, "creator") != NULL;
	}
	if (status == 0)
		status = read_text(rq, q);
	if (status == 0)
		status = read_since(rq, q);
	if (status == 0)
		status = await_account(rq, "creator", &q->creator_id, none);
	if (status == 0 && q->repository_id == 0)
		status = await_repository(rq, q, none);
	return status;
}

int await_api_package_query(struct request *rq, struct package_query *q, bool whole)
{
	bool none = false;
	int status = await_conditions(rq, q, &none);

	if (status != 0)
		return status;
	return none ? api_json_reply(rq, 200, json_array()) : await_answer(rq, q, whole);
}

/* The packages of all owners, or of the one in the query. */
static int await_everywhere(struct request *rq, bool whole)
{
	struct package_query q = {};
	bool none = false;
	int status = api_package_filter_type(rq, false, &none);

	if (status == 0)
		status = read_sort(rq, &q);
	if (status == 0)
		status = read_include(rq, &q);
	if (status == 0)
		status = await_account(rq, "owner", &q.namespace_id, &none);
	if (status != 0)
		return status;
	return none ? api_json_reply(rq, 200, json_array())
		    : await_api_package_query(rq, &q, whole);
}

int api_package_search(struct request *rq)
{
	int status = api_package_filter_scope(rq);

	return status != 0 ? status : await_everywhere(rq, auth_audits(rq));
}

/* Does the caller see a package of this owner that matches `name`? Then sets the namespace. */
static int await_owner_match(struct request *rq, const char *login, const char *name,
			     struct package_query *q)
{
	struct package_reader who = {rq->caller->account_id, rq->caller->token_id,
				     auth_audits(rq)};
	struct package_query probe = {.visibilities = q->visibilities,
				      .text = *name != '\0' ? name : NULL};
	struct package_cursor at = {0, ""};
	struct account owner;
	json_t *found;
	int rc;

	if (!organization_name_valid(login, strlen(login)))
		return 0;
	rc = await_account_by_login(rq->worker->metadb, rq->arena, login, &owner);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	probe.namespace_id = owner.id;
	rc = await_package_query(rq->worker->metadb, rq->arena, &who, &probe, 1, &found, &at);
	if (rc == 0 && (json_array_size(found) > 0 || at.id != 0))
		q->namespace_id = owner.id;
	return rc;
}

/*
 * Removes the host and the owner from the text. The first segment may be either, or part of a
 * package's name. Only packages that the caller sees decide, so the choice reveals nothing.
 */
static int await_search_owner(struct request *rq, struct search_text *text,
			      struct package_query *q, const char **owner)
{
	for (int segment = 0; segment < 2 && *owner == NULL; segment++) {
		size_t len = strcspn(text->name, "/");
		const char *first = login_fold(rq->arena, text->name, len);
		int rc;

		if (text->name[len] == '\0')
			break;
		rc = await_owner_match(rq, first, text->name + len + 1, q);
		if (rc < 0)
			return reply_failure(rq, rc, "searching packages");
		if (q->namespace_id != 0)
			*owner = first;
		else if (segment > 0 ||
			 (!strpbrk(first, ".:") && strcmp(first, "localhost") != 0))
			break;
		text->name += len + 1;
		text->words += len + 1;
	}
	return 0;
}

/* Replaces a former OWNER/NAME with the current one, if the caller can read that package. */
static int await_former_name(struct request *rq, struct search_text *text,
			     struct package_query *q, const char **owner)
{
	struct package_reader who = {rq->caller->account_id, rq->caller->token_id, false};
	const char *name = *owner != NULL ? arena_printf(rq->arena, "%s/%s", *owner, text->name)
					  : text->name;
	const json_t *row;
	json_t *rows;
	int rc;

	/* Without a version, the text may be the beginning of other names. */
	if (strchr(name, '/') == NULL || (*owner != NULL && *text->version == '\0'))
		return 0;
	rc = await_search_former_name(rq->worker->metadb, rq->arena, &who, name, &rows);
	if (rc < 0)
		return reply_failure(rq, rc, "searching packages");
	if ((row = json_array_get(rows, 0)) == NULL)
		return 0;
	q->namespace_id = row_int(row, "namespace_id");
	*owner = row_text(row, "login");
	text->words = text->name = row_text(row, "name");
	return 0;
}

static json_t *found_image(struct request *rq, const json_t *row)
{
	struct account owner = {.kind = (enum account_kind)row_int(row, "_kind"),
				.login = row_text(row, "_login")};
	bool by_tag = json_is_true(json_object_get(row, "_by_tag"));
	json_t *image = api_object(rq, row);

	json_object_set_new(image, "reference",
			    json_sprintf("%s/%s%c%s", request_host(rq),
					 row_text(row, "package"), by_tag ? ':' : '@',
					 row_text(row, by_tag ? "tag" : "digest")));
	json_object_set_new(image, "html_url",
			    json_string(api_package_html_url(rq, &owner, row_text(row, "_name"),
							     row_int(row, "id"))));
	return image;
}

/* Adds `images`, `deleted_images` and `more_images` to the result. */
static int await_images(struct request *rq, struct package_query q,
			const struct search_text *text, size_t most, json_t *result)
{
	struct package_reader who = {rq->caller->account_id, rq->caller->token_id, false};
	json_t *rows;
	int rc;

	q.text = *text->name != '\0' ? text->name : NULL;
	rc = await_image_search(rq->worker->metadb, rq->arena, &who, &q, text->version,
				(int64_t)most + 1, &rows);
	/* In "deployed 4f2a91c", the words before the commit are not a name. */
	if (rc == 0 && json_array_size(rows) == 0 && q.text != NULL && q.namespace_id == 0 &&
	    strchr(text->words, ' ') != NULL && strchr(q.text, '/') == NULL &&
	    (search_text_is_commit(text->version) || strchr(text->version, ':') != NULL)) {
		q.text = NULL;
		rc = await_image_search(rq->worker->metadb, rq->arena, &who, &q, text->version,
					(int64_t)most + 1, &rows);
	}
	if (rc == 0)
		rc = await_statuses_add(rq->worker->metadb, rq->arena, &who, &q, rows, "id");
	if (rc < 0)
		return reply_failure(rq, rc, "searching images");
	json_object_set_new(result, "more_images", json_boolean(json_array_size(rows) > most));
	for (size_t i = 0; i < json_array_size(rows) && i < most; i++) {
		const json_t *row = json_array_get(rows, i);
		bool deleted = json_is_true(json_object_get(row, "_deleted"));

		json_array_append_new(
			json_object_get(result, deleted ? "deleted_images" : "images"),
			found_image(rq, row));
	}
	return 0;
}

/* Only the first page has images and accounts. Anonymous callers get no accounts. */
int api_search(struct request *rq)
{
	const char *typed = request_query(rq, "q"), *owner = NULL;
	struct search_text text = search_text_parse(rq->arena, typed ?: "", request_host(rq));
	struct package_query q = {};
	struct cursor next = {0, ""};
	struct api_after after;
	bool none = false;
	json_t *result;
	int status = api_package_filter_scope(rq);

	if (status == 0 && typed == NULL)
		status = api_json_invalid(rq, "Package", "q", "missing_field");
	if (status == 0)
		status = read_include(rq, &q);
	if (status == 0)
		status = await_conditions(rq, &q, &none);
	if (status == 0)
		status = api_after_read(rq, &after);
	if (status == 0 && !none)
		status = await_search_owner(rq, &text, &q, &owner);
	if (status == 0 && !none)
		status = await_former_name(rq, &text, &q, &owner);
	if (status != 0)
		return status;
	q.text = owner != NULL && *text.words == '\0' ? NULL : text.words;
	result = json_pack("{s:[], s:[], s:[], s:[], s:b, s:{s:s?, s:s, s:s}}", "packages",
			   "accounts", "images", "deleted_images", "more_images", false,
			   "query", "owner", owner, "name", text.name, "version", text.version);
	if (result == NULL) /* not UTF-8 */
		return invalid(rq, "q");
	if (rq->caller->account_id != 0 && after.cursor.id == 0)
		status = await_api_account_search(rq, typed, ACCOUNTS_MAX,
						  json_object_get(result, "accounts"));
	if (status == 0 && !none && after.cursor.id == 0 && *text.version != '\0')
		status = await_images(rq, q, &text, (size_t)after.size, result);
	if (status == 0 && !none)
		status = await_page(rq, &q, auth_audits(rq), &after,
				    json_object_get(result, "packages"), &next);
	if (status == 0)
		return api_after_reply(rq, result, next.id == 0 ? NULL : &next);
	json_decref(result);
	return status;
}

int api_admin_package_list(struct request *rq)
{
	return await_everywhere(rq, true);
}

int api_repo_package_list(struct request *rq)
{
	struct package_query q = {.repository_id = rq->repository->id};
	bool none = false;
	int status = api_package_filter_scope(rq);

	if (status == 0)
		status = api_package_filter_type(rq, false, &none);
	if (status != 0)
		return status;
	return none ? api_json_reply(rq, 200, json_array())
		    : await_api_package_query(rq, &q, auth_audits(rq));
}
