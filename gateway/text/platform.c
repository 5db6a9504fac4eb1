/* The same words pass as in version_platform() and platform_details() of metadb/schema. */
#include "gateway/text/platform.h"

#include <string.h>

#include "gateway/text/json_print.h"
#include "proto/json/strict_json.h"

static bool is_word(const char *text)
{
	size_t len = text == NULL ? 0 : strlen(text);

	return len > 0 && len <= PLATFORM_WORD_MAX &&
	       strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
			    "0123456789._-") == len;
}

/* A member that is a plain word, otherwise NULL. */
static const char *word(const json_t *object, const char *key)
{
	const char *text = strict_json_text(object, key);

	return is_word(text) ? text : NULL;
}

static const char *details(struct arena *a, const json_t *object)
{
	const char *version = word(object, "os.version");
	const json_t *features = json_object_get(object, "os.features");
	json_t *out, *list;
	const char *text = NULL;

	if (version == NULL && json_array_size(features) == 0)
		return NULL;
	out = json_object();
	list = json_array();
	for (size_t i = 0; i < json_array_size(features) && i < PLATFORM_FEATURES_MAX; i++)
		if (is_word(json_string_value(json_array_get(features, i))))
			json_array_append(list, json_array_get(features, i));
	if (version != NULL)
		json_object_set_new(out, "os.version", json_string(version));
	if (json_array_size(list) > 0)
		json_object_set(out, "os.features", list);
	if (json_object_size(out) > 0)
		text = json_print(a, out);
	json_decref(list);
	json_decref(out);
	return text;
}

struct platform platform_read(struct arena *a, const json_t *object)
{
	const char *os = word(object, "os");
	const char *architecture = word(object, "architecture");
	const char *variant = word(object, "variant");

	if (os == NULL || architecture == NULL ||
	    (strcmp(os, "unknown") == 0 && strcmp(architecture, "unknown") == 0))
		return (struct platform){NULL, NULL};
	return (struct platform){arena_printf(a, "%s/%s%s%s", os, architecture,
					      variant != NULL ? "/" : "",
					      variant != NULL ? variant : ""),
				 details(a, object)};
}

static json_t *word_or_null(const char *text, size_t len)
{
	return len == 0 ? json_null() : json_stringn(text, len);
}

json_t *platform_json(struct arena *a, const struct platform *p)
{
	const char *text = p->text != NULL ? p->text : "";
	const char *architecture = strchr(text, '/');
	const char *end = text + strlen(text);
	const char *variant;
	json_t *json;

	if (architecture == NULL)
		return json_null();
	architecture++;
	variant = strchrnul(architecture, '/');
	json = json_pack(
		"{s:s, s:o, s:o}", "os",
		arena_memdup(a, text, (size_t)(architecture - 1 - text)), "architecture",
		word_or_null(architecture, (size_t)(variant - architecture)), "variant",
		word_or_null(variant + 1, *variant == '/' ? (size_t)(end - variant - 1) : 0));
	if (p->details != NULL)
		json_object_update_new(json, json_loads(p->details, 0, NULL));
	return json;
}
