/* `bucket status`, `wait` and `detach`. */
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/cli/bucket.h"
#include "metadb/objects/checks.h"
#include "metadb/objects/status.h"
#include "proto/async/task.h"
#include "proto/json/cluster_text.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"

constexpr int DEFAULT_TIMEOUT_MS = 3600000;
constexpr int POLL_MS = 200;
constexpr int PROGRESS_MS = 5000;
constexpr int GRACE_MS = 5000;
constexpr int DETACH_STALL_MS = 10000;
#define UNVERIFIED                          \
	"a storage daemon is unreachable, " \
	"or the keeper is still verifying replicas"
#define RECHECKING                                 \
	"the keeper is still checking the bucket " \
	"for copies of the lost layers"
#define LOST_ADVICE                                                                     \
	"Run `bucket check` to list the affected images. Then push them again, delete " \
	"them, or restore their objects in the bucket"

static const char *text_of(const json_t *status, const char *name)
{
	return json_string_value(json_object_get(status, name));
}

static bool has_own_settings(const json_t *status)
{
	return text_of(status, "updated_at") != NULL &&
	       strcmp(text_of(status, "url"), settings()->bucket_url) == 0 &&
	       strcmp(text_of(status, "mode"), settings()->bucket_mode) == 0;
}

/* If the status has other settings than ours, this waits briefly for the next one: a keeper
 * may just have been restarted. *out belongs to the command's arena. */
static int await_current_status(struct bucket_command *c, json_t **out)
{
	int64_t deadline = clock_now_ms() + GRACE_MS;
	const json_t *first = NULL;
	int rc;

	while ((rc = await_bucket_status(c->db, out)) == 0) {
		const json_t *time =
			json_object_get(arena_own_json(c->arena, *out), "updated_at");

		first = first != NULL ? first : time;
		if (has_own_settings(*out) || !json_equal(first, time) ||
		    clock_now_ms() > deadline)
			return 0;
		if ((rc = await_sleep(POLL_MS)) < 0)
			break;
	}
	return rc;
}

int await_show_status(struct bucket_command *c)
{
	json_t *status;
	int rc = await_current_status(c, &status);

	if (rc == 0)
		rc = await_bucket_status_recount(c->db, status);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? bucket_command_unconfigured(c) : rc;
	if (!c->options->json)
		bucket_print(c->arena, status);
	bucket_command_print(c, json_incref(status), "%s", "");
	return text_of(status, "problem") != NULL;
}

static bool disks_unverified(const struct blob_progress *p)
{
	return bucket_mode() == BUCKET_DRAIN &&
	       p->unverified_nodes + p->unverified_partitions > 0;
}

static const char *progress_text(struct arena *a, const struct blob_progress *p)
{
	const char *text = arena_printf(
		a, "layers to copy to the bucket: %" PRId64 ", to the disks: %" PRId64,
		p->waiting, p->cold);

	if (p->suspect == 0)
		return text;
	return arena_printf(a, "%s; missing or changed objects to verify: %" PRId64, text,
			    p->suspect);
}

static void await_print_progress(struct bucket_command *c, const struct blob_progress *p)
{
	struct arena *a = arena_new();
	const char *error = NULL;
	json_t *status;

	if (await_bucket_status(c->db, &status) == 0)
		error = text_of(arena_own_json(a, status), "error");
	if (error == NULL && disks_unverified(p))
		error = UNVERIFIED;
	if (error == NULL && p->rechecking > 0)
		error = RECHECKING;
	fprintf(stderr, "%s%s%s\n", progress_text(a, p), error != NULL ? "; " : "",
		error != NULL ? bucket_printable(a, error) : "");
	arena_free(a);
}

/* Polls until nothing is left or the time is up. `p` counts only what this mode moves. */
static int await_poll(struct bucket_command *c, struct blob_progress *p, int64_t timeout_ms)
{
	int64_t begin = clock_now_ms(), printed = begin;
	enum bucket_mode mode = bucket_mode();

	for (;;) {
		int64_t before = clock_now_ms(), now, pause;
		int rc = await_blob_progress(c->db, p);

		if (rc < 0)
			return rc;
		now = clock_now_ms();
		p->waiting = mode == BUCKET_DRAIN ? 0 : p->waiting;
		p->suspect = mode == BUCKET_DRAIN ? 0 : p->suspect;
		p->cold = mode == BUCKET_DRAIN || mode == BUCKET_COPY ? p->cold : 0;
		if (mode == BUCKET_DRAIN && p->unverified_nodes > 0)
			p->since_us = 0; /* their partitions have not been queued yet */
		if ((p->waiting + p->cold + p->suspect + p->rechecking == 0 &&
		     !disks_unverified(p)) ||
		    now - begin >= timeout_ms || (p->waiting > 0 && !bucket_writable()))
			return 0;
		if (!c->options->json && now - printed >= PROGRESS_MS) {
			await_print_progress(c, p);
			printed = now;
		}
		pause = POLL_MS + 10 * (now - before); /* the count reads all blobs */
		if (pause > begin + timeout_ms - now)
			pause = begin + timeout_ms - now;
		if ((rc = await_sleep(pause)) < 0)
			return rc;
	}
}

/*
 * Polls until the database shows nothing left to move, and then confirms that against the
 * bucket. Objects that fail go back to the keepers, and the wait starts again.
 */
static int await_confirmed(struct bucket_command *c, struct blob_progress *p,
			   int64_t timeout_ms)
{
	int64_t deadline = clock_now_ms() + timeout_ms;

	for (;;) {
		int rc = await_poll(c, p, MAX(deadline - clock_now_ms(), 0));

		if (rc < 0 || p->waiting + p->cold + p->suspect > 0 ||
		    bucket_mode() == BUCKET_DRAIN)
			return rc;
		rc = await_confirm_objects(c, &p->suspect);
		if (rc != 0 || p->suspect == 0 || clock_now_ms() >= deadline)
			return rc;
		if (!c->options->json)
			await_print_progress(c, p);
	}
}

int await_layers_moved(struct bucket_command *c)
{
	struct blob_progress p = {};
	int64_t timeout_ms = DEFAULT_TIMEOUT_MS;
	const char *timeout = c->options->timeout, *problem = NULL;
	int rc = timeout != NULL ? settings_time(timeout, &timeout_ms) : 0;

	if (rc == 0)
		rc = await_lost_objects_retry(c->db);
	if (rc == 0)
		rc = await_confirmed(c, &p, timeout_ms);
	if (rc != 0)
		return rc;
	if (p.waiting > 0 && !bucket_writable())
		problem = "layers cannot be copied to the bucket while bucket.read_only is set";
	else if (p.waiting + p.cold > 0)
		problem =
			"timed out; `bucket status` shows errors, and --timeout sets the limit";
	else if (p.suspect > 0)
		problem = "timed out: the keeper is still verifying objects that are missing, "
			  "archived or changed, so more layers may be lost";
	else if (disks_unverified(&p))
		problem = "timed out: " UNVERIFIED;
	else if (p.lost_needed > 0)
		problem = p.rechecking > 0 ? "timed out: " RECHECKING
					   : "some layers are lost. " LOST_ADVICE;
	bucket_command_print(c,
			     json_pack("{s:b, s:I, s:I, s:I, s:I}", "clean", problem == NULL,
				       "waiting_blobs", (json_int_t)p.waiting, "cold_blobs",
				       (json_int_t)p.cold, "lost_blobs", (json_int_t)p.lost,
				       "suspect_objects", (json_int_t)p.suspect),
			     "%s; lost: %" PRId64 "%s\n", progress_text(c->arena, &p), p.lost,
			     p.lost > 0 && p.lost_needed == 0
				     ? ", all from deleted images (these layers count until "
				       "garbage collection removes them)"
				     : "");
	return problem != NULL ? bucket_command_fail(c, BUCKET_EXIT_FINDINGS, "%s", problem)
			       : 0;
}

static int await_check_drained(struct bucket_command *c, struct blob_progress *p)
{
	json_t *status;
	int rc = await_current_status(c, &status);

	if (rc < 0)
		return rc;
	if (bucket_mode() != BUCKET_DRAIN || strcmp(text_of(status, "mode"), "drain") != 0)
		return bucket_command_fail(
			c, BUCKET_EXIT_FINDINGS,
			"first set bucket.mode to drain for all gateways and "
			"keepers, and run `bucket wait`");
	rc = await_blob_progress(c->db, p);
	if (rc == 0 && p->cold == 0 && disks_unverified(p)) /* routine comparisons end soon */
		rc = await_poll(c, p, GRACE_MS);
	if (rc < 0 || (p->cold == 0 && !disks_unverified(p)))
		return rc;
	if (p->cold == 0)
		return bucket_command_fail(c, BUCKET_EXIT_FINDINGS,
					   UNVERIFIED "; run `bucket wait` first");
	return bucket_command_fail(c, BUCKET_EXIT_FINDINGS,
				   "layers that are only in the bucket: %" PRId64
				   "; run `bucket wait` first",
				   p->cold);
}

/* Gives lost layers a last chance to recover, because their objects may have been restored. */
static int await_recheck_lost(struct bucket_command *c, struct blob_progress *p)
{
	int rc = await_lost_objects_retry(c->db);

	if (rc == 0)
		rc = await_poll(c, p, DEFAULT_TIMEOUT_MS);
	if (rc < 0 || p->cold + p->rechecking == 0)
		return rc;
	return bucket_command_fail(
		c, BUCKET_EXIT_FINDINGS,
		"some lost layers may still be recoverable from the bucket; fix the error "
		"that `bucket status` shows, or push the affected images again; then run "
		"`bucket wait`");
}

int await_detach(struct bucket_command *c)
{
	int64_t total = 0, progress_ms;
	struct blob_progress p = {};
	int rc = await_check_drained(c, &p);

	if (rc == 0 && p.lost > 0)
		rc = await_recheck_lost(c, &p);
	if (rc == 0 && p.lost > 0)
		rc = bucket_command_fail(
			c, BUCKET_EXIT_OK,
			"warning: lost layers with no intact copy in the bucket: %" PRId64
			". After the bucket is detached, restoring their objects will not "
			"recover them; you will have to push them again",
			p.lost);
	if (rc != 0)
		return rc;
	if (!c->options->yes)
		return bucket_command_fail(
			c, BUCKET_EXIT_FINDINGS,
			"after this command, the registry will not track any object in %s "
			"and cannot recover layers from there; confirm with --yes",
			settings()->bucket_url);
	progress_ms = clock_now_ms();
	while ((rc = await_objects_detach(c->db)) >= 0) {
		total += rc;
		if (rc > 0)
			progress_ms = clock_now_ms();
		else if (clock_now_ms() - progress_ms > DETACH_STALL_MS ||
			 (rc = await_sleep(POLL_MS)) < 0)
			break;
	}
	if (rc == 0)
		rc = bucket_command_fail(
			c, BUCKET_EXIT_FINDINGS,
			"some objects are still in use; run `bucket wait`, and "
			"then this command again");
	rc = await_audit_action(c, "bucket.detach", total, rc == ERR_NOT_FOUND ? 0 : rc);
	if (rc != 0)
		return rc;
	bucket_command_print(c, json_pack("{s:I}", "detached", (json_int_t)total),
			     "objects detached: %" PRId64
			     ". They remain in the bucket, and you "
			     "can now unset bucket.url\n",
			     total);
	return 0;
}
