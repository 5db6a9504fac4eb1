/* Interprets and validates the `bucket.*` settings. */
#include "storage/bucket/config.h"

#include <string.h>

#include "proto/settings/settings.h"

enum bucket_mode bucket_mode(void)
{
	const char *mode = settings()->bucket_mode;

	if (*settings()->bucket_url == '\0')
		return BUCKET_NONE;
	if (strcmp(mode, "primary") == 0)
		return BUCKET_PRIMARY;
	if (strcmp(mode, "tier") == 0)
		return BUCKET_TIER;
	return strcmp(mode, "drain") == 0 ? BUCKET_DRAIN : BUCKET_COPY;
}

bool bucket_writable(void)
{
	return *settings()->bucket_url != '\0' && !settings()->bucket_read_only;
}

enum bucket_redirect bucket_redirect(void)
{
	const char *redirect = settings()->bucket_redirect;

	if (*settings()->bucket_url == '\0' || strcmp(redirect, "never") == 0)
		return BUCKET_REDIRECT_NEVER;
	return strcmp(redirect, "all") == 0 ? BUCKET_REDIRECT_ALL : BUCKET_REDIRECT_COLD;
}

void bucket_check_settings(void)
{
	const struct settings *s = settings();

	if (s->bucket_evict_after > 0 && s->bucket_evict_after < 1000)
		settings_wrong("bucket.evict_after",
			       "must be at least 1s, or 0 to evict only for free space");
	if (bucket_mode() == BUCKET_NONE)
		return;
	if (strcmp(s->bucket_credentials, "file") == 0 && *s->bucket_credentials_file == '\0')
		settings_wrong("bucket.credentials_file",
			       "must name a file with the lines AWS_ACCESS_KEY_ID=... and "
			       "AWS_SECRET_ACCESS_KEY=...; to use a role instead, set "
			       "bucket.credentials to web_identity, container or instance");
}
