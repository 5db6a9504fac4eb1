/* The libcurl connections: one for downloads, and one for the requests that run meanwhile. */
#include "deploy/scanner/registry.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/client/url.h"
#include "deploy/scanner/system.h"
#include "deploy/scanner/tool_output.h"
#include "proto/base/pem.h"
#include "proto/base/plain_text.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"

#define CONNECT_TIMEOUT_S 10L
#define REQUEST_TIMEOUT_S 120L /* for a download: without any progress */
#define STOP_GRACE_MS	  3000 /* for each request after SIGTERM */
#define RESPONSE_MAX	  ((size_t)32 << 20)
#define TOKEN_MAX	  512

static CURL *connections[2];
static char token[TOKEN_MAX];

struct transfer {
	const struct registry_request *request;
	CURL *connection;
	char *body;
	size_t len;
	int64_t abort_at_ms;
};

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

static size_t on_data(char *data, size_t size, size_t count, void *context)
{
	struct transfer *t = context;
	size_t len = size * count;
	long status = 0;

	curl_easy_getinfo(t->connection, CURLINFO_RESPONSE_CODE, &status);
	if (t->request->receive != NULL && status == 200)
		return t->request->receive(t->request->context, data, len) < 0 ? 0 : len;
	if (len == 0 || t->len + len > RESPONSE_MAX)
		return 0;
	t->body = xrealloc(t->body, t->len + len);
	memcpy(t->body + t->len, data, len);
	t->len += len;
	return len;
}

static int on_progress(void *context, curl_off_t expected, curl_off_t received,
		       curl_off_t to_send, curl_off_t sent)
{
	struct transfer *t = context;

	(void)expected, (void)received, (void)to_send, (void)sent;
	if (t->request->receive != NULL)
		return t->request->receive(t->request->context, "", 0) < 0;
	if (stop_requested() && t->abort_at_ms == 0)
		t->abort_at_ms = now_ms() + STOP_GRACE_MS;
	return t->abort_at_ms != 0 && now_ms() > t->abort_at_ms;
}

/* The file is read for each request, because a certificate in it may have been renewed. */
static void set_trust(struct arena *a, CURL *c, const char *origin)
{
	struct curl_blob blob = {.flags = CURL_BLOB_COPY};
	struct slice pem;
	const char *why;

	if (*settings()->scanner_ca_file == '\0')
		return;
	/* An unreadable file must not enable the default CAs. */
	if (pem_file(a, settings()->scanner_ca_file, &pem, &why) < 0)
		pem = (struct slice){"none", 4};
	blob.data = (void *)pem.data;
	blob.len = pem.len;
	curl_easy_setopt(c, CURLOPT_CAINFO_BLOB, &blob);
	curl_easy_setopt(c, CURLOPT_CAPATH, NULL);
	/* An operator's certificate is issued for the public name. */
	if (url_is_loopback(a, origin))
		curl_easy_setopt(c, CURLOPT_SSL_VERIFYHOST, 0L);
}

static CURLcode perform(struct arena *a, struct transfer *t, char *error)
{
	const struct registry_request *r = t->request;
	const char *origin = url_origin(a, settings()->scanner_url);
	struct curl_slist *headers =
		curl_slist_append(NULL, arena_printf(a, "Authorization: Bearer %s", token));
	CURL *c = t->connection;
	CURLcode code;

	if (r->body != NULL) {
		headers = curl_slist_append(headers, "Content-Type: application/json");
		curl_easy_setopt(c, CURLOPT_POSTFIELDS, r->body);
	}
	curl_easy_setopt(c, CURLOPT_URL,
			 arena_printf(a, "%s" API_PREFIX "scanner/%s", origin, r->path));
	curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, r->method);
	curl_easy_setopt(c, CURLOPT_HTTPHEADER, headers);
	curl_easy_setopt(c, CURLOPT_USERAGENT, "packhouse-scanner/" PACKHOUSE_VERSION);
	curl_easy_setopt(c, CURLOPT_NOPROXY, "*");
	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT, CONNECT_TIMEOUT_S);
	curl_easy_setopt(c, CURLOPT_TIMEOUT, r->receive != NULL ? 0L : REQUEST_TIMEOUT_S);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, REQUEST_TIMEOUT_S);
	curl_easy_setopt(c, CURLOPT_ERRORBUFFER, error);
	curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_data);
	curl_easy_setopt(c, CURLOPT_WRITEDATA, t);
	curl_easy_setopt(c, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(c, CURLOPT_XFERINFODATA, t);
	curl_easy_setopt(c, CURLOPT_NOPROGRESS, 0L);
	set_trust(a, c, origin);
	code = curl_easy_perform(c);
	curl_slist_free_all(headers);
	return code;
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
	struct transfer t = {.request = request};
	struct registry_response r = {0};
	char error[CURL_ERROR_SIZE] = "";
	CURLcode code;

	if (*connection == NULL && (*connection = curl_easy_init()) == NULL)
		fatal("cannot initialize libcurl");
	t.connection = *connection;
	if ((code = perform(a, &t, error)) == CURLE_OK) {
		curl_easy_getinfo(t.connection, CURLINFO_RESPONSE_CODE, &r.status);
		if (t.len > 0)
			r.json = arena_own_json(a, json_loadb(t.body, t.len, 0, NULL));
		r.message = r.status / 100 == 2 ? "" : error_message(a, &r);
	} else {
		const char *why = *error != '\0' ? error : curl_easy_strerror(code);

		r.message = error_line(a, (struct slice){why, strlen(why)});
	}
	if (r.status == 401)
		read_token(a);
	curl_easy_reset(t.connection); /* this keeps the connection open */
	free(t.body);
	return r;
}

bool registry_is_unavailable(const struct registry_response *response)
{
	return response->status == 0 || response->status == 408 || response->status == 429 ||
	       response->status >= 500;
}

void registry_close(void)
{
	for (size_t i = 0; i < sizeof(connections) / sizeof(connections[0]); i++) {
		curl_easy_cleanup(connections[i]);
		connections[i] = NULL;
	}
}
