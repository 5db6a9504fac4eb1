/* The libcurl connections: one for downloads, and one for the requests that run meanwhile. */
#include "deploy/scanner/registry.h"

#include <string.h>

#include "deploy/client/url.h"
#include "deploy/scanner/system.h"
#include "deploy/scanner/tool_output.h"
#include "proto/base/pem.h"
#include "proto/base/plain_text.h"
#include "proto/http/timeouts.h"
#include "proto/http/transfer.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"

constexpr long REQUEST_TIMEOUT_S = 120L; /* for a download: without any progress */
constexpr int STOP_GRACE_MS = 3000;	 /* for each request after SIGTERM */
constexpr size_t RESPONSE_MAX = 32 << 20;
constexpr int TOKEN_MAX = 512;

static CURL *connections[2];
static char token[TOKEN_MAX];

/* Returns NULL or an error message. The previous token remains after an error. */
static const char *read_token(struct arena *a)
{
	struct slice text;
	const char *why;
	char *word;
	size_t len;

	if (plain_text_file(a, settings()->scanner_token_file, TOKEN_MAX - 1, &text, &why) < 0)
		return why;
	word = arena_strdup(a, text.data + strspn(text.data, " \t\n"));
	for (len = strlen(word); len > 0 && strchr(" \t\n", word[len - 1]) != NULL;)
		word[--len] = '\0';
	if (len == 0 || !is_visible_ascii(word))
		return "expected only the token that `packhouse scanner add` printed";
	memcpy(token, word, len + 1);
	return NULL;
}

void registry_check_settings(void)
{
	const struct settings *s = settings();
	struct arena *a = arena_new();
	const char *why,
		*origin = *s->scanner_url != '\0' ? url_origin(a, s->scanner_url) : NULL;
	struct slice pem;

	if (origin == NULL)
		settings_wrong("scanner.url",
			       "expected the registry's URL without a path, such as "
			       "https://registry.example.org");
	else if (strncmp(origin, "http:", strlen("http:")) == 0 && !url_is_loopback(a, origin))
		settings_warn("scanner.url",
			      "the token and the images are sent without encryption");
	if (*s->scanner_token_file == '\0')
		settings_wrong(
			"scanner.token_file",
			"a file with the token from `packhouse scanner add` is required");
	else if ((why = read_token(a)) != NULL)
		settings_wrong("scanner.token_file", "%s", why);
	if (*s->scanner_ca_file != '\0' && pem_file(a, s->scanner_ca_file, &pem, &why) < 0)
		settings_wrong("scanner.ca_file", "%s", why);
	arena_free(a);
}

static int poll_stop(void *context)
{
	int64_t *abort_at_ms = context;

	if (stop_requested() && *abort_at_ms == 0)
		*abort_at_ms = now_ms() + STOP_GRACE_MS;
	return *abort_at_ms != 0 && now_ms() > *abort_at_ms ? -1 : 0;
}

/* The file is read for each request, because a certificate in it may have been renewed. */
static void set_trust(struct arena *a, CURL *c, const char *origin)
{
	struct slice pem;
	const char *why;

	if (*settings()->scanner_ca_file == '\0')
		return;
	/* An unreadable file must not enable the default CAs. */
	if (pem_file(a, settings()->scanner_ca_file, &pem, &why) < 0)
		pem = (struct slice){"none", 4};
	/* An operator's certificate is issued for the public name. */
	if (transfer_trust_only(c, pem) && url_is_loopback(a, origin))
		curl_easy_setopt(c, CURLOPT_SSL_VERIFYHOST, 0L);
}

static struct transfer_result perform(struct arena *a, CURL *c,
				      const struct registry_request *r)
{
	const char *origin = url_origin(a, settings()->scanner_url);
	struct curl_slist *headers =
		curl_slist_append(NULL, arena_printf(a, "Authorization: Bearer %s", token));
	int64_t abort_at_ms = 0;
	struct transfer_request request = {
		.method = r->method,
		.url = arena_printf(a, "%s" API_PREFIX "scanner/%s", origin, r->path),
		.body = r->body,
		.headers = headers,
		.response_max = RESPONSE_MAX,
		.receive = r->receive,
		.poll = poll_stop,
		.context = r->receive != NULL ? r->context : &abort_at_ms,
	};
	struct transfer_result result;

	if (r->body != NULL)
		request.headers = curl_slist_append(headers, "Content-Type: application/json");
	curl_easy_setopt(c, CURLOPT_USERAGENT, "packhouse-scanner/" PACKHOUSE_VERSION);
	curl_easy_setopt(c, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_TIMEOUT_MS);
	curl_easy_setopt(c, CURLOPT_TIMEOUT, r->receive != NULL ? 0L : REQUEST_TIMEOUT_S);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, REQUEST_TIMEOUT_S);
	set_trust(a, c, origin);
	result = transfer_run(a, c, &request);
	curl_easy_reset(c); /* this keeps the connection open */
	curl_slist_free_all(headers);
	return result;
}

static const char *error_message(struct arena *a, const struct registry_response *r)
{
	const char *text = text_member(r->json, "message");

	return arena_printf(a, "%s (HTTP %ld)",
			    error_line(a, (struct slice){text, strlen(text)}), r->status);
}

struct registry_response registry_send(struct arena *a, const struct registry_request *request)
{
	CURL **connection = &connections[request->receive != NULL];
	struct registry_response r = {};
	struct transfer_result t;

	if (*connection == NULL && (*connection = curl_easy_init()) == NULL)
		fatal("cannot initialize libcurl");
	t = perform(a, *connection, request);
	if (t.error == NULL) {
		r.status = t.status;
		if (t.body.len > 0)
			r.json =
				arena_own_json(a, json_loadb(t.body.data, t.body.len, 0, NULL));
		r.message = r.status / 100 == 2 ? "" : error_message(a, &r);
	} else {
		r.message = error_line(a, (struct slice){t.error, strlen(t.error)});
	}
	if (r.status == 401)
		read_token(a);
	return r;
}

bool registry_is_unavailable(const struct registry_response *response)
{
	return response->status == 0 || response->status == 408 || response->status == 429 ||
	       response->status >= 500;
}

void registry_close(void)
{
	for (size_t i = 0; i < countof(connections); i++) {
		curl_easy_cleanup(connections[i]);
		connections[i] = NULL;
	}
}
