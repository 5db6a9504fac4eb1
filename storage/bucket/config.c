/* Interprets and validates the `bucket.*` settings. */
#include "storage/bucket/config.h"

#include <string.h>

#include "proto/base/pem.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

#define DNS_LABEL_MAX 63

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

static bool promoting;

void bucket_allow_promotion(void)
{
	promoting = true;
}

bool bucket_writable(void)
{
	return *settings()->bucket_url != '\0' && !settings()->bucket_read_only &&
	       (*settings()->site_name == '\0' || promoting);
}

enum bucket_redirect bucket_redirect(void)
{
	const char *redirect = settings()->bucket_redirect;

	if (*settings()->bucket_url == '\0' || strcmp(redirect, "never") == 0)
		return BUCKET_REDIRECT_NEVER;
	return strcmp(redirect, "all") == 0 ? BUCKET_REDIRECT_ALL : BUCKET_REDIRECT_COLD;
}

const char *s3_aws_url(struct arena *a, const char *service)
{
	static const struct {
		const char *prefix, *domain;
	} partitions[] = {
		{"cn-", "amazonaws.com.cn"},	{"eusc-", "amazonaws.eu"},
		{"us-iso-", "c2s.ic.gov"},	{"us-isob-", "sc2s.sgov.gov"},
		{"us-isof-", "csp.hci.ic.gov"}, {"eu-isoe-", "cloud.adc-e.uk"},
		{"", "amazonaws.com"},
	};
	const char *region = settings()->bucket_region;
	size_t i = 0;

	while (strncmp(region, partitions[i].prefix, strlen(partitions[i].prefix)) != 0)
		i++;
	return arena_printf(a, "https://%s.%s.%s", service, region, partitions[i].domain);
}

struct s3_address s3_address_of(struct arena *a, const char *endpoint)
{
	const char *addressing = settings()->bucket_addressing;
	const char *url = settings()->bucket_url + strlen("s3://");
	const char *name = arena_memdup(a, url, strcspn(url, "/"));
	const char *origin = *endpoint != '\0' ? endpoint : s3_aws_url(a, "s3");
	const char *host = strstr(origin, "://") + 3;
	const char *scheme = arena_memdup(a, origin, (size_t)(host - origin));
	/* Amazon's wildcard certificate does not cover a name with a dot. */
	bool dns_label = name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0' &&
			 strlen(name) <= DNS_LABEL_MAX;

	if (strcmp(addressing, "host") == 0 ||
	    (strcmp(addressing, "auto") == 0 && *endpoint == '\0' && dns_label))
		return (struct s3_address){scheme, arena_printf(a, "%s.%s", name, host), ""};
	return (struct s3_address){scheme, host, arena_printf(a, "/%s", name)};
}

/* A process starts without these files, because it can still serve the layers on the disks. */
static void report_file(const char *key, const char *why)
{
	if (settings_checking())
		settings_wrong(key, "%s", why);
	else
		settings_warn(key, "%s", why);
}

static void check_credentials(struct arena *a)
{
	struct s3_role_source source;
	struct s3_keys keys;
	const char *why;

	if (strcmp(settings()->bucket_credentials, "file") != 0) {
		if ((why = s3_role_source(a, &source)) != NULL)
			settings_wrong("bucket.credentials", "%s", why);
	} else if (*settings()->bucket_credentials_file == '\0') {
		settings_wrong("bucket.credentials_file",
			       "must name a file with the lines AWS_ACCESS_KEY_ID=... and "
			       "AWS_SECRET_ACCESS_KEY=...; to use a role instead, set "
			       "bucket.credentials to web_identity, container or instance");
	} else if ((why = s3_read_keys(a, &keys)) != NULL) {
		report_file("bucket.credentials_file", why);
	}
}

static void check_host_addressing(const char *key, const char *endpoint)
{
	const char *host = *endpoint != '\0' ? strstr(endpoint, "://") + 3 : "name";

	if (*host == '[' || strspn(host, "0123456789.") == strcspn(host, ":"))
		settings_wrong("bucket.addressing",
			       "cannot be `host` when %s has an IP address instead of a host "
			       "name; use `path` addressing",
			       key);
}

void bucket_check_settings(void)
{
	const struct settings *s = settings();
	struct arena *a;
	struct slice pem;
	const char *why;

	if (s->bucket_evict_after > 0 && s->bucket_evict_after < 1000)
		settings_wrong(
			"bucket.evict_after",
			"must be at least 1s, or 0 to evict layers only to free disk space "
			"(see bucket.cache_size)");
	if (bucket_mode() == BUCKET_NONE)
		return;
	a = arena_new();
	check_credentials(a);
	if (*s->bucket_ca != '\0' && pem_file(a, s->bucket_ca, &pem, &why) < 0)
		report_file("bucket.ca", why);
	if (strcmp(s->bucket_addressing, "host") == 0) {
		check_host_addressing("bucket.endpoint", s->bucket_endpoint);
		check_host_addressing("bucket.public_endpoint", s->bucket_public_endpoint);
	}
	arena_free(a);
}
