/*
 * GET /v2/{name}/tags/list in a cache: upstream's tags, or the stored ones while it is
 * unavailable.
 *
 * Clients expect byte order, but a registry may list its tags in any order, and one sorted page
 * proves nothing about the next. A request for the first page therefore reads the whole list,
 * and the worker keeps it for the following pages. The exception is a list that is too long for
 * that and has been in order so far: upstream then does the paging.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/auth/auth.h"
#include "gateway/registry/handlers.h"
#include "gateway/remote/cache/lookup.h"
#include "gateway/request/page.h"
#include "gateway/upstream/list.h"
#include "proto/compute/compute.h"

#define PREFIX "tags/" /* followed by N/LAST */
constexpr int LONG_LIST_MS = 10000;
constexpr int LONG_LIST_TAGS = UPSTREAM_LIST_MAX * 9 / 10;
constexpr int KEEP_SECONDS = 60; /* or max_age, if that is shorter */
constexpr int KEPT_LISTS = 32;
constexpr size_t KEPT_BYTES = 32 << 20;

struct tag_list {
	struct arena *arena;
	const char *key; /* of the package, the remote's version and the use of its login */
	const char **name;
	size_t count, capacity, bytes;
	int64_t read_ms, duration_ms;
	bool slow;    /* the first page took longer than a client with a fallback waits */
	bool paged;   /* upstream does the paging, so `name` has only the tags of one request */
	bool ordered; /* upstream has sent byte order */
};

static struct tag_list *kept[KEPT_LISTS]; /* the newest first */

struct reader {
	struct lookup *lookup;
	struct page page;
	struct tag_list *list;
	int64_t started_ms;
	int pages;
};

static const struct tag_list *find_kept(const char *key)
{
	for (size_t i = 0; i < KEPT_LISTS && kept[i] != NULL; i++)
		if (strcmp(kept[i]->key, key) == 0)
			return kept[i];
	return NULL;
}

/* Replaces the list with the same key, and frees the oldest ones beyond the limits. */
static void keep(struct tag_list *list)
{
	struct tag_list *before[KEPT_LISTS];
	size_t count = 1, bytes = list->bytes;

	memcpy(before, kept, sizeof(kept));
	memset(kept, 0, sizeof(kept));
	kept[0] = list;
	for (size_t i = 0; i < KEPT_LISTS && before[i] != NULL; i++) {
		if (count < KEPT_LISTS && bytes + before[i]->bytes <= KEPT_BYTES &&
		    strcmp(before[i]->key, list->key) != 0) {
			bytes += before[i]->bytes;
			kept[count++] = before[i];
		} else {
			arena_free(before[i]->arena);
		}
	}
}

static void append(struct tag_list *list, const char *tag)
{
	if (list->count == list->capacity) {
		const char **name = list->name;

		list->capacity = MAX(list->capacity * 2, 64);
		list->name = arena_alloc(list->arena, list->capacity * sizeof(*name));
		list->bytes += list->capacity * sizeof(*name);
		if (name != NULL)
			memcpy(list->name, name, list->count * sizeof(*name));
	}
	list->ordered &= list->count == 0 || strcmp(list->name[list->count - 1], tag) <= 0;
	list->name[list->count++] = arena_strdup(list->arena, tag);
	list->bytes += strlen(tag) + 1;
}

/* Returns 1 to end the list early. */
static int add_page(struct arena *, const json_t *items, void *arg)
{
	struct reader *r = arg;
	struct tag_list *list = r->list;
	int64_t elapsed_ms = clock_now_ms() - r->started_ms;

	r->lookup->responsive = true;
	if (r->pages++ == 0)
		list->slow = elapsed_ms > LOOKUP_STALE_WAIT_MS;
	for (size_t i = 0; i < json_array_size(items); i++) {
		const json_t *item = json_array_get(items, i);
		const char *tag = json_string_value(item);

		if (tag != NULL && tag_valid(tag, json_string_length(item)) &&
		    (!list->paged || strcmp(tag, r->page.last) > 0))
			append(list, tag);
	}
	if (!list->ordered || list->count <= r->page.n)
		return 0;
	return list->paged || (r->pages > 1 && list->count > PAGE_MAX &&
			       (elapsed_ms > LONG_LIST_MS || list->count > LONG_LIST_TAGS));
}

/* Returns like await_fetch, or 1 if it has not read the whole list. */
static int await_read(struct reader *r)
{
	struct manifest_source *s = &r->lookup->source;
	struct upstream_list pages = {
		.request = {.remote = s->remote,
			    .name = s->name,
			    .path = "tags/list",
			    .anonymous = s->anonymous},
		.key = "tags",
		.last = r->list->paged && r->page.last[0] != '\0' ? r->page.last : NULL,
		.await_page = add_page,
		.arg = r};
	int rc = await_upstream_list(s->worker, s->arena, &pages, &s->response);

	if (rc != 0 || s->response->status == 200)
		return rc;
	return upstream_hides(s->response) ? ERR_NOT_FOUND : upstream_reject(s->response, NULL);
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void sort(void *arg)
{
	struct tag_list *list = arg;

	qsort(list->name, list->count, sizeof(*list->name), compare_names);
}

/* Sets the lookup's result to one page of a sorted list. */
static void select_page(struct lookup *l, const struct tag_list *list, const struct page *page)
{
	struct name_list *out = &l->result.tags;
	const char *last = page->last;

	l->result.ref.outcome = CACHE_FETCHED;
	out->name = arena_alloc(l->source.arena, (page->n + 1) * sizeof(*out->name));
	for (size_t i = 0; i < list->count && !out->more; i++) {
		if (strcmp(list->name[i], last) <= 0)
			continue;
		last = list->name[i];
		out->more = out->count == page->n;
		if (!out->more)
			out->name[out->count++] = arena_strdup(l->source.arena, last);
	}
}

/* The client that asked for a long list may have stopped waiting, so its retry counts too. */
static bool can_reuse(const struct tag_list *list, const struct reader *r)
{
	int64_t lifetime_ms = MIN(r->lookup->remote.max_age, KEEP_SECONDS) * INT64_C(1000);

	return !list->paged && r->started_ms - list->read_ms < lifetime_ms &&
	       (r->page.last[0] != '\0' || list->duration_ms > LONG_LIST_MS);
}

static int await_fetch(struct lookup *l)
{
	const char *key =
		arena_printf(l->source.arena, "%lld %lld %d %s", (long long)l->remote.id,
			     (long long)l->remote.version, l->source.anonymous, l->source.name);
	const struct tag_list *known = find_kept(key);
	struct reader r = {.lookup = l, .started_ms = clock_now_ms()};
	struct arena *a;
	char *rest;
	int rc;

	r.page.n = strtoul(l->query.reference + strlen(PREFIX), &rest, 10);
	r.page.last = rest + 1;
	if (known != NULL && can_reuse(known, &r)) {
		select_page(l, known, &r.page);
		return 0;
	}
	l->responsive = known != NULL && known->slow;
	a = arena_new();
	r.list = arena_alloc(a, sizeof(*r.list));
	*r.list = (struct tag_list){.arena = a,
				    .key = arena_strdup(a, key),
				    .paged = known != NULL && known->paged,
				    .ordered = true};
	rc = await_read(&r);
	if (rc == 1 && !r.list->paged) {
		r.list->paged = true;
		r.list->count = 0;
		rc = await_read(&r);
	}
	if (rc >= 0)
		rc = r.list->ordered ? 0 : await_compute(r.list->bytes, sort, r.list);
	if (rc < 0) {
		arena_free(a);
		return rc;
	}
	select_page(l, r.list, &r.page);
	r.list->read_ms = clock_now_ms();
	r.list->duration_ms = r.list->read_ms - r.started_ms;
	keep(r.list);
	return 0;
}

/* The stored tags are no substitute for a list that is merely slow. */
static bool has_fallback(struct request *rq, const struct lookup *l)
{
	return rq->permissions.published && !l->responsive;
}

int cache_tag_list(struct request *rq)
{
	struct lookup_query query = {.unrecorded = true,
				     .await_fetch = await_fetch,
				     .await_has_fallback = has_fallback};
	struct lookup_result result;
	struct page page;
	int rc = page_read(rq, tag_valid, &page);

	if (rc != 0)
		return rc;
	query.reference = arena_printf(rq->arena, PREFIX "%zu/%s", page.n, page.last);
	rc = await_lookup(rq, &query, &result);
	if (rc < 0)
		return reply_failure(rq, rc, "listing tags");
	if (result.ref.outcome != CACHE_FETCHED && !rq->permissions.published)
		return lookup_refuse(rq, &result, NAME_UNKNOWN);
	if (result.ref.outcome != CACHE_FETCHED) {
		lookup_report_stale(rq, &result);
		return v2_tag_list(rq);
	}
	if (rq->cache.hidden)
		return auth_refuse_private(rq);
	cache_report(rq, CACHE_RELAYED);
	return v2_tag_reply(rq, &page, &result.tags);
}
