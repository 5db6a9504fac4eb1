/*
 * The labels that a package's page shows come first and have limits of their own, so that no
 * others can displace them.
 */
#include "gateway/registry/labels.h"

#include <string.h>

#include "gateway/text/json_print.h"
#include "proto/json/image_keys.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/model/source_url.h"

static const struct {
	const char *key;
	size_t chars;
} shown[] = {
	{LABEL_DESCRIPTION, 512},
	{LABEL_LICENSES, 256},
	{LABEL_SOURCE, SOURCE_URL_MAX},
};
#define SHOWN countof(shown)

void labels_init(struct labels *l, struct arena *a)
{
	*l = (struct labels){.arena = a, .map = json_object()};
	arena_own_json(a, l->map);
}

/* Bytes of the first `chars` characters; a text of jansson's is valid UTF-8. */
static size_t cut(const char *text, size_t len, size_t chars)
{
	size_t i = 0;

	while (i < len && ((text[i] & 0xc0) == 0x80 || chars-- > 0))
		i++;
	return i;
}

static bool wanted(const struct labels *l, const char *key, const json_t *value)
{
	const json_t *there = json_object_get(l->map, key);

	return json_is_string(value) && (there == NULL || (json_string_length(there) == 0 &&
							   json_string_length(value) > 0));
}

static void put(struct labels *l, const char *key, const json_t *value, size_t chars)
{
	const char *text = json_string_value(value);
	size_t len = cut(text, json_string_length(value), chars);

	json_object_set_new(l->map, key, json_stringn(text, len));
}

static bool is_shown(const char *key)
{
	for (size_t i = 0; i < SHOWN; i++)
		if (strcmp(key, shown[i].key) == 0)
			return true;
	return false;
}

void labels_add(struct labels *l, const json_t *from)
{
	const char *key;
	json_t *value;

	for (size_t i = 0; i < SHOWN; i++) {
		value = json_object_get(from, shown[i].key);
		if (wanted(l, shown[i].key, value))
			put(l, shown[i].key, value, shown[i].chars);
	}
	json_object_foreach((json_t *)from, key, value) {
		size_t len = strlen(key);

		if (len == 0 || len > LABEL_KEY_MAX || is_shown(key) || !wanted(l, key, value))
			continue;
		len += cut(json_string_value(value), json_string_length(value), LABEL_CHARS);
		if (l->bytes + len > LABELS_BYTES || (json_object_size(l->map) >= LABELS_MAX &&
						      json_object_get(l->map, key) == NULL))
			continue;
		l->bytes += len;
		put(l, key, value, LABEL_CHARS);
	}
}

const json_t *labels_of_config(struct arena *a, const char *text, size_t len,
			       struct platform *platform, const char **key_fault)
{
	const json_t *labels;
	const char *why, *duplicate;
	json_t *json;

	*platform = (struct platform){NULL, NULL};
	*key_fault = NULL;
	if (len > LABEL_CONFIG_MAX)
		return NULL;
	if (loose_json_unique(a, text, len, LABEL_CONFIG_VALUES, &json, &duplicate) == 0)
		*key_fault = config_key_fault(a, json);
	else if (loose_json_object(a, text, len, LABEL_CONFIG_VALUES, &json, &why) == 0)
		*key_fault = duplicate;
	else
		return NULL;
	*platform = platform_read(a, json);
	labels = json_object_get(json_object_get(json, "config"), "Labels");
	return json_is_object(labels) ? labels : NULL;
}

const char *labels_json(const struct labels *l)
{
	return json_object_size(l->map) == 0 ? NULL : json_print(l->arena, l->map);
}

const char *labels_source(const struct labels *l)
{
	const json_t *value = json_object_get(l->map, LABEL_SOURCE);
	const char *source;

	if (value == NULL || source_url_normalise(l->arena, json_string_value(value),
						  json_string_length(value), &source) < 0)
		return NULL;
	return source;
}
