/* The lists of the other registry: repositories, tags and referrers. */
#include <stdlib.h>
#include <string.h>

#include "gateway/remote/rules/rule_private.h"
#include "gateway/text/strict_json.h"
#include "proto/compute/compute.h"

#define PAGES_MAX	   1000
#define ITEMS_MAX	   100000
#define PAGE_BYTES_MAX	   (8 << 20) /* some registries ignore the requested page size */
#define REFERRERS_MAX	   1000
#define FALLBACK_BYTES_MAX (1 << 20)

struct parse_job {
	struct arena *arena;
	struct slice text;
	json_t *json;
	const char *why;
	int rc;
};

static void parse(void *arg)
{
	struct parse_job *job = arg;

	job->rc = strict_json_object(job->arena, job->text.data, job->text.len, ITEMS_MAX + 100,
				     &job->json, &job->why);
}

/* Reads a JSON object whose member `key` is an array, null or absent. */
static int await_read_list(struct rule *r, struct arena *a, struct upstream_response *response,
			   size_t max, const char *key, json_t **out)
{
	struct parse_job job = {0};
	const json_t *items;
	int rc = await_upstream_read_all(response, max, &job.text);

	if (rc < 0)
		return rule_fail_response(r, rc, response);
	job.arena = compute_arena(a, job.text.len);
	rc = await_compute(job.text.len, parse, &job);
	if (rc < 0)
		return rc;
	items = job.rc == 0 ? json_object_get(job.json, key) : NULL;
	if (job.rc < 0 || (items != NULL && !json_is_array(items) && !json_is_null(items)))
		return rule_fail_response(
			r,
			upstream_reject(response, "sent an invalid or oversized list of %s",
					key),
			response);
	*out = job.json;
	return 0;
}

int await_peer_list(struct rule *r, struct paged_list *list)
{
	struct arena *a = arena_new();
	const char *url = NULL;
	size_t items = 0;
	int rc, pages = 0;

	do {
		struct upstream_request request = {
			.name = list->name, .path = list->path, .url = url};
		struct upstream_response *response;
		struct arena *previous = a;
		json_t *page = NULL;

		a = arena_new();
		request.url = url == NULL ? NULL : arena_strdup(a, url);
		arena_free(previous);
		rc = await_peer(r, a, &request, &response);
		if (rc < 0)
			break;
		list->partial |= peer_ignored_login(r, response);
		if (response->status >= 400 && pages == 0) {
			list->refusal = arena_strdup(r->run->arena, response->message);
			rc = response->status;
			break;
		}
		url = upstream_next_page(response);
		rc = response->status != 200 ? rule_fail_response(r, 0, response)
					     : await_read_list(r, a, response, PAGE_BYTES_MAX,
							       list->key, &page);
		items += json_array_size(json_object_get(page, list->key));
		if (rc == 0 && (items > ITEMS_MAX || ++pages > PAGES_MAX))
			rc = rule_fail_response(
				r,
				upstream_reject(
					response,
					"lists more than %d %s, or more than %d pages of them",
					ITEMS_MAX, list->key, PAGES_MAX),
				response);
		if (rc == 0)
			rc = list->await_page(r, a, json_object_get(page, list->key),
					      list->arg);
	} while (rc == 0 && url != NULL);
	arena_free(a);
	return rc;
}

/* Only the digests of the peer's referrers are needed, so their descriptors are not kept. */
static int await_note_referrers(struct rule *r, struct arena *a, const json_t *items, void *out)
{
	(void)a;
	for (size_t i = 0; i < json_array_size(items); i++) {
		const char *digest = strict_json_text(json_array_get(items, i), "digest");

		if (digest != NULL && strlen(digest) < DIGEST_TEXT_MAX)
			json_object_set_new(out, digest, json_null());
		if (json_object_size(out) > REFERRERS_MAX)
			return rule_fail(r, ERR_LIMIT,
					 "%s lists more than %d referrers of one manifest",
					 upstream_host(a, &r->run->remote), REFERRERS_MAX);
	}
	return 0;
}

/* distribution-spec, "Referrers Tag Schema": the digest is cut to 64 characters. */
static const char *fallback_tag(struct arena *a, const struct digest *subject)
{
	const char *text = digest_str(a, subject);

	return arena_printf(a, "%.6s-%.64s", text, text + 7);
}

/* The index at the fallback tag, or a new one. */
static int await_read_fallback(struct rule *r, struct arena *a, const struct digest *subject,
			       json_t **index)
{
	const char *tag = fallback_tag(a, subject);
	struct upstream_request request = {.name = r->peer_name,
					   .path = arena_printf(a, "manifests/%s", tag),
					   .accept = UPSTREAM_ACCEPT_MANIFESTS};
	struct upstream_response *response;
	int rc = await_peer(r, a, &request, &response);

	if (rc < 0)
		return rc;
	if (response->status == 404) {
		*index =
			arena_own_json(a, json_pack("{s:i, s:s, s:[]}", "schemaVersion", 2,
						    "mediaType", MEDIA_OCI_INDEX, "manifests"));
		return 0;
	}
	if (response->status != 200)
		return rule_fail_response(r, rc, response);
	rc = await_read_list(r, a, response, FALLBACK_BYTES_MAX, "manifests", index);
	if (rc == 0 && !json_is_array(json_object_get(*index, "manifests")))
		return rule_fail_response(
			r,
			upstream_reject(response,
					"has a tag %s that is not an index of referrers", tag),
			response);
	return rc;
}

/* A pull rule does not read the fallback tag here, because it copies that as a tag. */
int await_peer_referrers(struct rule *r, struct arena *a, const struct digest *subject,
			 json_t *out)
{
	struct paged_list list = {
		.name = r->peer_name,
		.path = arena_printf(a, "referrers/%s", digest_str(a, subject)),
		.key = "manifests",
		.await_page = await_note_referrers,
		.arg = out};
	json_t *index = NULL;
	int rc = r->no_referrers_api ? 404 : await_peer_list(r, &list);

	if (rc <= 0)
		return rc;
	r->no_referrers_api = true;
	if (r->source == &peer_side)
		return 0;
	rc = await_read_fallback(r, a, subject, &index);
	return rc < 0 ? rc
		      : await_note_referrers(r, a, json_object_get(index, "manifests"), out);
}

int await_peer_add_referrers(struct rule *r, struct arena *a, const struct digest *subject,
			     const json_t *descriptors)
{
	struct manifest_body m = {.parsed.media_type = MEDIA_OCI_INDEX};
	json_t *index = NULL;
	char *text;
	int rc;

	if (!r->no_referrers_api)
		return 0;
	rc = await_read_fallback(r, a, subject, &index);
	if (rc < 0)
		return rc;
	/* Deep copies, because another thread may free `index`. */
	for (size_t i = 0; i < json_array_size(descriptors); i++)
		json_array_append_new(json_object_get(index, "manifests"),
				      json_deep_copy(json_array_get(descriptors, i)));
	text = json_dumps(index, JSON_COMPACT);
	if (text == NULL)
		fatal("out of memory");
	arena_defer(a, free, text);
	m.bytes = (struct slice){text, strlen(text)};
	digest_of(DIGEST_SHA256, m.bytes.data, m.bytes.len, &m.digest);
	return peer_side.await_write(r, a, &m, fallback_tag(a, subject), NULL);
}
