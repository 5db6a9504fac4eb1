/*
 * Decides whether a tag such as sha256-HEX.sig may be pruned, by looking for a tag of the
 * target that still points to the signed image. The protocol has no such query, so this lists
 * the tags and resolves those whose digest the rule does not know.
 */
#include <string.h>

#include "gateway/remote/rules/rule_private.h"

#define BATCH	       1000
#define CANDIDATES_MAX 50

struct candidates {
	struct arena *arena;
	const char *subject;
	const char *tag[CANDIDATES_MAX];
	size_t count;
};

/* Returns 1 if there are too many to resolve. */
static int await_add_candidates(struct rule *r, struct arena *a, const char *const *names,
				size_t count, struct candidates *c)
{
	int found;
	const char **tags = await_rule_tags_maybe_on(r->db, a, &r->run->job, names, count,
						     c->subject, &found);

	for (int i = 0; i < found; i++) {
		if (c->count == CANDIDATES_MAX)
			return 1;
		c->tag[c->count++] = arena_strdup(c->arena, tags[i]);
	}
	return found < 0 ? found : 0;
}

static int await_peer_page(struct rule *r, struct arena *a, const json_t *items, void *arg)
{
	const char **names = arena_alloc(a, (json_array_size(items) + 1) * sizeof(*names));
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(items); i++) {
		const char *name = json_string_value(json_array_get(items, i));

		if (name != NULL && tag_valid(name, strlen(name)))
			names[count++] = name;
	}
	return await_add_candidates(r, a, names, count, arg);
}

/* Returns a positive number if the candidates are incomplete. */
static int await_find_candidates(struct rule *r, struct candidates *c)
{
	struct paged_list list = {.name = r->peer_name,
				  .path = "tags/list",
				  .key = "tags",
				  .await_page = await_peer_page,
				  .arg = c};
	struct name_list page = {.more = true};
	char last[TAG_MAX + 1] = "";
	int rc = 0;

	if (r->target == &peer_side) {
		rc = await_peer_list(r, &list);
		return rc != 0 ? rc : list.partial;
	}
	while (rc == 0 && page.more) {
		struct arena *a = arena_new();

		rc = await_tags_list(r->db, a, r->package_id, last, BATCH, &page);
		if (rc == 0 && page.count > 0) {
			snprintf(last, sizeof(last), "%s", page.name[page.count - 1]);
			rc = await_add_candidates(r, a, page.name, page.count, c);
		}
		arena_free(a);
	}
	return rc;
}

/* Returns 1 if the tag points to the subject, or to an index that lists it. */
static int await_tag_covers(struct rule *r, struct arena *a, const char *tag,
			    const struct digest *subject)
{
	struct manifest_body m = {0};
	int rc = r->target->await_resolve(r, a, &(struct reference){.tag = tag}, &m.digest);

	if (rc == 0 && digest_equal(&m.digest, subject))
		return 1;
	if (rc == 0)
		rc = r->target->await_read(r, a, &m);
	for (size_t i = 0; rc == 0 && i < m.parsed.ref_count; i++)
		rc = digest_equal(&m.parsed.refs[i].digest, subject);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

int await_target_tags_image(struct rule *r, struct arena *a, const struct digest *subject)
{
	struct candidates c = {.arena = a, .subject = digest_str(a, subject)};
	int rc = await_find_candidates(r, &c);

	for (size_t i = 0; rc == 0 && i < c.count; i++) {
		struct arena *scratch = arena_new();

		rc = await_tag_covers(r, scratch, c.tag[i], subject);
		arena_free(scratch);
	}
	return rc > 0 ? 1 : rc;
}
