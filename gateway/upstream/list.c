/*
 * Follows the pages of a list. A registry may announce the next page in a Link header, or
 * leave it to the client to continue after a full page with `last`. It may also ignore `n` and
 * `last`, or reject them.
 */
#include "gateway/upstream/list.h"

#include <string.h>

#include "proto/compute/compute.h"
#include "proto/outgoing/outgoing.h"

constexpr int PAGE_SIZE = 1000;
constexpr int PAGES_MAX = 1000;
constexpr int PAGE_BYTES_MAX = 32 << 20; /* gcr.io does not page, and describes every digest */

struct pager {
	struct worker *worker;
	struct upstream_list *list;
	struct arena *arena; /* of the current page */
	struct upstream_response *response;
	const char *last; /* the name after which the current page was requested, or NULL */
	bool sized;	  /* the first page was requested with `n`, and none had a link */

	struct slice text;
	struct arena *json_arena;
	json_t *json;
	int parse_error;
};

static void free_page(void *arg)
{
	arena_free(((struct pager *)arg)->arena);
}

/* `url` and `last` may be NULL, or point into the current page. */
static int await_request_page(struct pager *p, const char *url, const char *last)
{
	struct upstream_request request = p->list->request;
	struct arena *a = arena_new();
	int rc;

	request.url = url == NULL ? NULL : arena_strdup(a, url);
	p->last = last == NULL ? NULL : arena_strdup(a, last);
	if (p->sized)
		request.path = arena_printf(a, "%s?n=%d%s%s", request.path, PAGE_SIZE,
					    last == NULL ? "" : "&last=",
					    last == NULL ? "" : uri_escape(a, last, ""));
	if (p->arena != NULL)
		arena_free(p->arena);
	p->arena = a;
	rc = await_upstream(p->worker, a, &request, &p->response);
	p->list->anonymous |= p->response->anonymous;
	return rc;
}

static void parse(void *arg)
{
	struct pager *p = arg;

	p->parse_error = upstream_page_parse(p->json_arena, (char *)p->text.data, p->text.len,
					     p->list->key, &p->json);
}

static int await_read_page(struct pager *p, const json_t **items)
{
	int rc = p->response->status == 200
			 ? await_upstream_read_all(p->response, PAGE_BYTES_MAX, &p->text)
			 : upstream_reject(p->response, NULL);

	if (rc < 0)
		return rc;
	p->json_arena = compute_arena(p->arena, p->text.len);
	rc = await_compute(p->text.len, parse, p);
	if (rc < 0)
		return rc;
	if (p->parse_error < 0)
		return upstream_reject(p->response, "sent an invalid or oversized list of %s",
				       p->list->key);
	*items = json_object_get(p->json, p->list->key);
	return 0;
}

/* distribution rejects an `n` above its limit, and Amazon ECR a `last` that is not its own. */
static bool rejects_query(const struct pager *p)
{
	return p->sized && (p->response->status == 400 || p->response->status == 405);
}

/* Returns the name to continue after, if the page is full and `last` has had an effect. */
static const char *next_last(const struct pager *p, const json_t *items)
{
	const char *last = json_string_value(json_array_get(items, PAGE_SIZE - 1));

	if (!p->sized || last == NULL || json_array_size(items) != PAGE_SIZE)
		return NULL;
	return p->last != NULL && strcmp(last, p->last) == 0 ? NULL : last;
}

static int await_read_pages(struct pager *p)
{
	size_t count = 0;

	for (int pages = 1;; pages++) {
		const char *url = upstream_next_page(p->response), *last;
		const json_t *items = NULL;
		int rc = await_read_page(p, &items);

		count += json_array_size(items);
		if (rc == 0 && (count > UPSTREAM_LIST_MAX || pages > PAGES_MAX))
			rc = upstream_reject(
				p->response,
				"lists more than %d %s, or more than %d pages of them",
				UPSTREAM_LIST_MAX, p->list->key, PAGES_MAX);
		if (rc == 0)
			rc = p->list->await_page(p->arena, items, p->list->arg);
		p->sized &= url == NULL;
		last = next_last(p, items);
		if (rc != 0 || (url == NULL && last == NULL))
			return rc;
		rc = await_request_page(p, url, last);
		if (rc < 0)
			return rc;
		if (rejects_query(p)) { /* such a registry sends a link if it has more */
			p->response->status = 200;
			return 0;
		}
	}
}

int await_upstream_list(struct worker *w, struct arena *a, struct upstream_list *list,
			struct upstream_response **out)
{
	struct pager *p = arena_alloc(a, sizeof(*p));
	int rc;

	*p = (struct pager){
		.worker = w, .list = list, .sized = strcmp(list->key, "manifests") != 0};
	arena_defer(a, free_page, p);
	rc = await_request_page(p, NULL, list->last);
	if (rc == 0 && rejects_query(p)) {
		p->sized = false;
		rc = await_request_page(p, NULL, NULL);
	}
	if (rc == 0 && p->response->status < 400)
		rc = await_read_pages(p);
	*out = p->response;
	return rc;
}
