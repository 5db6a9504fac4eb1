/*
 * `bucket sweep` deletes objects that have a layer's key and that the database does not know.
 *
 * Each page is listed before its rows are read. A row is committed before its object is
 * written, so a listed object without a row is not part of a push in progress.
 */
#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "metadb/cli/bucket.h"
#include "metadb/cluster/collect.h"
#include "metadb/core/modes.h"
#include "metadb/objects/checks.h"
#include "proto/async/task.h"
#include "proto/base/utf8.h"
#include "proto/settings/settings.h"

constexpr int TASKS = 16;

struct sweep {
	struct bucket_command *command;
	const struct bucket_object **selected; /* from the current page */
	int64_t delay_ms;
	int64_t objects, bytes;
	int64_t recent; /* unknown, but younger than the deletion delay */
};

/* Returns 0 if this database may decide what is deleted from this bucket. */
static int await_check_authority(struct bucket_command *c, struct arena *a)
{
	struct registry_modes modes;
	int rc =
		c->options->yes ? await_require_sole_use(c) : await_require_authority(c, false);

	if (rc != 0 || (rc = await_modes(c->db, a, &modes)) < 0)
		return rc;
	if (c->options->yes && modes_effective(&modes) != MODE_NORMAL)
		return bucket_command_fail(
			c, BUCKET_EXIT_FINDINGS,
			"nothing is deleted while the registry is in read-only "
			"or maintenance mode");
	return 0;
}

static int await_sweep_object(void *arg, struct arena *a, size_t i)
{
	struct sweep *s = arg;
	struct bucket_command *c = s->command;
	const struct bucket_object *o = s->selected[i];
	struct bucket_error error;
	int rc = c->options->yes ? await_bucket_delete(c->bucket, o->key, &error) : 0;

	if (rc < 0 && rc != -ECANCELED)
		c->error = error;
	if (rc < 0)
		return rc;
	s->objects++;
	s->bytes += (int64_t)o->size;
	if (!c->options->json)
		printf("%s %s\n", c->options->yes ? "deleted" : "would delete",
		       bucket_printable(a, o->key));
	return 0;
}

static bool is_old(const struct bucket_object *o, int64_t delay_ms)
{
	int64_t delay = (delay_ms + 999) / 1000;

	return o->modified != 0 && (int64_t)time(NULL) - o->modified >= delay;
}

static int await_sweep_page(struct sweep *s, struct arena *a, const struct bucket_page *page)
{
	struct bucket_command *c = s->command;
	const char **keys = arena_alloc(a, (page->count + 1) * sizeof(*keys));
	size_t count = 0;
	int unknown, next = 0, rc;

	for (size_t i = 0; i < page->count; i++)
		keys[i] = utf8_valid(page->objects[i].key) ? page->objects[i].key : "";
	unknown = await_object_keys_unknown(c->db, a, keys, page->count, &keys);
	if (unknown <= 0)
		return unknown;
	s->selected = arena_alloc(a, (size_t)unknown * sizeof(*s->selected));
	for (size_t i = 0; i < page->count && next < unknown; i++) {
		if (strcmp(page->objects[i].key, keys[next]) != 0)
			continue;
		next++;
		if (is_old(&page->objects[i], s->delay_ms))
			s->selected[count++] = &page->objects[i];
		else
			s->recent++;
	}
	rc = count > 0 && c->options->yes ? await_check_authority(c, a) : 0;
	return rc != 0 ? rc
		       : await_parallel(c->loop, "sweep", TASKS, count, await_sweep_object, s);
}

int await_sweep(struct bucket_command *c)
{
	struct bucket_listing listing = {.prefix = BUCKET_BLOBS};
	bool yes = c->options->yes;
	struct sweep s = {.command = c};
	int rc = await_check_authority(c, c->arena);

	if (rc == 0)
		rc = await_deletion_delay(c->db, settings()->keeper_trash_window, &s.delay_ms);
	while (rc == 0 && (rc = await_next_page(c, &listing)) > 0)
		rc = await_sweep_page(&s, listing.arena, &listing.page);
	bucket_listing_end(&listing);
	if (yes)
		rc = await_audit_action(c, "bucket.sweep", s.objects, rc);
	if (rc != 0)
		return rc;
	bucket_command_print(
		c,
		json_pack("{s:b, s:I, s:I, s:I}", "deleted", yes, "objects",
			  (json_int_t)s.objects, "bytes", (json_int_t)s.bytes, "recent",
			  (json_int_t)s.recent),
		"unknown objects %s: %" PRId64 " (%" PRId64 " bytes); "
		"unknown objects kept (younger than keeper.deletion_delay): %" PRId64 "\n",
		yes ? "deleted" : "that --yes would delete", s.objects, s.bytes, s.recent);
	return 0;
}
