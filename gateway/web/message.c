/*
 * Translates plain-text responses, such as the errors of a sign-in through an issuer. The
 * gateway shows such an error in a page. The texts are those of text/errors.LANGUAGE.json.
 */
#include "gateway/web/message.h"

#include <stdio.h>
#include <string.h>

#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/web/asset.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

/* Returns NULL if the message has no translation. */
static const char *find_text(struct request *rq, const char *code)
{
	const struct web_asset *asset = web_asset_find(
		web_assets, arena_printf(rq->arena, "errors.%s.json", web_language(rq)));
	json_t *texts = asset != NULL ? json_loads((const char *)asset->plain, 0, NULL) : NULL;

	return json_string_value(json_object_get(arena_own_json(rq->arena, texts), code));
}

/* The position of the response's Content-Type if that is plain text, or else −1. */
static int plain_text_field(const struct request *rq)
{
	for (unsigned i = 0; i < rq->answer.count; i++)
		if (strcmp(rq->answer.fields[i].name, "Content-Type") == 0)
			return strstr(rq->answer.fields[i].value, "text/plain") != NULL ? (int)i
											: -1;
	return -1;
}

static void translate(struct request *rq, const json_t *message)
{
	const char *out = "", *text, *open, *close;
	const json_t *params = json_object_get(message, "message_params");

	text = find_text(rq, strict_json_text(message, "message_code"));
	if (text == NULL)
		return;
	while ((open = strchr(text, '{')) != NULL && (close = strchr(open, '}')) != NULL) {
		json_t *value = json_object_getn(params, open + 1, (size_t)(close - open - 1));

		out = arena_printf(rq->arena, "%s%.*s%s", out, (int)(open - text), text,
				   json_string_value(value) ?: "");
		text = close + 1;
	}
	rq->answer.body = out = arena_printf(rq->arena, "%s%s\n", out, text);
	rq->answer.length = (int64_t)strlen(out);
}

static const char *escape_attribute(struct arena *a, const char *text, size_t len)
{
	char *out = arena_alloc(a, len * strlen("&#34;") + 1), *to = out;

	for (size_t i = 0; i < len; i++)
		if (strchr("\"&<>", text[i]) != NULL)
			to += snprintf(to, sizeof("&#34;"), "&#%d;", text[i]);
		else
			*to++ = text[i];
	*to = '\0';
	return out;
}

static void show_as_page(struct request *rq, int type_field, const char *script)
{
	struct arena *a = rq->arena;
	const char *base = request_base_url(rq);
	const char *html = web_page_html(
		rq, script,
		arena_printf(a, "<meta name=\"message\" content=\"%s\" data-base=\"%s\">\n",
			     escape_attribute(a, rq->answer.body, (size_t)rq->answer.length),
			     escape_attribute(a, base, strlen(base))));

	rq->answer.fields[type_field].value = "text/html; charset=utf-8";
	rq->answer.body = html;
	rq->answer.length = (int64_t)strlen(html);
}

void web_translate_message(struct request *rq)
{
	const char *accept = request_header(rq, "Accept");
	int type_field = plain_text_field(rq);
	json_t *message = NULL;

	if (type_field < 0 || accept == NULL || strstr(accept, "text/html") == NULL)
		return;
	if (rq->answer.message != NULL) {
		message = arena_own_json(rq->arena,
					 api_json_message_code(rq, rq->answer.message));
		translate(rq, message);
	}
	if (rq->answer.status < 400 || rq->answer.body == NULL)
		return;
	if (rq->match.route != NULL && (rq->match.route->handler == login_oidc_begin ||
					rq->match.route->handler == login_oidc_callback ||
					rq->match.route->handler == login_org_sso))
		show_as_page(rq, type_field, "sign_in_failed");
	else if (strcmp(strict_json_text(message, "message_code") ?: "", "maintenance") == 0)
		show_as_page(rq, type_field, "maintenance");
}
