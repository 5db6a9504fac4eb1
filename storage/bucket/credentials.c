/*
 * Caches and renews the credentials. There is no timer: the first request that finds them due
 * renews them, while other requests keep using the old ones. If a renewal fails, the old ones
 * stay in use until they expire.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

#include "proto/async/log_ratelimit.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/plain_text.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

constexpr size_t FILE_BYTES_MAX = 64 * 1024;
constexpr int FILE_INTERVAL_MS = 10000;
constexpr int PRESIGN_RETRY_MS = 60000;
constexpr int RETRY_MIN_MS = 250;
constexpr int FORCED_INTERVAL_MS = 1000; /* rejected requests must not flood the source */
constexpr int POLL_MS = 10;

/* Reads one file for each variable, which is how Kubernetes mounts the keys of a Secret. */
static const char *read_key_directory(struct arena *a, const char *path, struct s3_keys *out)
{
	const struct bucket_dialect *dialect = bucket_dialect();
	const char *const *names = dialect->key_names;
	const char **values[] = {&out->id, &out->secret, &out->token};

	*out = (struct s3_keys){};
	for (size_t i = 0; i < countof(values); i++) {
		struct slice text;
		const char *why;
		int rc = plain_text_file(a, arena_printf(a, "%s/%s", path, names[i]),
					 FILE_BYTES_MAX, &text, &why);

		while (rc >= 0 && text.len > 0 &&
		       strchr(" \n", text.data[text.len - 1]) != NULL)
			text.len--;
		if (i >= dialect->required_keys && (rc < 0 ? rc == -ENOENT : text.len == 0))
			continue;
		if (rc < 0)
			return arena_printf(a, "%s: %s", names[i], why);
		*values[i] = arena_memdup(a, text.data, text.len);
		if (text.len == 0 || !s3_printable(*values[i], KEY_VALUE_MAX))
			return arena_printf(a, "%s must be one line of printable ASCII",
					    names[i]);
	}
	return dialect->check_keys(a, out);
}

const char *s3_read_keys(struct arena *a, struct s3_keys *out)
{
	const char *path = settings()->bucket_credentials_file, *why;
	struct slice text;
	struct stat info;

	if (stat(path, &info) == 0 && S_ISDIR(info.st_mode))
		return read_key_directory(a, path, out);
	if (plain_text_file(a, path, FILE_BYTES_MAX, &text, &why) < 0)
		return why;
	return s3_parse_keys(a, bucket_dialect(), text.data, out);
}

static bool from_file(void)
{
	return strcmp(settings()->bucket_credentials, "file") == 0;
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
	c->source_busy = rc == ERR_UNAVAILABLE && error->status != 0;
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

/* Takes over the arena, which holds the keys. */
static void replace_keys(struct s3_credentials *c, struct arena *a, struct s3_keys keys)
{
	int64_t now;

	c->version += c->arena == NULL || !same_keys(&c->keys, &keys);
	if (c->arena != NULL)
		arena_free(c->arena);
	now = clock_now_ms();
	c->arena = a;
	c->keys = keys;
	c->source_busy = false;
	c->expires_ms = keys.lifetime_ms > 0 ? now + keys.lifetime_ms : INT64_MAX;
	c->renew_ms = now + (keys.lifetime_ms > 0 ? keys.lifetime_ms / 2 : FILE_INTERVAL_MS);
	/* The cause may be temporary. */
	if (keys.cannot_presign != NULL && bucket_redirect() != BUCKET_REDIRECT_NEVER)
		c->renew_ms = MIN(c->renew_ms, now + PRESIGN_RETRY_MS);
	c->result = s3_fail(&c->error, ERR_UNAVAILABLE, "the bucket credentials have expired");
}

const char *bucket_key_file_reload(struct bucket *b)
{
	struct s3_credentials *c;

	if (b == NULL || !from_file())
		return NULL;
	c = &b->credentials;
	if (clock_now_ms() >= c->renew_ms) {
		struct arena *a = arena_new();
		struct s3_keys keys = {};
		struct bucket_error error;
		const char *why = s3_read_keys(a, &keys);

		if (why == NULL) {
			replace_keys(c, a, keys);
			return NULL;
		}
		s3_fail(&error, 0, "bucket.credentials_file = %s: %s",
			settings()->bucket_credentials_file, why);
		record_failure(c, ERR_DENIED, &error);
		arena_free(a);
	}
	return c->result == ERR_DENIED ? c->error.reason : NULL;
}

bool azure_sas_expired(const struct bucket *b)
{
	int64_t expires = b->credentials.keys.sas_expires_at;

	return expires != 0 && time(NULL) + b->clock_offset >= expires;
}

const char *bucket_sas_warning(const struct bucket *b)
{
	static char text[80];
	struct arena *a;

	if (b == NULL || b->credentials.keys.sas_expires_at == 0 ||
	    time(NULL) + b->clock_offset < b->credentials.keys.sas_warn_at)
		return NULL;
	a = arena_new();
	snprintf(text, sizeof(text), "the SAS %s at %s",
		 azure_sas_expired(b) ? "expired" : "expires",
		 azure_time(a, b->credentials.keys.sas_expires_at));
	arena_free(a);
	return text;
}

/* Returns 0, also after a failure that it has recorded, or -ECANCELED. */
static int await_renew_role(struct bucket *b)
{
	struct s3_credentials *c = &b->credentials;
	struct arena *a = arena_new();
	struct bucket_error error = {};
	struct s3_keys keys = {};
	int rc;

	c->renewing = true;
	rc = await_s3_role_keys(b, a, &keys, &error);
	c->renewing = false;
	if (rc == 0) {
		replace_keys(c, a, keys);
		return 0;
	}
	arena_free(a);
	if (rc == -ECANCELED)
		return rc;
	record_failure(c, rc, &error);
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
	if (from_file())
		bucket_key_file_reload(b);
	else if (rc == 0 && !c->renewing && clock_now_ms() >= c->renew_ms)
		rc = await_renew_role(b);
	if (rc < 0)
		return s3_fail(error, rc, "the request was canceled");
	if (usable(c))
		return 0;
	*error = c->error;
	return c->result;
}
