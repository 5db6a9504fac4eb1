/*
 * Sends a webhook request with libcurl. GitHub's format has event and signature headers;
 * Harbor's sends the secret in Authorization.
 */
#include "metadb/keeper/jobs/webhook_send.h"

#include <curl/curl.h>
#include <jansson.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/curl_trust.h"
#include "proto/base/utf8.h"

struct sending {
	struct arena *arena;
	const struct hook_message *message;
	struct curl_reach reach;
	struct curl_slist *headers;
	json_t *got;
	char *body;
	size_t len;
	char why[CURL_ERROR_SIZE];
};

/* Aborts the transfer when the buffer is full. The status is already known by then. */
static size_t on_body(char *data, size_t one, size_t count, void *arg)
{
	struct sending *s = arg;
	size_t len = one * count, room = HOOK_RESPONSE_MAX - s->len;

	if (s->body == NULL)
		s->body = arena_alloc(s->arena, HOOK_RESPONSE_MAX + 1);
	memcpy(s->body + s->len, data, len < room ? len : room);
	s->len += len < room ? len : room;
	return s->len < HOOK_RESPONSE_MAX ? len : 0;
}

static size_t on_header(char *data, size_t one, size_t count, void *arg)
{
	struct sending *s = arg;
	const char *colon = memchr(data, ':', one * count);
	size_t len = one * count;

	if (colon == NULL || json_object_size(s->got) >= 50 || len > 1000)
		return len;
	while (len > 0 && (data[len - 1] == '\n' || data[len - 1] == '\r'))
		len--;
	colon++;
	while (colon < data + len && *colon == ' ')
		colon++;
	json_object_set_new(
		s->got,
		arena_memdup(s->arena, data, (size_t)((char *)memchr(data, ':', len) - data)),
		json_stringn(colon, (size_t)(data + len - colon)));
	return one * count;
}

static void add_header(struct sending *s, const char *name, const char *value)
{
	s->headers =
		curl_slist_append(s->headers, arena_printf(s->arena, "%s: %s", name, value));
}

static const char *signature(struct sending *s, const EVP_MD *md, const char *body)
{
	const char *secret = s->message->secret;
	unsigned char mac[EVP_MAX_MD_SIZE];
	char text[2 * EVP_MAX_MD_SIZE + 1];
	unsigned len = 0;

	HMAC(md, secret, (int)strlen(secret), (const unsigned char *)body, strlen(body), mac,
	     &len);
	for (unsigned i = 0; i < len; i++)
		snprintf(text + 2 * i, 3, "%02x", mac[i]);
	return arena_strdup(s->arena, text);
}

static void add_github(struct sending *s, const char *body)
{
	const struct hook_message *m = s->message;

	add_header(s, "X-GitHub-Event", m->event);
	add_header(s, "X-GitHub-Delivery", m->guid);
	add_header(s, "X-GitHub-Hook-ID",
		   arena_printf(s->arena, "%lld", (long long)m->hook_id));
	add_header(s, "X-GitHub-Hook-Installation-Target-Type", m->target_type);
	add_header(s, "X-GitHub-Hook-Installation-Target-ID",
		   arena_printf(s->arena, "%lld", (long long)m->target_id));
	if (*m->secret == '\0')
		return;
	add_header(s, "X-Hub-Signature",
		   arena_printf(s->arena, "sha1=%s", signature(s, EVP_sha1(), body)));
	add_header(s, "X-Hub-Signature-256",
		   arena_printf(s->arena, "sha256=%s", signature(s, EVP_sha256(), body)));
}

static const char *body_of(struct sending *s, CURL *c)
{
	const struct hook_message *m = s->message;
	char *escaped;
	const char *text;

	if (!m->form)
		return m->payload;
	escaped = curl_easy_escape(c, m->payload, 0);
	text = arena_printf(s->arena, "payload=%s", escaped != NULL ? escaped : "");
	curl_free(escaped);
	return text;
}

static void set_options(struct sending *s, CURL *c)
{
	const struct hook_message *m = s->message;
	const char *body = body_of(s, c);

	add_header(s, "Content-Type",
		   m->form ? "application/x-www-form-urlencoded" : "application/json");
	add_header(s, "Accept", "*/*");
	add_header(s, "Expect", "");
	if (m->format == HOOK_GITHUB)
		add_github(s, body);
	else if (*m->secret != '\0')
		add_header(s, "Authorization", m->secret);
	curl_easy_setopt(c, CURLOPT_URL, m->url);
	curl_easy_setopt(c, CURLOPT_POSTFIELDS, body);
	curl_easy_setopt(c, CURLOPT_HTTPHEADER, s->headers);
	curl_easy_setopt(c, CURLOPT_USERAGENT, "GitHub-Hookshot/packhouse");
	curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, "https,http");
	curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 0L);
	curl_easy_setopt(c, CURLOPT_PROXY, ""); /* a proxy would bypass the address check */
	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(c, CURLOPT_TIMEOUT_MS, (long)HOOK_TIMEOUT_MS);
	curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(c, CURLOPT_WRITEDATA, s);
	curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(c, CURLOPT_HEADERDATA, s);
	curl_easy_setopt(c, CURLOPT_ERRORBUFFER, s->why);
	if (m->insecure) {
		curl_easy_setopt(c, CURLOPT_SSL_VERIFYPEER, 0L);
		curl_easy_setopt(c, CURLOPT_SSL_VERIFYHOST, 0L);
	}
}

/* Makes text safe for PostgreSQL by replacing NULs and invalid UTF-8 with question marks. */
static const char *sanitize_text(char *text, size_t size)
{
	char *at = text;

	while (at < text + size) {
		size_t len = utf8_length_in(at, (size_t)(text + size - at));

		if (len == 0 || *at == '\0')
			*at = '?';
		at += len == 0 ? 1 : len;
	}
	*at = '\0';
	return text;
}

static const char *failure_reason(struct sending *s, CURLcode code)
{
	if (s->reach.refused[0] != '\0')
		return arena_printf(
			s->arena,
			"%s is a private address or an address of the registry; an operator "
			"can allow private networks with keeper.hook_networks",
			s->reach.refused);
	if (s->why[0] == '\0')
		return curl_easy_strerror(code);
	return sanitize_text(s->why,
			     strlen(s->why)); /* may be cut in the middle of a character */
}

void hook_send(struct arena *a, const struct hook_message *m, const struct cidr_list *allowed,
	       const char *ca, struct hook_response *out)
{
	struct sending s = {.arena = a, .message = m, .got = json_object()};
	CURL *c = curl_easy_init();
	CURLcode code = CURLE_FAILED_INIT;
	const char *why = "";
	double took = 0;
	long status = 0;
	char *headers;

	if (c != NULL && curl_reach_only(c, &s.reach, allowed) == 0) {
		s.reach.own = m->own;
		set_options(&s, c);
		if (*ca == '\0' || curl_trust_only(a, c, ca, &why) == 0)
			code = curl_easy_perform(c);
		else
			snprintf(s.why, sizeof(s.why), "gateway.outgoing_ca: %s", why);
	}
	if (c != NULL) { /* a 200 means delivered, even if reading the body fails */
		curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &status);
		curl_easy_getinfo(c, CURLINFO_TOTAL_TIME, &took);
	}
	headers = json_dumps(s.got, JSON_COMPACT);
	*out = (struct hook_response){
		.status = (int)status,
		.duration_ms = (int)(took * 1000),
		.headers = arena_strdup(a, headers != NULL ? headers : "{}"),
		.body = arena_strdup(a, status == 0	 ? failure_reason(&s, code)
					: s.body == NULL ? ""
							 : sanitize_text(s.body, s.len)),
	};
	free(headers);
	json_decref(s.got);
	curl_slist_free_all(s.headers);
	curl_easy_cleanup(c);
}
