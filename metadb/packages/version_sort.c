/*
 * Reads the sort keys of a package's versions in slices, so that no statement holds a database
 * connection for long, and sorts them on the compute thread.
 */
#include "metadb/packages/version_sort.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/core/metadb_private.h"
#include "proto/compute/compute.h"
#include "proto/model/name.h"
#include "proto/model/version_order.h"

constexpr int SLICE = 1000;

/* The figures in the order by version number. */
enum { NO_TAG = -2, OTHER_TAG, RELEASE_TAG };

struct key_row {
	struct version_key key; /* with all tags */
	int64_t next;
};

struct sort_job {
	const struct version_sort *sort;
	struct arena *arena;
	bool semver;
	struct key_row *rows; /* of the current slice */
	struct version_key *keys;
	size_t row_count, count, capacity;
};

static int compare_values(const struct version_key *a, const struct version_key *b, bool semver)
{
	int order = (a->figure > b->figure) - (a->figure < b->figure);

	if (order == 0 && semver)
		order = semver_order(a->tag, b->tag);
	return order != 0 ? order : version_order(a->tag, b->tag);
}

/* Equal versions are listed newest first, unless the order is by age. */
static int compare_keys(const void *one, const void *other, void *arg)
{
	const struct sort_job *job = arg;
	const struct version_key *a = one, *b = other;
	int order = compare_values(a, b, job->semver);
	bool follows_direction = a->figure == b->figure || (a->figure >= 0 && b->figure >= 0);

	if (order == 0) {
		order = (a->id > b->id) - (a->id < b->id);
		follows_direction = strcmp(job->sort->by, "created") == 0;
	}
	return job->sort->ascending && follows_direction ? order : -order;
}

/* 1.2 or v2, with any suffix. Other tags that begin with a digit are builds or commits. */
static bool is_release(const char *tag)
{
	bool prefixed = *tag == 'v' || *tag == 'V';
	size_t digits = strspn(tag + prefixed, "0123456789");

	return digits > 0 && (prefixed || tag[digits] == '.');
}

static struct version_key highest_tag(const struct sort_job *job, struct version_key row)
{
	struct version_key best = {row.id, NO_TAG, ""};
	char tag[TAG_MAX + 1], highest[TAG_MAX + 1];

	for (const char *at = row.tag; *at != '\0'; at += *at == ' ') {
		size_t len = strcspn(at, " ");

		snprintf(tag, sizeof(tag), "%.*s", (int)len, at);
		at += len;
		row.tag = tag;
		row.figure = is_release(tag) ? RELEASE_TAG : OTHER_TAG;
		if (compare_values(&row, &best, job->semver) > 0) {
			best.figure = row.figure;
			best.tag = memcpy(highest, tag, sizeof(tag));
		}
	}
	best.tag = arena_strdup(job->arena, best.tag);
	return best;
}

static void add_slice(void *arg)
{
	struct sort_job *job = arg;
	const struct version_key *after = &job->sort->after;

	if (job->count + job->row_count > job->capacity) {
		struct version_key *old = job->keys;

		job->capacity = 2 * job->count + job->row_count;
		job->keys = arena_alloc(job->arena, job->capacity * sizeof(*old));
		if (old != NULL)
			memcpy(job->keys, old, job->count * sizeof(*old));
	}
	for (size_t i = 0; i < job->row_count; i++) {
		struct version_key key = job->rows[i].key;

		if (strcmp(job->sort->by, "version") == 0)
			key = highest_tag(job, key);
		else
			key.tag = "";
		if (key.id != 0 && (after->id == 0 || compare_keys(&key, after, job) > 0))
			job->keys[job->count++] = key;
	}
}

static void sort_keys(void *arg)
{
	struct sort_job *job = arg;

	qsort_r(job->keys, job->count, sizeof(*job->keys), compare_keys, job);
}

static void read_row(void *out, struct pg_rows *r, int row)
{
	*(struct key_row *)out = (struct key_row){
		{pg_int(r, row, 0), pg_int(r, row, 1), pg_text(r, row, 2)}, pg_int(r, row, 3)};
}

/* Adds the next versions with an ID below *before, which becomes 0 after the last one. */
static int await_slice(struct metadb *db, const struct version_filter *f, struct sort_job *job,
		       int64_t *before)
{
	struct arena *a = arena_new();
	size_t bytes = 0;
	int rc;

	job->rows = await_db_rows(
		db, a,
		DB_READ("SELECT id, figure, tags, next FROM version_sort_keys($1, $2, $3, "
			"CASE WHEN $4 THEN $5 END, $6, $7, $8)",
			f->package_id, f->deleted, (int32_t)f->kinds,
			(bool)(f->tagged != TAGGED_ANY), (bool)(f->tagged == TAGGED_YES),
			*before, (int64_t)SLICE, job->sort->by),
		read_row, sizeof(*job->rows), &rc);
	if (rc > 0) {
		job->row_count = (size_t)rc;
		*before = job->rows[0].next;
		for (size_t i = 0; i < job->row_count; i++)
			bytes += strlen(job->rows[i].key.tag);
		rc = await_compute(bytes, add_slice, job);
	}
	arena_free(a);
	return rc;
}

int await_versions_sort(struct metadb *db, struct arena *a, const struct version_filter *f,
			const struct version_sort *sort, struct version_key **out)
{
	int rc = await_db_bool(db, DB_READ("SELECT package_has_charts($1)", f->package_id));
	struct sort_job job = {.sort = sort, .arena = a, .semver = rc > 0};
	int64_t before = INT64_MAX;

	for (int examined = 0; rc >= 0 && before != 0; examined += SLICE)
		rc = examined < VERSION_SORT_MAX ? await_slice(db, f, &job, &before)
						 : ERR_LIMIT;
	if (rc >= 0)
		rc = await_compute(job.count * TAG_MAX, sort_keys, &job);
	*out = job.keys;
	return rc < 0 ? rc : (int)job.count;
}
