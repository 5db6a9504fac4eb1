/*
 * Pages of forge APIs. Each page is parsed, reduced to the fields that the readers use, and
 * cached in that form with its ETag.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/forges/client/fetch_private.h"
#include "metadb/forges/client/json_repair.h"
#include "proto/base/log.h"
#include "proto/compute/compute.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/fetch.h"

constexpr int KEPT_READINGS = 5; /* including reads that failed partway */
constexpr int NESTING_MAX = 100; /* jansson recurses, and a task's stack is small */

void fetch_begin(struct fetch *f)
{
	const char *url;
	json_t *page;
	void *next;

	if (f->pages == NULL)
		f->pages = json_object();
	json_object_foreach_safe(f->pages, next, url, page)
	{
		if (json_integer_value(json_object_get(page, "reading")) <
		    f->reading - KEPT_READINGS)
			json_object_del(f->pages, url);
	}
	f->reading++;
	f->elements = 0;
	f->broken = 0;
}

/*
 * The fields that the readers and fetch_app.c use. Dropping the fifty or so others saves
 * memory in long lists.
 */
static const char *const read_members[] = {"access_level",
					   "account",
					   "active",
					   "assignment",
					   "default_repository_permission",
					   "description",
					   "expires_at",
					   "full_path",
					   "homepage",
					   "html_url",
					   "id",
					   "includes_all_repositories",
					   "internal",
					   "is_admin",
					   "is_owner",
					   "login",
					   "membership_state",
					   "name",
					   "namespace",
					   "parent",
					   "path_with_namespace",
					   "permission",
					   "permissions",
					   "privacy",
					   "private",
					   "prohibit_login",
					   "public_repos",
					   "repository_selection",
					   "role",
					   "roles",
					   "shared_with_groups",
					   "slug",
					   "source_url",
					   "state",
					   "suspended_at",
					   "token",
					   "total_private_repos",
					   "units_map",
					   "username",
					   "visibility",
					   "web_url",
					   "website"};
#define READ_MEMBERS countof(read_members)

static void drop_unused_fields(json_t *object)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(object, next, key, value)
	{
		size_t i = 0;

		while (i < READ_MEMBERS && strcmp(read_members[i], key) != 0)
			i++;
		if (i == READ_MEMBERS)
			json_object_del(object, key);
	}
}

struct parsing {
	struct fetch *fetch;
	const char *url;
	json_t *body; /* NULL: it is not JSON, and fetch_error() has the reason */
};

static bool within_interactive_bounds(struct fetch *f, const char *url, size_t len)
{
	struct arena *a = arena_new();
	const char *why;
	int rc = strict_json_bounds(a, f->body, len, INTERACTIVE_VALUES_MAX, &why);

	if (rc < 0)
		fetch_fail(f, rc, "%s: %s", url, why);
	arena_free(a);
	return rc == 0;
}

static void parse_body(void *arg)
{
	struct parsing *p = arg;
	struct fetch *f = p->fetch;
	size_t len = json_repair(f->body, f->len), i;
	int line = json_line_deeper_than(f->body, len, NESTING_MAX);
	json_error_t error;
	json_t *each;

	if (line > 0) {
		fetch_fail(f, 0, "%s: line %d: more than %d levels of nesting", p->url, line,
			   NESTING_MAX);
		return;
	}
	if (f->interactive && !within_interactive_bounds(f, p->url, len))
		return;
	p->body = json_loadb(f->body, len, JSON_REJECT_DUPLICATES, &error);
	if (p->body == NULL)
		fetch_fail(f, 0, "%s: line %d: %s", p->url, error.line, error.text);
	if (f->interactive)
		return;
	drop_unused_fields(p->body);
	json_array_foreach(p->body, i, each)
		drop_unused_fields(each);
}

/* Caches a response for the next read, if it has an ETag. */
static void cache_page(struct fetch *f, const char *url, json_t *body)
{
	if (f->pages != NULL && f->response.etag[0] != '\0')
		json_object_set_new(f->pages, url,
				    json_pack("{s:s, s:s, s:I, s:O, s:I}", "etag",
					      f->response.etag, "next", f->response.next,
					      "total", (json_int_t)f->response.total, "body",
					      body, "reading", f->reading));
}

/*
 * The ETag to send for a cached page, or "". An ETag covers only the body, so a full last page
 * still matches after the list has grown by another page.
 */
static const char *etag_of(const struct fetch *f, const json_t *kept)
{
	if (kept == NULL || (json_string_length(json_object_get(kept, "next")) == 0 &&
			     json_array_size(json_object_get(kept, "body")) >= f->page_size))
		return "";
	return json_string_value(json_object_get(kept, "etag"));
}

int await_fetch_json(struct fetch *f, const char *url, json_t **out)
{
	struct parsing parsing = {.fetch = f, .url = url};
	json_t *kept = json_object_get(f->pages, url);
	int rc = await_fetch_url(f, url, etag_of(f, kept));

	if (rc < 0)
		return rc;
	if (f->response.partial && !f->interactive)
		return fetch_fail(f, ERR_DENIED,
				  "%s: the list is incomplete; authorize the token for the "
				  "organization's single sign-on",
				  url);
	if (rc == 304) {
		*out = json_incref(json_object_get(kept, "body"));
		if (f->response.next[0] == '\0')
			snprintf(f->response.next, sizeof(f->response.next), "%s",
				 json_string_value(json_object_get(kept, "next")));
		if (f->response.total < 0)
			f->response.total =
				(long)json_integer_value(json_object_get(kept, "total"));
		json_object_set_new(kept, "reading", json_integer(f->reading));
		return 0;
	}
	rc = await_compute(f->len, parse_body, &parsing);
	if (rc < 0)
		return fetch_fail(f, rc, "%s: cannot parse the response: %s", url,
				  err_text(rc));
	*out = parsing.body;
	if (*out == NULL)
		return ERR_PROTOCOL;
	cache_page(f, url, *out);
	return 0;
}

int await_fetch_object(struct fetch *f, struct arena *a, const char *path, json_t **out)
{
	const char *url = arena_printf(a, "%s/%s", f->url, path);
	int rc = await_fetch_json(f, url, out);

	if (rc < 0)
		return rc;
	arena_own_json(a, *out);
	return json_is_object(*out)
		       ? 0
		       : fetch_fail(f, ERR_PROTOCOL, "%s: expected a JSON object", url);
}

static void note_page_size(struct fetch *f, size_t size)
{
	if (size > 0 && size < f->page_size)
		f->page_size = size;
}

static int await_add_page(struct fetch *f, const char *url, json_t *list)
{
	json_t *page;
	int rc = await_fetch_json(f, url, &page);

	if (rc < 0)
		return rc;
	f->elements += json_array_size(page);
	if (!json_is_array(page) || json_array_extend(list, page) < 0)
		rc = fetch_fail(f, ERR_PROTOCOL, "%s: expected a JSON array", url);
	else if (json_array_size(page) == 0 && f->response.total > (long)json_array_size(list))
		rc = fetch_fail(f, ERR_PROTOCOL, "%s: received only %zu of %ld entries", url,
				json_array_size(list), f->response.total);
	else if (f->response.next[0] != '\0' || f->response.total > (long)json_array_size(list))
		note_page_size(f, json_array_size(page));
	json_decref(page);
	if (f->pages != NULL && f->elements > FETCH_ELEMENTS_MAX) {
		f->response.status = 0; /* not the fault of this list */
		rc = fetch_fail(f, ERR_LIMIT,
				"%s: the lists have more than %d entries in total", url,
				FETCH_ELEMENTS_MAX);
	}
	return rc;
}

/* The next page must be on the same host, because the token is sent with it. NULL: it is
 * elsewhere. */
static const char *next_url(struct fetch *f, struct arena *a)
{
	const char *host = strstr(f->url, "://"), *next = f->response.next;
	size_t origin = 0;

	if (host != NULL)
		origin = (size_t)(host + 3 - f->url) + strcspn(host + 3, "/");
	if (next[0] == '/' && next[1] != '/')
		return arena_printf(a, "%.*s%s", (int)origin, f->url, next);
	if (strncmp(next, f->url, origin) == 0 && next[origin] == '/')
		return arena_strdup(a, next);
	return NULL;
}

int await_fetch_list(struct fetch *f, struct arena *a, const char *path, json_t **out)
{
	const char *first = arena_printf(a, "%s/%s", f->url, path), *url = first;
	const int64_t deadline = clock_now_ms() + FETCH_TIMEOUT_MS;
	json_t *list = arena_own_json(a, json_array());

	note_page_size(f, strtoul(strrchr(path, '=') + 1, NULL, 10));
	for (int pages = 1; pages <= FETCH_PAGES_MAX; pages++) {
		int rc = await_add_page(f, url, list);

		if (rc < 0)
			return rc;
		if (f->response.next[0] != '\0') {
			url = next_url(f, a);
		} else if (f->response.total > (long)json_array_size(list)) {
			/* Some Gitea lists have a total count but no link to the next page. */
			url = arena_printf(a, "%s%spage=%d", first,
					   strchr(first, '?') == NULL ? "?" : "&", pages + 1);
		} else {
			*out = list;
			return 0;
		}
		if (url == NULL)
			return fetch_fail(
				f, ERR_PROTOCOL,
				"cannot fetch the next page, because its link would send the "
				"token outside the API's URL: %.200s",
				f->response.next);
		if (f->interactive &&
		    (pages == INTERACTIVE_PAGES_MAX || clock_now_ms() > deadline)) {
			log_warn("forge's list is too long or too slow, so the rest is ignored",
				 "url=\"%s\" pages=%d", first, pages);
			*out = list;
			return 0;
		}
	}
	return fetch_fail(f, ERR_LIMIT, "%s: more than %d pages", path, FETCH_PAGES_MAX);
}
