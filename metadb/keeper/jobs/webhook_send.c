/*
 * Sends a webhook request. GitHub's format has event and signature headers;
 * Harbor's sends the secret in Authorization. The other formats are in ../chat.
 */
#include "metadb/keeper/jobs/webhook_send.h"

#include <jansson.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/keeper/chat/chat.h"
#include "proto/base/utf8.h"
#include "proto/settings/settings.h"

constexpr int REQUEST_HEADERS_MAX = 12;
constexpr int STORED_HEADERS_MAX = 50;
constexpr int STORED_HEADER_BYTES = 1000;

struct sending {
	struct arena *arena;
	const struct hook_message *message;
	const char *headers[REQUEST_HEADERS_MAX + 1];
	size_t header_count;
};

static void add_header(struct sending *s, const char *name, const char *value)
{
	assert(s->header_count < REQUEST_HEADERS_MAX);
	s->headers[s->header_count++] = arena_printf(s->arena, "%s: %s", name, value);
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

static void add_headers(struct sending *s, const char *body)
{
	const struct hook_message *m = s->message;

	add_header(s, "Content-Type",
		   m->form ? "application/x-www-form-urlencoded" : "application/json");
	add_header(s, "User-Agent", "GitHub-Hookshot/packhouse");
	if (m->service != NULL)
		return;
	if (m->format == HOOK_GITHUB)
		add_github(s, body);
	else if (*m->secret != '\0')
		add_header(s, "Authorization", m->secret);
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

/* The response headers as a JSON object. jansson omits those that are not UTF-8. */
static const char *headers_json(struct arena *a, const struct outgoing_response *r)
{
	json_t *headers = json_object();
	const char *name, *value;
	char *text;

	for (size_t i = 0; outgoing_header_at(r, i, &name, &value); i++)
		if (json_object_size(headers) < STORED_HEADERS_MAX &&
		    strlen(name) + strlen(value) <= STORED_HEADER_BYTES)
			json_object_set_new(headers, name, json_string(value));
	text = json_dumps(headers, JSON_COMPACT);
	json_decref(headers);
	arena_defer(a, free, text);
	return text != NULL ? text : "{}";
}

int await_hook_send(struct outgoing *o, struct arena *a, const struct hook_message *m,
		    struct hook_response *out)
{
	const char *url = m->url;
	const char *payload =
		m->service != NULL ? chat_request(a, m, &url)
		: m->form ? arena_printf(a, "payload=%s", uri_escape(a, m->payload, ""))
			  : m->payload;
	struct sending s = {.arena = a, .message = m};
	struct outgoing_request request = {.method = *payload != '\0' ? "POST" : "GET",
					   .url = url,
					   .headers = s.headers,
					   .body = {payload, strlen(payload)},
					   .networks = settings()->keeper_hook_networks,
					   .networks_setting = "keeper.hook_networks",
					   .own_addresses = m->own != NULL ? m->own : "",
					   .proxy = OUTGOING_PROXY_SETTING,
					   .skip_verify = m->insecure,
					   .total_ms = HOOK_TIMEOUT_MS,
					   .close_connection = true};
	int64_t start_ms = clock_now_ms();
	struct outgoing_response *r;
	struct slice body = {"", 0};
	int rc;

	add_headers(&s, payload);
	rc = await_outgoing(o, a, &request, &r);
	if (rc == 0) /* a 200 means delivered, even if reading the body fails */
		rc = await_outgoing_body(r, HOOK_RESPONSE_MAX, &body);
	*out = (struct hook_response){
		.status = r->status,
		.duration_ms = (int)(clock_now_ms() - start_ms),
		.headers = headers_json(a, r),
		.retry_after = outgoing_retry_after(r),
		.body = r->status == 0
				? r->reason
				: sanitize_text(arena_memdup(a, body.data, body.len), body.len),
	};
	if (m->service != NULL)
		chat_interpret(a, m, out);
	return rc == -ECANCELED ? rc : 0;
}
