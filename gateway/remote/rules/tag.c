/*
 * Decides what to do with one tag, from three digests: the source's, the target's, and the one
 * on which both last agreed. A target that has moved away from that one was changed by someone
 * else. Equal digests cause no write, so two registries can push to each other without a loop.
 */
#include <string.h>

#include "gateway/remote/rules/rule_private.h"

static bool same(const char *one, const char *other)
{
	return one != NULL && other != NULL && strcmp(one, other) == 0;
}

/* The subject of a tag such as sha256-HEX.sig. */
static bool tag_subject(struct arena *a, const char *tag, struct digest *out)
{
	char *text = arena_strdup(a, tag);
	size_t len = strcspn(text, ".");

	if (len < 7 || text[6] != '-')
		return false;
	text[6] = ':';
	return digest_parse(text, len, out) == 0;
}

/* *current is "" if the target lacks the tag. */
static int await_target_tag(struct rule *r, struct arena *a, const char **current)
{
	struct rule_tag *tag = &r->tag;
	struct digest d;
	int rc = r->target->await_resolve(r, a, &(struct reference){.tag = tag->reference}, &d);

	*current = rc == 0 ? digest_str(a, &d) : "";
	if (same(*current, tag->attempted)) {
		tag->digest = *current;
		tag->owned = true;
	}
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Returns 1 if the rule can forget the tag. */
static int await_prune(struct rule *r, struct arena *a)
{
	struct rule_tag *tag = &r->tag;
	const char *current;
	struct digest subject;
	int rc;

	if (tag->digest == NULL && tag->attempted == NULL)
		return 1;
	/* The target may have the only copy of a package that was deleted or moved here. */
	if (!r->run->remote.prune || (r->source == &local_side && r->package_id == 0))
		return 0;
	rc = await_target_tag(r, a, &current);
	if (rc < 0)
		return rc;
	if (current[0] == '\0' || !tag->owned)
		return 1;
	if (!same(current, tag->digest))
		return ERR_CONFLICT;
	if (tag_subject(a, tag->reference, &subject))
		rc = await_signature_needed(r, a, &subject);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	rc = await_rule_tag_attempt(r->db, &r->run->job, tag, current);
	if (rc == 0)
		rc = r->target->await_delete(r, a, tag->reference, current);
	return rc == 0 || rc == ERR_NOT_FOUND ? 1 : rc;
}

/* A fallback index would prevent the deletion of a revoked referrer that it lists. */
static int await_record_fallback(struct rule *r, struct arena *a, const char *digest)
{
	struct digest subject;

	if (strchr(r->tag.reference, '.') != NULL ||
	    !tag_subject(a, r->tag.reference, &subject))
		return 0;
	return await_rule_referrer_record(
		r->db, &r->run->job,
		&(struct rule_referrer){.digest = digest, .subject = digest_str(a, &subject)});
}

static int await_update(struct copy *c, struct arena *a, const struct digest *d)
{
	struct rule *r = c->rule;
	struct rule_tag *tag = &r->tag;
	const char *wanted = digest_str(a, d), *current;
	int referrers, rc = await_target_tag(r, a, &current);
	bool equal = same(current, wanted);

	if (rc < 0)
		return rc;
	if (current[0] == '\0' && r->target == &local_side && same(wanted, tag->digest))
		return 0; /* it was deleted here */
	if (current[0] != '\0' && !equal && !same(current, tag->digest) &&
	    !r->run->remote.replace)
		return ERR_CONFLICT;
	rc = await_copy_manifest(c, d, equal);
	if (rc < 0)
		return rc;
	/* A broken referrer is reported and retried, but does not hold back the tag. */
	referrers = await_copy_referrers(c);
	if (!equal)
		rc = await_rule_tag_attempt(r->db, &r->run->job, tag, wanted);
	if (!equal && rc == 0)
		rc = await_record_fallback(r, a, wanted);
	if (!equal && rc == 0)
		rc = await_copy_tag(r, a, tag->reference, d, current);
	if (rc == 0 && r->target == &local_side)
		rc = await_copy_order(r, d, NULL, !equal && !tag->verify && !tag->conflict);
	if (rc < 0)
		return rc;
	tag->owned = !equal || (tag->owned && same(wanted, tag->digest));
	tag->digest = wanted;
	r->failure.widespread = false; /* the peer works, apart from its referrers */
	return referrers;
}

/* The subject of a referrer that exists here, or that the rule has pushed before. */
static int await_find_subject(struct rule *r, struct arena *a, const struct digest *d,
			      struct digest *subject)
{
	struct manifest_body m = {.digest = *d};
	struct rule_referrer row;
	int rc = local_side.await_read(r, a, &m);

	if (rc == 0 && m.parsed.has_subject) {
		*subject = m.parsed.subject.digest;
		return 0;
	}
	if (rc == 0 || rc == ERR_NOT_FOUND)
		rc = await_rule_referrer_find(r->db, a, &r->run->job, r->tag.reference, &row);
	return rc < 0 ? rc : digest_parse(row.subject, strlen(row.subject), subject);
}

/* A referrer whose subject is not at the target yet is copied later, together with it. */
static int await_sync_referrer(struct copy *c, struct arena *a, const struct digest *d)
{
	struct digest subject;
	int rc = await_find_subject(c->rule, a, d, &subject);

	if (rc == 0)
		rc = await_side_has(c->rule, a, c->rule->target, &subject);
	if (rc > 0) {
		json_array_append_new(c->subjects, json_string(digest_str(a, &subject)));
		rc = await_copy_referrers(c);
	}
	return rc == 0 || rc == ERR_NOT_FOUND ? 1 : rc;
}

/* Returns 0, 1 if the rule can forget the tag, or an error. */
static int await_sync(struct copy *c, struct arena *a)
{
	struct rule *r = c->rule;
	const struct rule_tag *tag = &r->tag;
	struct digest d;
	int rc;

	r->updating = false;
	if (!tag->selected)
		return 1;
	if (digest_parse(tag->reference, strlen(tag->reference), &d) == 0)
		return await_sync_referrer(c, a, &d);
	if (tag->digest == NULL && !tag->unlisted && tag_subject(a, tag->reference, &d) &&
	    !remote_globs_match(&r->run->remote.tags, tag->reference)) {
		rc = await_side_has(r, a, r->target, &d);
		if (rc <= 0)
			return rc;
	}
	rc = r->source->await_resolve(r, a, &(struct reference){.tag = tag->reference}, &d);
	r->updating = rc == 0;
	if (rc != ERR_NOT_FOUND)
		return rc < 0 ? rc : await_update(c, a, &d);
	/* A peer's 404 alone is no proof: the whole repository may be missing for a while. */
	if (r->source == &local_side || tag->unlisted)
		return await_prune(r, a);
	return rule_fail(
		r, ERR_UPSTREAM,
		"404 Not Found: the source has listed this tag, but does not serve it");
}

int await_rule_tag(struct rule *r, struct arena *a)
{
	struct copy c = copy_new(r, a);
	const char *previous = r->tag.digest;
	int rc = await_sync(&c, a);
	size_t count = json_array_size(c.copied);
	const char **copied = arena_alloc(a, (count + 1) * sizeof(*copied));

	if (rc == -ECANCELED)
		return rc;
	if (rc >= 0 || rc == ERR_CONFLICT)
		r->tag.conflict = rc == ERR_CONFLICT;
	else
		(void)rule_fail(r, rc, "%s", err_text(rc));
	for (size_t i = 0; i < count; i++)
		copied[i] = json_string_value(json_array_get(c.copied, i));
	/* The previous image may have lost its last tag, which releases its signatures. */
	if (r->run->remote.prune && previous != NULL &&
	    (rc == 1 || !same(previous, r->tag.digest)))
		copied[count++] = previous;
	return await_rule_tag_record(r->db, &r->run->job, &r->tag, rc == 1, r->failure.message,
				     copied, count);
}
