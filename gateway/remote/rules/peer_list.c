/* The lists of the other registry: repositories, tags and referrers. */
#include <stdlib.h>
#include <string.h>

#include "gateway/remote/rules/rule_private.h"
#include "gateway/upstream/list.h"
#include "proto/compute/compute.h"
#include "proto/json/strict_json.h"

constexpr int REFERRERS_MAX = 1000;
constexpr int FALLBACK_BYTES_MAX = 1 << 20;

struct parse_job {
	struct arena *arena;
	struct slice text;
	json_t *json;
	int rc;
};

static void parse(void *arg)
{
	struct parse_job *job = arg;
	const char *why;

	job->rc = strict_json_object(job->arena, job->text.data, job->text.len,
				     UPSTREAM_LIST_MAX, &job->json, &why);
}

struct page_call {
	struct rule *rule;
	const struct paged_list *list;
};

static int await_pass_page(struct arena *a, const json_t *items, void *arg)
{
	const struct page_call *call = arg;

	return call->list->await_page(call->rule, a, items, call->list->arg);
}

int await_peer_list(struct rule *r, struct paged_list *list)
{
	struct upstream_list pages = {.request = {.name = list->name, .path = list->path},
				      .key = list->key,
				      .await_page = await_pass_page,
				      .arg = &(struct page_call){r, list}};
	struct upstream_response *response;
	struct arena *a = arena_new();
	int rc;

	peer_prepare(r, &pages.request);
	rc = await_upstream_list(r->run->worker, a, &pages, &response);
	list->partial = pages.anonymous && *r->run->remote.username != '\0';
	if (rc == ERR_UPSTREAM)
		rc = rule_fail_response(r, rc, response);
	if (rc == 0 && response->status >= 400) {
		list->refusal = arena_strdup(r->run->arena, response->message);
		rc = response->status;
	}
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

const char *fallback_tag(struct arena *a, const struct digest *subject)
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
	struct parse_job job = {};
	int rc = await_peer(r, a, &request, &response);

	if (rc == 0 && response->status == 403) /* it may mean that the tag is absent */
		rc = peer_side.await_resolve(r, a, &(struct reference){.tag = tag},
					     &(struct digest){});
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (rc == ERR_NOT_FOUND || response->status == 404) {
		*index =
			arena_own_json(a, json_pack("{s:i, s:s, s:[]}", "schemaVersion", 2,
						    "mediaType", MEDIA_OCI_INDEX, "manifests"));
		return 0;
	}
	if (response->status != 200)
		return rule_fail_response(r, rc, response);
	rc = await_upstream_read_all(response, FALLBACK_BYTES_MAX, &job.text);
	if (rc < 0)
		return rule_fail_response(r, rc, response);
	job.arena = compute_arena(a, job.text.len);
	rc = await_compute(job.text.len, parse, &job);
	*index = job.json;
	if (rc == 0 && (job.rc < 0 || !json_is_array(json_object_get(*index, "manifests"))))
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
	struct rule_failure earlier = r->failure;
	bool unimplemented;
	int rc;

	r->failure = (struct rule_failure){};
	rc = r->no_referrers_api ? 404 : await_peer_list(r, &list);
	unimplemented = r->failure.status == 501;
	if (unimplemented || earlier.message != NULL)
		r->failure = earlier;
	if (rc <= 0 && !unimplemented)
		return rc;
	/* Unlike the other refusals, these may hide signatures from a pull rule. */
	if ((rc == 401 || rc == 403) && r->source == &peer_side && r->run->job.request == NULL)
		return rule_fail(r, ERR_UPSTREAM, "cannot list the referrers of %s: %s",
				 digest_str(a, subject), list.refusal);
	r->no_referrers_api = true;
	r->referrers_refused |= rc == 401 || rc == 403;
	if (r->source == &peer_side)
		return 0;
	rc = await_read_fallback(r, a, subject, &index);
	return rc < 0 ? rc
		      : await_note_referrers(r, a, json_object_get(index, "manifests"), out);
}

int await_peer_edit_referrers(struct rule *r, struct arena *a, const struct digest *subject,
			      const json_t *added, const char *removed)
{
	struct manifest_body m = {.parsed.media_type = MEDIA_OCI_INDEX};
	json_t *index = NULL, *entries;
	size_t before;
	char *text;
	int rc;

	if (!r->no_referrers_api)
		return 0;
	rc = await_read_fallback(r, a, subject, &index);
	if (rc < 0)
		return rc;
	entries = json_object_get(index, "manifests");
	before = json_array_size(entries);
	for (size_t i = before; removed != NULL && i-- > 0;) {
		const char *digest = strict_json_text(json_array_get(entries, i), "digest");

		if (digest != NULL && strcmp(digest, removed) == 0)
			json_array_remove(entries, i);
	}
	if (added == NULL && json_array_size(entries) == before)
		return 0;
	/* Deep copies, because another thread may free `index`. */
	for (size_t i = 0; i < json_array_size(added); i++)
		json_array_append_new(entries, json_deep_copy(json_array_get(added, i)));
	text = json_dumps(index, JSON_COMPACT);
	if (text == NULL)
		fatal("out of memory");
	arena_defer(a, free, text);
	m.bytes = (struct slice){text, strlen(text)};
	digest_of(DIGEST_SHA256, m.bytes.data, m.bytes.len, &m.digest);
	return peer_side.await_write(r, a, &m, fallback_tag(a, subject), NULL);
}
