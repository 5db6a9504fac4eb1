/*
 * Decides whether a signature may be pruned, by looking for a tag of the target that still
 * depends on a manifest. The protocol has no such query, so this lists the tags and resolves
 * those whose digest the rule does not know.
 */
#include <string.h>

#include "gateway/remote/rules/rule_private.h"

/* The search for a signature tag is repeated at each comparison; that for a referrer is not. */
constexpr int SIGNATURE_CANDIDATES_MAX = 50;
constexpr int REFERRER_CANDIDATES_MAX = 1000;

struct candidates {
	json_t *tags;
	size_t max;
	const char *digest; /* a replicated tag counts only if it has this digest */
};

/* Returns 1 if there are too many to resolve. */
static int await_add_candidates(struct rule *r, struct arena *a, const json_t *items, void *arg)
{
	const char **names = arena_alloc(a, (json_array_size(items) + 1) * sizeof(*names));
	struct candidates *c = arg;
	size_t count = 0;
	int found;

	for (size_t i = 0; i < json_array_size(items); i++) {
		const char *name = json_string_value(json_array_get(items, i));

		if (name != NULL && tag_valid(name, strlen(name)))
			names[count++] = name;
	}
	names = await_rule_tags_maybe_on(r->db, a, &r->run->job, names, count, c->digest,
					 &found);
	for (int i = 0; i < found; i++) {
		if (json_array_size(c->tags) == c->max)
			return 1;
		json_array_append_new(c->tags, json_string(names[i]));
	}
	return found < 0 ? found : 0;
}

/* Returns 1 if the tag points to the subject, or to an index that lists it. */
static int await_tag_covers(struct rule *r, struct arena *a, const char *tag,
			    const struct digest *subject)
{
	struct manifest_body m = {};
	int rc = r->target->await_resolve(r, a, &(struct reference){.tag = tag}, &m.digest);

	if (rc == 0 && digest_equal(&m.digest, subject))
		return 1;
	if (rc == 0)
		rc = r->target->await_read(r, a, &m);
	for (size_t i = 0; rc == 0 && i < m.parsed.ref_count; i++)
		rc = digest_equal(&m.parsed.refs[i].digest, subject);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Returns 1 if a candidate covers the manifest or if the search is incomplete, otherwise 0. */
static int await_search(struct rule *r, struct arena *a, const struct digest *d,
			struct candidates *c)
{
	struct paged_list list = {.name = r->peer_name,
				  .path = "tags/list",
				  .key = "tags",
				  .await_page = await_add_candidates,
				  .arg = c};
	int rc;

	c->tags = arena_own_json(a, json_array());
	rc = r->target->await_tags(r, &list);
	if (rc == 0)
		rc = list.partial;
	for (size_t i = 0; rc == 0 && i < json_array_size(c->tags); i++) {
		struct arena *scratch = arena_new();

		rc = await_tag_covers(r, scratch, json_string_value(json_array_get(c->tags, i)),
				      d);
		arena_free(scratch);
	}
	return rc > 0 ? 1 : rc;
}

/* If the source still tags the image, its signature was revoked, and not cleaned up with it. */
int await_signature_needed(struct rule *r, struct arena *a, const struct digest *subject)
{
	struct candidates c = {.max = SIGNATURE_CANDIDATES_MAX,
			       .digest = digest_str(a, subject)};
	struct reference tag = {};
	struct digest tagged;
	int rc = await_side_has(r, a, r->target, subject);

	if (rc <= 0)
		return rc;
	rc = await_rule_tag_on(r->db, a, &r->run->job, c.digest, &tag.tag);
	if (rc == 0)
		rc = r->source->await_resolve(r, a, &tag, &tagged);
	if (rc == 0 && digest_equal(&tagged, subject))
		return 0;
	return rc < 0 && rc != ERR_NOT_FOUND ? rc : await_search(r, a, subject, &c);
}

int await_foreign_tag_needs(struct rule *r, struct arena *a, const struct digest *d)
{
	return await_search(r, a, d,
			    &(struct candidates){.max = REFERRER_CANDIDATES_MAX, .digest = ""});
}
