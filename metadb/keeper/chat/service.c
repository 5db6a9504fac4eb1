/* The request bodies, signatures and error responses of each service. */
#include <ctype.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "metadb/keeper/chat/chat.h"
#include "proto/json/json_arena.h"
#include "proto/model/base64.h"
#include "proto/outgoing/outgoing.h"

constexpr int TOKEN_MIN = 8; /* shorter parts of a URL are words such as "send" */

static bool is_for(const struct hook_message *m, const char *service)
{
	return strcmp(m->service, service) == 0;
}

static const char *sign(struct arena *a, const char *key, const char *text)
{
	unsigned char mac[EVP_MAX_MD_SIZE];
	unsigned len = 0;

	HMAC(EVP_sha256(), key, (int)strlen(key), (const unsigned char *)text, strlen(text),
	     mac, &len);
	return base64_encode(a, BASE64_STANDARD, mac, len);
}

static json_t *build_body(struct arena *a, const struct hook_message *m)
{
	struct chat_text t = chat_describe(a, m);
	const char *text = arena_printf(a, "%s\n%s", t.sentence, t.link);

	if (is_for(m, "slack"))
		return json_pack("{ss sb}", "text", text, "unfurl_links", false);
	if (is_for(m, "feishu"))
		return json_pack("{ss s{ss}}", "msg_type", "text", "content", "text", text);
	if (!is_for(m, "teams"))
		return json_pack("{ss s{ss}}", "msgtype", "text", "text", "content", text);
	return json_pack("{ss s[{ss sn s{ss ss s[{ss ss sb}] s[{ss ss ss}]}}]}", "type",
			 "message", "attachments", "contentType",
			 "application/vnd.microsoft.card.adaptive", "contentUrl", "content",
			 "type", "AdaptiveCard", "version", "1.2", "body", "type", "TextBlock",
			 "text", t.sentence, "wrap", true, "actions", "type", "Action.OpenUrl",
			 "title", t.link_title, "url", t.link);
}

/* Feishu and DingTalk accept a signature for an hour, so each attempt needs a new one. */
const char *chat_request(struct arena *a, const struct hook_message *m, const char **url)
{
	long long now = (long long)time(NULL) * (is_for(m, "dingtalk") ? 1000 : 1);
	const char *stamped = arena_printf(a, "%lld\n%s", now, m->secret);
	json_t *body;
	char *text;

	if (is_for(m, "heartbeat"))
		return "";
	body = arena_own_json(a, build_body(a, m));
	if (*m->secret != '\0' && is_for(m, "feishu")) {
		json_object_set_new(body, "timestamp", json_sprintf("%lld", now));
		json_object_set_new(body, "sign", json_string(sign(a, stamped, "")));
	} else if (*m->secret != '\0' && is_for(m, "dingtalk")) {
		*url = arena_printf(a, "%s%ctimestamp=%lld&sign=%s", *url,
				    strchr(*url, '?') != NULL ? '&' : '?', now,
				    uri_escape(a, sign(a, m->secret, stamped), ""));
	}
	text = json_dumps(body, JSON_COMPACT);
	arena_defer(a, free, text);
	return text ?: "{}";
}

static void mask(char *text, const char *secret, size_t len)
{
	for (char *end = strchr(text, '\0');
	     (text = memmem(text, (size_t)(end - text), secret, len)); text += len)
		memset(text, '*', len);
}

/* Error pages repeat the path, or only the token in it. */
static const char *mask_url(char *text, const char *url)
{
	const char *path = url + hook_url_origin_length(url);

	if (strlen(path) > 1)
		mask(text, path, strlen(path));
	for (size_t len; *path != '\0'; path += len) {
		len = strcspn(++path, "/?&=");
		if (len >= TOKEN_MIN)
			mask(text, path, len);
	}
	return text;
}

static bool is_rate_limit(json_int_t code, const char *body)
{
	switch (code) {
	case -1:    /* DingTalk and WeCom are busy */
	case 11232: /* Feishu */
	case 99991400:
	case 90030: /* DingTalk */
	case 130101:
	case 410100:
	case 45009: /* WeCom */
		return true;
	default: /* Feishu's general code 9499, Teams connectors and Healthchecks */
		return strcasestr(body, "too many") ||
		       strstr(body, "returned HTTP error 429") ||
		       strstr(body, "OK (rate limited)");
	}
}

static bool is_zero(const json_t *value)
{
	return json_is_integer(value) && json_integer_value(value) == 0;
}

/* Whether the body of a 2xx response means that the message was accepted. */
static bool is_success(const struct hook_message *m, const char *body, const json_t *json)
{
	if (is_for(m, "heartbeat")) /* only the known errors of Uptime Kuma and Healthchecks */
		return !json_is_false(json_object_get(json, "ok")) &&
		       strncmp(body, "OK (", 4) != 0;
	if (*body == '\0')
		return true;
	if (is_for(m, "slack")) /* Slack, Mattermost and Discord; Slack's API; Rocket.Chat */
		return strcasecmp(body, "ok") == 0 ||
		       json_is_true(json_object_get(json, "ok")) ||
		       json_is_true(json_object_get(json, "success"));
	if (is_for(m, "teams")) /* Workflows send no body, and connectors one of these */
		return strcmp(body, "1") == 0 ||
		       json_is_true(json_object_get(json, "isSuccessStatusCode"));
	if (is_for(m, "feishu"))
		return is_zero(json_object_get(json, "code")
				       ?: json_object_get(json, "StatusCode"));
	return is_zero(json_object_get(json, "errcode"));
}

static const char *trim_end(char *text)
{
	for (char *end = strchr(text, '\0'); end > text && isspace((unsigned char)end[-1]);)
		*--end = '\0';
	return text;
}

void chat_interpret(struct arena *a, const struct hook_message *m, struct hook_response *r)
{
	const json_t *json = arena_own_json(a, json_loads(r->body, 0, NULL));
	const json_t *code = json_object_get(json, is_for(m, "feishu") ? "code" : "errcode");
	bool refused = !is_success(m, trim_end(arena_strdup(a, r->body)), json);
	bool limited = is_rate_limit(json_integer_value(code), r->body);

	r->headers = "{}";
	r->body = mask_url(arena_strdup(a, r->body), m->url);
	if (r->status / 100 == 2 ? refused : r->status == 400 && limited) {
		/* hook_delivery_json() reads the original status from this text. */
		r->body = arena_printf(a, "%s in a %d response: %s",
				       limited ? "rate limit" : "error", r->status, r->body);
		r->status = limited ? 429 : 400;
	}
}
