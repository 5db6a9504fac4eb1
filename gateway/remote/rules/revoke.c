/*
 * Prunes revoked referrers: those that the rule has copied and that the source has deleted
 * while it keeps their subject. A list may be incomplete, so it only selects the referrers to
 * ask for.
 */
#include <string.h>

#include "gateway/remote/rules/rule_private.h"

constexpr int DEPTH_MAX = 16;

/*
 * Returns 1 or 0. A proxy without a backend responds with 404 to everything, so the subject
 * must be found between two such responses. `subject` is NULL if it is itself being pruned.
 */
static int await_is_revoked(struct rule *r, struct arena *a, const struct digest *subject,
			    const struct digest *d)
{
	int rc = await_side_has(r, a, r->source, d);

	if (rc == 0 && subject != NULL) {
		rc = await_side_has(r, a, r->source, subject);
		if (rc <= 0)
			return rc;
		rc = await_side_has(r, a, r->source, d);
	}
	return rc < 0 ? rc : rc == 0;
}

/* Returns 1 if the rule has copied this index from the subject's fallback tag, otherwise 0. */
static int await_is_fallback_index(struct rule *r, struct arena *a,
				   const struct digest *subject, const struct digest *d)
{
	struct manifest_body m = {.digest = *d};
	struct rule_referrer row;
	int rc = await_rule_referrer_find(r->db, a, &r->run->job, digest_str(a, d), &row);

	if (rc == 0)
		rc = r->target->await_read(r, a, &m);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	return !m.parsed.has_subject && strcmp(row.subject, digest_str(a, subject)) == 0;
}

/* ERR_CONFLICT: something at the target depends on the manifest. */
static int await_delete_copy(struct rule *r, struct arena *a, const struct digest *subject,
			     const struct digest *d, struct digest *needed_by)
{
	struct rule_referrer row = {digest_str(a, d), digest_str(a, subject), .pending = true};
	int rc = await_side_has(r, a, r->target, d);

	if (rc > 0)
		rc = await_foreign_tag_needs(r, a, d);
	if (rc != 0)
		return rc < 0 ? rc : ERR_CONFLICT;
	rc = await_rule_referrer_record(r->db, &r->run->job, &row);
	if (rc == 0 && r->target == &peer_side) /* finds out whether it has the API */
		rc = await_peer_referrers(r, a, subject, arena_own_json(a, json_object()));
	if (rc == 0 && r->target == &peer_side)
		rc = await_peer_edit_referrers(r, a, subject, NULL, row.digest);
	if (rc == 0)
		rc = r->target->await_delete_manifest(r, a, d, needed_by);
	return rc < 0 && rc != ERR_NOT_FOUND
		       ? rc
		       : await_rule_referrer_forget(r->db, &r->run->job, row.digest);
}

/* The fallback indexes that list the referrer are deleted first. Each round deletes one. */
static int await_delete_referrer(struct rule *r, struct arena *a, const struct digest *subject,
				 const struct digest *d)
{
	int rc;

	do {
		struct arena *round = arena_new();
		struct digest index = *d, ignored;
		int deleted = await_delete_copy(r, round, subject, d, &index);

		rc = deleted == ERR_CONFLICT && !digest_equal(&index, d)
			     ? await_is_fallback_index(r, round, subject, &index)
			     : 0;
		if (rc > 0)
			deleted = await_delete_copy(r, round, subject, &index, &ignored);
		if (rc >= 0 && deleted < 0)
			rc = deleted;
		arena_free(round);
	} while (rc > 0);
	if (rc != ERR_CONFLICT)
		return rc;
	return rule_fail(
		r, ERR_UPSTREAM,
		"the referrer %s was deleted at the source, but a tag or an index at the "
		"target may depend on it; delete it there",
		digest_str(a, d));
}

/* The recursion ends at DEPTH_MAX. It continues after a referrer that cannot be deleted. */
static int await_prune_below(struct rule *r, const struct digest *subject, const json_t *listed,
			     int depth)
{
	struct arena *rows = arena_new();
	int count, failed = 0;
	const char **copied = await_rule_referrers(r->db, rows, &r->run->job,
						   digest_str(rows, subject), &count);

	if (count > 0 && depth == DEPTH_MAX)
		count = rule_fail(r, ERR_LIMIT, "referrers are nested too deeply to be pruned");
	for (int i = 0; i < count && rule_can_continue(r, failed); i++) {
		struct arena *a;
		struct digest d;
		int rc;

		if (json_object_get(listed, copied[i]) != NULL ||
		    digest_parse(copied[i], strlen(copied[i]), &d) < 0)
			continue;
		a = arena_new();
		rc = await_is_revoked(r, a, depth == 0 ? subject : NULL, &d);
		if (rc > 0 && (rc = await_prune_below(r, &d, NULL, depth + 1)) == 0)
			rc = await_delete_referrer(r, a, subject, &d);
		arena_free(a);
		if (rc < 0)
			failed = rc;
	}
	arena_free(rows);
	return count < 0 ? count : failed;
}

int await_prune_referrers(struct rule *r, const struct digest *subject, const json_t *listed)
{
	return await_prune_below(r, subject, listed, 0);
}
