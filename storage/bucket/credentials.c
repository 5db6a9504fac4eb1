/*
 * Caches and renews the credentials. There is no timer: the first request that finds them due
 * renews them, while other requests keep using the old ones. If a renewal fails, the old ones
 * stay in use until they expire.
 */
#include <string.h>

#include "proto/async/log_ratelimit.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/plain_text.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

#define FILE_BYTES_MAX	   ((size_t)64 * 1024)
#define FILE_INTERVAL_MS   10000
#define RETRY_MIN_MS	   250
#define FORCED_INTERVAL_MS 1000 /* rejected requests must not flood the source */
#define POLL_MS		   10

const char *s3_read_keys(struct arena *a, struct s3_keys *out)
{
	struct slice text;
	const char *why;

	if (plain_text_file(a, settings()->bucket_credentials_file, FILE_BYTES_MAX, &text,
			    &why) < 0)
		return why;
	return s3_parse_keys(a, text.data, out);
}

static int await_fetch(struct bucket *b, struct arena *a, struct s3_keys *out,
		       struct bucket_error *error)
{
	const char *why;

	if (strcmp(settings()->bucket_credentials, "file") != 0)
		return await_s3_role_keys(b, a, out, error);
	why = s3_read_keys(a, out);
	return why == NULL ? 0
			   : s3_fail(error, ERR_DENIED, "bucket.credentials_file = %s: %s",
				     settings()->bucket_credentials_file, why);
}

static bool usable(const struct s3_credentials *c)
{
	return c->arena != NULL && clock_now_ms() < c->expires_ms;
}

static bool same_keys(const struct s3_keys *x, const struct s3_keys *y)
{
	return strcmp(x->id, y->id) == 0 && strcmp(x->secret, y->secret) == 0 &&
	       strcmp(x->token != NULL ? x->token : "", y->token != NULL ? y->token : "") == 0;
}

static void record_failure(struct s3_credentials *c, int rc, const struct bucket_error *error)
{
	static struct log_ratelimit limit;
	int64_t now = clock_now_ms(), delay = (c->expires_ms - now) / 4;
	char quoted[2 * sizeof(error->reason)];
	unsigned suppressed;

	c->result = rc;
	c->error = *error;
	c->error.status = 0; /* the status of a request to the store, and none was made */
	c->renew_ms = now + (delay < RETRY_MIN_MS	? RETRY_MIN_MS
			     : delay > FILE_INTERVAL_MS ? FILE_INTERVAL_MS
							: delay);
	/* Without usable credentials, the caller reports the error. */
	if (usable(c) && log_ratelimit_allow(&limit, &suppressed))
		log_warn("cannot renew the bucket credentials; using the previous ones",
			 "error=%s",
			 log_quote(quoted, sizeof(quoted), error->reason,
				   strlen(error->reason)));
}

/* Returns 0, also after a failure that it has recorded, or -ECANCELED. */
static int await_renew(struct bucket *b)
{
	struct s3_credentials *c = &b->credentials;
	struct arena *a = arena_new();
	struct bucket_error error = {0};
	struct s3_keys keys = {0};
	int64_t now;
	int rc;

	c->renewing = true;
	rc = await_fetch(b, a, &keys, &error);
	c->renewing = false;
	if (rc < 0) {
		arena_free(a);
		if (rc == -ECANCELED)
			return rc;
		record_failure(c, rc, &error);
		return 0;
	}
	c->version += c->arena == NULL || !same_keys(&c->keys, &keys);
	if (c->arena != NULL)
		arena_free(c->arena);
	now = clock_now_ms();
	c->arena = a;
	c->keys = keys;
	c->expires_ms = keys.lifetime_ms > 0 ? now + keys.lifetime_ms : INT64_MAX;
	c->renew_ms = now + (keys.lifetime_ms > 0 ? keys.lifetime_ms / 2 : FILE_INTERVAL_MS);
	c->result = s3_fail(&c->error, ERR_UNAVAILABLE, "the bucket credentials have expired");
	return 0;
}

int await_s3_credentials(struct bucket *b, unsigned rejected, struct bucket_error *error)
{
	struct s3_credentials *c = &b->credentials;
	int rc = 0;

	if (rejected != 0 && rejected == c->version && clock_now_ms() >= c->next_forced_ms) {
		c->renew_ms = 0;
		c->next_forced_ms = clock_now_ms() + FORCED_INTERVAL_MS;
	}
	/* The renewal has a timeout. */
	while (rc == 0 && c->renewing && (!usable(c) || rejected == c->version))
		rc = await_sleep(POLL_MS);
	if (rc == 0 && !c->renewing && clock_now_ms() >= c->renew_ms)
		rc = await_renew(b);
	if (rc < 0)
		return s3_fail(error, rc, "the request was canceled");
	if (usable(c))
		return 0;
	*error = c->error;
	return c->result;
}
