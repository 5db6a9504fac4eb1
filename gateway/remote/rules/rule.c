/*
 * One run of a rule's job. It marks the tags to check if a comparison is due, and then works on
 * marked tags for a limited time, so that other packages and accounts get their turn.
 */
#include "gateway/remote/rules/rule.h"

#include <string.h>

#include "gateway/remote/rules/rule_private.h"

constexpr int SLICE_MS = 2000;
constexpr int BATCH = 1000; /* names in one statement */
/* consecutive widespread ones, after which the whole job backs off */
constexpr int FAILURES_MAX = 3;

/* Passes the valid names of a page to the database. `arg` counts tags, and is NULL for a
 * catalog. */
static int await_names(struct rule *r, struct arena *a, const json_t *items, void *arg)
{
	const char *prefix = arg == NULL ? upstream_repository(a, &r->run->remote, "") : "";
	const char **names = arena_alloc(a, BATCH * sizeof(*names));
	size_t *tags = arg, skip = strlen(prefix), count = 0;
	int rc = 0;

	for (size_t i = 0; i < json_array_size(items) && rc == 0; i++) {
		const char *name = json_string_value(json_array_get(items, i));

		if (name != NULL && tags != NULL && tag_valid(name, strlen(name)))
			names[count++] = name;
		else if (name != NULL && tags == NULL && strncmp(name, prefix, skip) == 0 &&
			 repository_valid(name + skip, strlen(name + skip)) &&
			 strlen(r->run->remote.account_login) + strlen(name + skip) <
				 REPOSITORY_MAX)
			names[count++] = name + skip;
		if (count == 0 || (count < BATCH && i + 1 < json_array_size(items)))
			continue;
		if (tags != NULL)
			*tags += count;
		rc = tags != NULL ? await_rule_tags_mark(r->db, &r->run->job, names, count)
				  : await_rule_add_packages(r->db, r->run->job.remote_id, names,
							    count);
		count = 0;
	}
	return rc;
}

/* Many registries have no catalog, or refuse it. The names without wildcards come first. */
static int await_find_packages(struct rule *r)
{
	const struct remote_globs *globs = &r->run->remote.packages;
	struct paged_list catalog = {
		.path = "_catalog", .key = "repositories", .await_page = await_names};
	const char **names = arena_alloc(r->run->arena, (globs->count + 1) * sizeof(*names));
	size_t count = 0;
	int rc;

	if (r->source == &local_side)
		return await_rule_add_local_packages(r->db, r->run->arena, &r->run->job);
	for (size_t i = 0; i < globs->count; i++)
		if (repository_valid(globs->glob[i], strlen(globs->glob[i])))
			names[count++] = globs->glob[i];
	rc = await_rule_add_packages(r->db, r->run->job.remote_id, names, count);
	if (rc == 0 && count < globs->count)
		rc = await_peer_list(r, &catalog);
	if (rc == ERR_LIMIT)
		return rule_fail(r, rc,
				 "the rule matches more than 10,000 packages; "
				 "use narrower patterns in `packages`");
	if (rc > 0)
		return rule_fail(r, ERR_UPSTREAM,
				 "the source does not list its repositories, so name them in "
				 "`packages` without wildcards: %s",
				 catalog.refusal);
	return rc;
}

static int await_mark_local_tags(struct rule *r)
{
	size_t count = 0;
	int rc = local_side.await_tags(
		r, &(struct paged_list){.await_page = await_names, .arg = &count});

	return rc < 0 ? rc : await_rule_tags_sweep(r->db, r->run->arena, &r->run->job);
}

/* The tags of one comparison. */
struct peer_tags {
	size_t listed, unlisted; /* the latter were found by their names */
	json_t *named; /* {tag: null}: patterns without wildcards that were not listed */
};

static int await_tags_page(struct rule *r, struct arena *a, const json_t *items, void *arg)
{
	struct peer_tags *tags = arg;

	for (size_t i = 0; i < json_array_size(items); i++)
		if (json_is_string(json_array_get(items, i)))
			json_object_del(tags->named,
					json_string_value(json_array_get(items, i)));
	return await_names(r, a, items, &tags->listed);
}

/* Marks a tag unless the source responds with 404. Other failures recur when the tag is
 * checked, and are reported then. Returns 1 if *d is its digest. */
static int await_mark_named(struct rule *r, struct arena *a, const char *tag,
			    struct peer_tags *tags, struct digest *d)
{
	struct rule_failure previous = r->failure;
	int rc, found = peer_side.await_resolve(r, a, &(struct reference){.tag = tag}, d);

	r->failure = previous;
	if (found == ERR_NOT_FOUND || found == -ECANCELED)
		return found == ERR_NOT_FOUND ? 0 : found;
	tags->unlisted++;
	rc = await_rule_tags_mark(r->db, &r->run->job, &tag, 1);
	return rc < 0 ? rc : found == 0;
}

/* A source may serve tags that it does not list, and their signatures are then unlisted too. */
static int await_mark_unlisted(struct rule *r, struct peer_tags *tags)
{
	static const char *const suffixes[] = {"", ".sig", ".att", ".sbom"};
	int rc = 0;

	for (void *at = json_object_iter(tags->named); at != NULL && rc >= 0;
	     at = json_object_iter_next(tags->named, at)) {
		struct arena *a = arena_new();
		struct digest image, ignored;
		bool found;

		rc = await_mark_named(r, a, json_object_iter_key(at), tags, &image);
		found = rc > 0;
		for (size_t i = 0; found && rc >= 0 && i < countof(suffixes); i++)
			rc = await_mark_named(
				r, a,
				arena_printf(a, "%s%s", fallback_tag(a, &image), suffixes[i]),
				tags, &ignored);
		arena_free(a);
	}
	return rc < 0 ? rc : 0;
}

/* Returns like await_peer_list(). A list is dispensable if no pattern has a wildcard. */
static int await_find_peer_tags(struct rule *r, struct paged_list *list, struct peer_tags *tags)
{
	const struct remote_globs *globs = &r->run->remote.tags;
	bool wildcards = false, unusable;
	int rc, named_rc;

	tags->named = arena_own_json(r->run->arena, json_object());
	for (size_t i = 0; i < globs->count; i++)
		if (tag_valid(globs->glob[i], strlen(globs->glob[i])))
			json_object_set_new(tags->named, globs->glob[i], json_null());
		else
			wildcards = true;
	rc = await_peer_list(r, list);
	unusable = rc > 0 || (rc == ERR_UPSTREAM && !r->failure.temporary);
	if (rc != 0 && (wildcards || !unusable))
		return rc;
	named_rc = await_mark_unlisted(r, tags);
	if (named_rc < 0 || tags->unlisted == 0)
		return named_rc < 0 ? named_rc : rc;
	list->partial |= unusable;
	r->failure = (struct rule_failure){};
	return 0;
}

/* An empty list, a missing repository or a rejected login may be a fault of the peer, so it
 * prunes nothing. */
static int await_mark_peer_tags(struct rule *r)
{
	struct peer_tags found = {};
	struct paged_list tags = {.name = r->peer_name,
				  .path = "tags/list",
				  .key = "tags",
				  .await_page = await_tags_page,
				  .arg = &found};
	int rc = await_find_peer_tags(r, &tags, &found);

	if (rc == ERR_LIMIT)
		return rule_fail(r, rc,
				 "the rule matches more than 1,000,000 tags; "
				 "use narrower patterns in `packages` or `tags`");
	if (rc == 404 && await_rule_has_tags(r->db, &r->run->job) > 0)
		return 0;
	if (rc == 404 && !tags.partial && await_rule_drop_unknown(r->db, &r->run->job) > 0)
		return 0;
	if (rc > 0)
		return rule_fail(r, ERR_UPSTREAM, "%s", tags.refusal);
	return rc < 0 || found.listed == 0 || tags.partial
		       ? rc
		       : await_rule_tags_sweep(r->db, r->run->arena, &r->run->job);
}

static int await_due_tags(struct rule *r)
{
	int64_t end_ms = clock_now_ms() + SLICE_MS;
	int failures = 0, rc;

	do {
		struct arena *a = arena_new();

		r->failure = (struct rule_failure){};
		rc = await_rule_tag_next(r->db, a, &r->run->job, &r->tag);
		/* After the tag, because the package may have been created with it. */
		if (rc == 0)
			rc = await_rule_package(r->db, &r->run->job, &r->package_id);
		if (rc == 0)
			rc = await_rule_tag(r, a);
		arena_free(a);
		failures = r->failure.widespread ? failures + 1 : 0;
		if (rc == 0 && (failures == FAILURES_MAX || r->failure.limited))
			return ERR_UPSTREAM;
	} while (rc == 0 && (clock_now_ms() < end_ms || failures > 0));
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int await_run(struct rule *r)
{
	struct job_run *run = r->run;
	int rc;

	if (run->job.name[0] == '\0') {
		rc = await_find_packages(r);
		run->result.compared = rc == 0;
		return rc;
	}
	rc = await_rule_package(r->db, &run->job, &r->package_id);
	if (rc == 0 && run->job.request != NULL)
		return r->source == &local_side ? await_rule_export_step(r)
						: await_rule_import_step(r);
	if (rc == 0 && run->job.compare) {
		rc = r->source == &local_side ? await_mark_local_tags(r)
					      : await_mark_peer_tags(r);
		run->result.compared = rc == 0;
	}
	return rc < 0 ? rc : await_due_tags(r);
}

int await_rule_job(struct job_run *run)
{
	bool push = run->remote.mode == REMOTE_PUSH;
	struct rule r = {.run = run,
			 .db = run->worker->metadb,
			 .source = push ? &local_side : &peer_side,
			 .target = push ? &peer_side : &local_side,
			 .peer_name = run->job.name,
			 .foreign_layers = arena_own_json(run->arena, json_object())};
	int rc = await_run(&r);

	if (rc < 0)
		run->result.failure = r.failure.message;
	return rc;
}
