/*
 * Compares the blobs with the bucket itself. The database cannot tell what a replica of the
 * bucket has received, and a standby may lack the row of an object that exists.
 *
 * The listing is kept in memory, at 8 bytes per object. A blob that is not in it gets a HEAD
 * request, because listings can lag and omit the objects that were imported in place.
 */
#include "metadb/keeper/bucket/incomplete.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/core/query.h"
#include "metadb/objects/checks.h"
#include "proto/async/task.h"
#include "proto/base/siphash.h"

constexpr int BATCH = 1000;

struct layer {
	int64_t gen, size;
	struct digest digest;
	const char *key;
	bool damaged;
};

struct search {
	struct transfer *transfer;
	struct bucket_error *error;
	uint64_t *listed; /* sorted fingerprints */
	size_t listed_count;
	struct layer *layers;
	json_t *images; /* the keys are the names */
};

/* The keys that Packhouse creates are short enough to count in full. */
static uint64_t fingerprint(const char *key, uint64_t size)
{
	uint64_t word[8] = {size};

	memcpy(&word[1], key, strnlen(key, sizeof(word) - sizeof(*word)));
	return siphash((const uint64_t[2]){}, word, 8);
}

static int compare_fingerprints(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(uint64_t));
}

static int await_listing(struct search *s)
{
	struct arena *previous = arena_new(); /* has the token of the next page */
	struct bucket_page page = {};
	int rc;

	do {
		struct arena *a = arena_new();

		rc = await_bucket_list(s->transfer->bucket, a, "blobs/", page.next, &page,
				       s->error);
		arena_free(previous);
		previous = a;
		if (rc < 0)
			break;
		s->listed = xrealloc(s->listed,
				     (s->listed_count + page.count + 1) * sizeof(*s->listed));
		for (size_t i = 0; i < page.count; i++)
			s->listed[s->listed_count++] =
				fingerprint(page.objects[i].key, page.objects[i].size);
	} while (page.next != NULL);
	arena_free(previous);
	if (rc == 0)
		qsort(s->listed, s->listed_count, sizeof(*s->listed), compare_fingerprints);
	return rc;
}

/* Returns 1 if the bucket has the layer. */
static int await_layer_exists(struct search *s, const struct layer *l)
{
	uint64_t wanted = fingerprint(l->key, (uint64_t)l->size);
	struct bucket_object object;
	struct bucket_error error;
	int rc;

	if (bsearch(&wanted, s->listed, s->listed_count, sizeof(wanted), compare_fingerprints))
		return 1;
	rc = await_bucket_head(s->transfer->bucket, l->key, &object, &error);
	if (rc == 0 || rc == ERR_NOT_FOUND)
		return rc == 0 && object.size == (uint64_t)l->size;
	if (bucket_error_archived(&error))
		return 1;
	*s->error = error;
	return rc;
}

static int await_check_layer(void *arg, struct arena *a, size_t i)
{
	struct search *s = arg;
	const struct layer *l = &s->layers[i];
	const char **names;
	int rc = l->damaged ? 0 : await_layer_exists(s, l);

	if (rc != 0)
		return rc < 0 ? rc : 0;
	rc = await_blob_images(s->transfer->db, a, &l->digest, INT32_MAX, &names);
	for (int n = 0; n < rc; n++)
		json_object_set_new(s->images, names[n], json_null());
	return rc < 0 ? rc : 0;
}

static void read_layer(void *out, struct pg_rows *r, int row)
{
	struct layer *l = out;

	*l = (struct layer){.gen = pg_int(r, row, 0),
			    .size = pg_int(r, row, 1),
			    .key = pg_text(r, row, 2),
			    .damaged = pg_bool(r, row, 3)};
	pg_digest(r, row, 4, &l->digest);
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void print_images(json_t *images)
{
	const char **names = xrealloc(NULL, (json_object_size(images) + 1) * sizeof(*names));
	size_t count = 0;

	for (void *i = json_object_iter(images); i != NULL;
	     i = json_object_iter_next(images, i))
		names[count++] = json_object_iter_key(i);
	qsort(names, count, sizeof(*names), compare_names);
	printf("  images with layers that are not in this site's bucket: %zu\n", count);
	for (size_t i = 0; i < count; i++)
		printf("    %s\n", names[i]);
	free(names);
}

int await_print_incomplete_images(struct transfer *t, struct bucket_error *error)
{
	struct search s = {.transfer = t, .error = error, .images = json_object()};
	int rc = await_listing(&s), count = BATCH;

	for (int64_t after = 0; rc == 0 && count == BATCH;) {
		struct arena *a = arena_new();

		s.layers = await_db_rows(
			t->db, a,
			DB_READ("SELECT gen, size, blob_object_key(b), "
				"object_is_damaged(object), algorithm, digest FROM blob b "
				"WHERE gen > $1 AND size > 0 ORDER BY gen LIMIT $2",
				after, BATCH),
			read_layer, sizeof(*s.layers), &count);
		rc = count <= 0 ? count
				: await_parallel(t->loop, "layers", PARALLEL_MAX, (size_t)count,
						 await_check_layer, &s);
		if (count > 0)
			after = s.layers[count - 1].gen;
		arena_free(a);
	}
	if (rc == 0)
		print_images(s.images);
	json_decref(s.images);
	free(s.listed);
	return rc;
}
