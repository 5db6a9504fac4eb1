/* Activates encryption keys, rotates the signing keys and re-encrypts the stored secrets. */
#include <string.h>

#include "metadb/credentials/signing_keys.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/secrets/reencrypt.h"
#include "metadb/secrets/secret_watch.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"

constexpr int ROUND_MS = 2000;
constexpr int SCAN_MS = 60000;

struct secrets_job {
	struct secret_watch *watch;
	char key_id[SECRET_ID_DIGITS + 1]; /* at the last round */
	int64_t next_scan_ms;
	int64_t unreadable; /* at the last scan */
};

static void free_watch(void *state)
{
	secret_watch_free(((struct secrets_job *)state)->watch);
}

static void init_job(struct job *job, struct secrets_job *s)
{
	struct arena *a = arena_new();
	struct keyring ring;
	const char *why = secrets_load_keys(a, &ring);

	if (why != NULL)
		log_warn("this keeper has no key to encrypt secrets with", "err=\"%s\"", why);
	arena_free(a);
	s->watch = secret_watch_new(job->keeper->db, true, settings()->keeper_bind);
	job->cleanup = free_watch;
}

static void note_active_key(struct secrets_job *s)
{
	const char *id = secret_watch_key_id(s->watch);

	metric_set(M_KEEPER_SECRETS_ENCRYPTED, *id != '\0');
	if (strcmp(id, s->key_id) == 0)
		return;
	if (*id != '\0')
		log_info("secrets are encrypted", "key_id=%s", id);
	else
		log_warn("new secrets are no longer encrypted; `packhouse secrets` shows why",
			 NULL);
	snprintf(s->key_id, sizeof(s->key_id), "%s", id);
	s->next_scan_ms = 0;
}

static void report_unreadable(const struct secrets_scan *scan)
{
	struct arena *a = arena_new();
	const char *lines = "";

	for (int i = 0; i < scan->unreadable && i < SECRETS_LISTED_MAX; i++)
		lines = arena_printf(a, "%scannot decrypt the %s\n", lines, scan->listed[i]);
	problem_set(PROBLEM_SECRETS_UNREADABLE, lines);
	arena_free(a);
}

static int await_scan(struct metadb *db, struct secrets_job *s)
{
	struct secrets_scan scan;
	int rc = await_signing_key_rotate(db);

	if (rc > 0)
		log_info("signing key created", NULL);
	if (rc >= 0)
		rc = await_secrets_scan(db, SECRETS_ENCRYPT, &scan);
	if (rc < 0)
		return rc;
	if (scan.unreadable > s->unreadable)
		log_error("some secrets cannot be decrypted; `packhouse secrets` lists them",
			  "count=%lld", (long long)scan.unreadable);
	s->unreadable = scan.unreadable;
	report_unreadable(&scan);
	s->next_scan_ms = clock_now_ms() + SCAN_MS;
	return 0;
}

int await_secrets_job(struct job *job)
{
	struct secrets_job *s = job_state(job, sizeof(*s));
	int rc;

	job->delay_ms = ROUND_MS;
	if (s->watch == NULL)
		init_job(job, s);
	if (job_may_skip(job)) /* the watch also reports by itself */
		return 0;
	rc = await_secret_watch_report(s->watch);
	if (rc == 0) {
		note_active_key(s);
		if (clock_now_ms() >= s->next_scan_ms)
			rc = await_scan(job->keeper->db, s);
		metric_set(M_KEEPER_SECRETS_UNREADABLE, rc == -ENOKEY || s->unreadable > 0);
	}
	return rc == -ENOKEY ? 0 : rc; /* a missing key is a problem of its own */
}
