/*
 * Extracts labels, build history and runtime settings from an image config (OCI image-spec,
 * config.md). Configs are not validated on push, so fields of the wrong type are omitted.
 */
#include "gateway/api/contents/config.h"

/* Returns a new reference to a string field, or JSON null. */
static json_t *get_string(const json_t *object, const char *key)
{
	json_t *value = json_object_get(object, key);

	return json_is_string(value) ? json_incref(value) : json_null();
}

static json_t *labels_json(const json_t *config)
{
	const char *key;
	json_t *labels = json_object(), *value;

	json_object_foreach(json_object_get(config, "Labels"), key, value)
		if (json_is_string(value))
			json_object_set(labels, key, value);
	return labels;
}

/* Counts the build steps that created a layer. The others only changed the config. */
static size_t count_layers(const json_t *history)
{
	size_t i, count = 0;
	json_t *step;

	json_array_foreach(history, i, step)
		count += !json_is_true(json_object_get(step, "empty_layer"));
	return count;
}

/*
 * Lists the build steps. `layer` is the index of the layer that a step created. It is set only
 * if the number of such steps equals the number of layers.
 */
static json_t *history_json(const json_t *parsed, const json_t *layers)
{
	const json_t *history = json_object_get(parsed, "history");
	bool fits = count_layers(history) == json_array_size(layers);
	json_t *list = json_array(), *step;
	size_t i, layer = 0;

	json_array_foreach(history, i, step) {
		bool empty = json_is_true(json_object_get(step, "empty_layer"));

		json_array_append_new(list,
				      json_pack("{s:o, s:o, s:o, s:o}", "created_at",
						get_string(step, "created"), "created_by",
						get_string(step, "created_by"), "comment",
						get_string(step, "comment"), "layer",
						fits && !empty ? json_integer((json_int_t)layer)
							       : json_null()));
		layer += !empty;
	}
	return list;
}

void contents_config_add(json_t *answer, const json_t *parsed, const json_t *layers)
{
	json_t *config = json_object_get(parsed, "config");

	json_object_set_new(answer, "config",
			    json_is_object(config) ? json_incref(config) : json_null());
	json_object_set_new(answer, "labels", labels_json(config));
	json_object_set_new(answer, "built_at", get_string(parsed, "created"));
	json_object_set_new(answer, "history", history_json(parsed, layers));
}
