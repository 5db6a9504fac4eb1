/* Go clients match JSON keys in any case and merge repeated objects, so both are rejected. */
#include "deploy/scanner/scan/diff_ids.h"

#include <ctype.h>
#include <string.h>

#include "deploy/scanner/tool_output.h"
#include "proto/json/image_keys.h"
#include "proto/json/json_arena.h"

struct config {
	struct arena *arena;
	json_t *diff_ids;
	bool has_rootfs;
};

static const char *visit_config(void *context, const char *member, json_t *value)
{
	struct config *c = context;
	const char *key;
	json_t *child;

	if (!key_folds_to(member, "rootfs"))
		return NULL;
	if (c->has_rootfs || strcmp(member, "rootfs") != 0)
		return "the key rootfs is repeated, or is not in lower case";
	c->has_rootfs = true;
	json_object_foreach(value, key, child) {
		if (!key_folds_to(key, "diff_ids"))
			continue;
		if (strcmp(key, "diff_ids") != 0)
			return "the key diff_ids is not in lower case";
		if (json_array_size(child) > 0)
			c->diff_ids = arena_own_json(c->arena, json_incref(child));
	}
	return NULL;
}

const char *diff_ids_from_config(struct arena *a, struct slice config, json_t **out)
{
	struct config c = {.arena = a};
	const char *error = NULL;
	size_t start = 0;

	while (start < config.len && isspace((unsigned char)config.data[start]))
		start++;
	if (start < config.len && config.data[start] == '{')
		error = json_stream(config, visit_config, &c);
	*out = c.diff_ids;
	return error;
}
