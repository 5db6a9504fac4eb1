/* Files are opened as the start opens them. */
#include "gateway/check_settings.h"

#include <stdio.h>
#include <string.h>

#include "gateway/net/listen.h"
#include "gateway/net/tls.h"
#include "gateway/request/cors.h"
#include "metadb/pg/url.h"
#include "proto/settings/check.h"
#include "proto/settings/settings.h"
#include "proto/wire/wire.h"
#include "storage/bucket/config.h"

/* Report a problem with the file that `key` names; `why` may begin with its path. */
static void blame(const char *key, const char *path, const char *why)
{
	size_t len = strlen(path);

	settings_wrong(key, "%s", strncmp(why, path, len) == 0 ? why + len + 2 : why);
}

/* An expired certificate is an error for --check only. A gateway starts with it and warns
 * (parent.c). */
static void check_expiry(const struct tls *t)
{
	const char *complaint = tls_complaint(t);

	if (complaint == NULL || !settings_checking())
		return;
	if (tls_expired(t))
		settings_wrong("gateway.tls_certificate",
			       "%s, so clients will reject it; install a valid certificate",
			       complaint);
	else
		settings_warn("gateway.tls_certificate", "%s", complaint);
}

/* Only a warning, because a proxy may serve the public address with another certificate. */
static void check_coverage(const struct tls *t)
{
	const char *url = settings()->gateway_public_url;
	char host[256];

	if (*settings()->gateway_trusted_proxies == '\0' &&
	    (sscanf(url, "https://[%255[^]]", host) == 1 ||
	     sscanf(url, "https://%255[^:/]", host) == 1) &&
	    !tls_covers(t, host))
		settings_warn("gateway.public_url",
			      "the TLS certificate is not valid for %s, where clients get "
			      "their tokens; check the name, unless a proxy serves it",
			      host);
}

static void check_certificate(void)
{
	const char *certificate = settings()->gateway_tls_certificate;
	const char *key = settings()->gateway_tls_key;
	char why[TLS_WHY_MAX];
	struct tls *t;

	if (*certificate == '\0' && *key == '\0')
		return;
	if (*certificate == '\0' || *key == '\0') {
		settings_wrong(*key == '\0' ? "gateway.tls_certificate" : "gateway.tls_key",
			       "gateway.tls_certificate and gateway.tls_key must be set "
			       "together; also set %s",
			       *key == '\0' ? "gateway.tls_key" : "gateway.tls_certificate");
		return;
	}
	t = tls_open(certificate, key, why);
	if (t == NULL && strncmp(why, key, strlen(key)) == 0)
		blame("gateway.tls_key", key, why);
	else if (t == NULL)
		blame("gateway.tls_certificate", certificate, why);
	if (t == NULL)
		return;
	check_expiry(t);
	check_coverage(t);
	tls_free(t);
}

static void check_ca(void)
{
	const char *path = settings()->gateway_outgoing_ca;
	char why[TLS_WHY_MAX];

	if (*path != '\0' && tls_files_count(path, why) < 0)
		blame("gateway.outgoing_ca", path, why);
}

static void check_listeners(void)
{
	struct settings_listener l[SETTINGS_LISTENERS_MAX + LISTEN_MAX];
	size_t count = settings_listeners_of("gateway.private", settings()->gateway_private, l);
	size_t most = count + LISTEN_MAX;

	for (const char *at = settings()->gateway_bind; *at != '\0'; at += *at == ',') {
		size_t len = strcspn(at, ",");

		if (count == most) {
			settings_wrong("gateway.bind", "must not list more than %d addresses",
				       LISTEN_MAX);
			return;
		}
		l[count] = (struct settings_listener){
			"gateway.port", {.port = (uint16_t)settings()->gateway_port}};
		snprintf(l[count++].at.host, sizeof(l[0].at.host), "%.*s", (int)len, at);
		at += len;
	}
	settings_check_listeners(l, count);
}

static void check_blob_max(void)
{
	int64_t room = settings()->gateway_blob_chunks * WIRE_CHUNK_MAX;

	if (settings()->gateway_blob_max > room)
		settings_warn("gateway.blob_max",
			      "gateway.blob_chunks limits blobs to %lld GiB",
			      (long long)(room >> 30));
}

/* Only a warning, because REST clients work behind a proxy that removes the path. */
static void check_public_url(void)
{
	const char *host = strstr(settings()->gateway_public_url, "://");
	const char *path = host != NULL ? strchr(host + 3, '/') : NULL;

	if (path != NULL && path[strspn(path, "/")] != '\0')
		settings_warn("gateway.public_url",
			      "container clients and the web UI do not work under a path; "
			      "remove %s, and give the registry its own host name or port",
			      path);
}

static void check_site(void)
{
	const struct settings *s = settings();

	if (*s->site_name == '\0')
		return;
	if (*s->database_standby_url == '\0')
		settings_wrong("site.name", "a second site reads from its own PostgreSQL "
					    "standby; also set database.standby_url");
	if (*s->site_primary_url == '\0')
		settings_wrong("site.name", "a second site refers changes to the first site; "
					    "also set site.primary_url");
	if (bucket_mode() == BUCKET_NONE)
		settings_wrong("site.name", "a second site reads all layers from a bucket; "
					    "also set bucket.url");
}

/* A standby that is older could list layers that have already been deleted from the disks. */
static void check_standby_lag(void)
{
	const struct settings *set = settings();

	if (set->database_standby_url[0] != '\0' &&
	    set->database_standby_max_lag >= set->keeper_trash_window)
		settings_wrong(
			"database.standby_max_lag",
			"must be less than keeper.trash_window when database.standby_url "
			"is set; lower this limit or raise that delay");
}

void gateway_check_settings(void)
{
	check_public_url();
	check_site();
	check_blob_max();
	check_standby_lag();
	metadb_check_url();
	metadb_check_read_urls("database.read_urls", settings()->database_read_urls);
	if (!cors_origins_fine(settings()->gateway_cors_origins))
		settings_wrong("gateway.cors_origins",
			       "expected * or comma-separated origins without a path, such "
			       "as https://ui.example.org");
	check_certificate();
	check_ca();
	bucket_check_settings();
	check_listeners();
	settings_check_pidfile();
}
