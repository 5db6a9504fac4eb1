/*
 * Translates plain-text responses, such as the errors of a sign-in through an issuer. No script
 * runs there, so the gateway reads the texts from the embedded errors.js itself.
 * tests/lint/check_messages.py ensures that each text is one line: CODE: "TEXT",
 */
#include "gateway/web/message.h"

#include <string.h>

#include "gateway/request/json.h"
#include "gateway/web/asset.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

static const char *find_text(struct request *rq, const char *code)
{
	const struct web_asset *asset = web_asset_find(
		web_assets, arena_printf(rq->arena, "%s/errors.js", web_language(rq)));
	const char *key = arena_printf(rq->arena, "\n%s: \"", code);
	const char *at = memmem(asset->plain, asset->plain_len, key, strlen(key));

	if (at == NULL)
		return NULL;
	at += strlen(key);
	return arena_memdup(rq->arena, at, strcspn(at, "\""));
}

static bool is_plain_text(const struct request *rq)
{
	for (unsigned i = 0; i < rq->answer.count; i++)
		if (strcmp(rq->answer.fields[i].name, "Content-Type") == 0)
			return strstr(rq->answer.fields[i].value, "text/plain") != NULL;
	return false;
}

void web_translate_message(struct request *rq)
{
	const char *accept = request_header(rq, "Accept"), *out = "", *text, *open, *close;
	json_t *message, *params;

	if (rq->answer.message == NULL || !is_plain_text(rq) || accept == NULL ||
	    strstr(accept, "text/html") == NULL)
		return;
	message = arena_own_json(rq->arena, api_json_message_code(rq, rq->answer.message));
	params = json_object_get(message, "message_params");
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
