/*
 * One run of a rule's job. It marks the tags to check if a comparison is due, and then works on
 * marked tags for a limited time, so that other packages and accounts get their turn.
 */
#include "gateway/remote/rules/rule.h"

#include <string.h>

#include "gateway/remote/rules/rule_private.h"

#define SLICE_MS     2000
#define BATCH	     1000 /* names in one statement */
#define FAILURES_MAX 3	  /* consecutive widespread ones, after which the whole job backs off */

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

/* Many registries have no catalog, or refuse it. The names without wildcards then remain. */
static int await_find_packages(struct rule *r)
{
	const struct remote_globs *globs = &r->run->remote.packages;
	struct paged_list catalog = {
		.path = "_catalog?n=1000", .key = "repositories", .await_page = await_names};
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
	return rc < 0 ? rc : 0;
}

static int await_mark_local_tags(struct rule *r)
{
	struct name_list page = {.more = r->package_id != 0};
	char last[TAG_MAX + 1] = "";
	int rc = 0;

	while (rc == 0 && page.more) {
		struct arena *a = arena_new();

		rc = await_tags_list(r->db, a, r->package_id, last, BATCH, &page);
		if (rc == 0 && page.count > 0) {
			snprintf(last, sizeof(last), "%s", page.name[page.count - 1]);
			rc = await_rule_tags_mark(r->db, &r->run->job, page.name, page.count);
		}
		arena_free(a);
	}
	return rc < 0 ? rc : await_rule_tags_sweep(r->db, r->run->arena, &r->run->job);
}

/* An empty list, a missing repository or a rejected login may be a fault of the peer, so it
 * prunes nothing. */
static int await_mark_peer_tags(struct rule *r)
{
	size_t count = 0;
	struct paged_list tags = {.name = r->peer_name,
				  .path = "tags/list?n=1000",
				  .key = "tags",
				  .await_page = await_names,
				  .arg = &count};
	int rc = await_peer_list(r, &tags);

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
	return rc < 0 || count == 0 || tags.partial
		       ? rc
		       : await_rule_tags_sweep(r->db, r->run->arena, &r->run->job);
}

static int await_due_tags(struct rule *r)
{
	int64_t end_ms = clock_now_ms() + SLICE_MS;
	int failures = 0, rc;

	do {
		struct arena *a = arena_new();

		r->failure = (struct rule_failure){0};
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
		return await_rule_import_batch(r);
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
			 .peer_name = run->job.name};
	int rc = await_run(&r);

	if (rc < 0)
		run->result.failure = r.failure.message;
	return rc;
}
