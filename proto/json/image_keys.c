/* manifest_unpacking() in metadb/schema/functions applies the same rule to stored manifests. */
#include "proto/json/image_keys.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/prefix.h"

/* The fields of a manifest, an index, a descriptor and a platform. */
static const char *const MANIFEST_KEYS[] = {
	"schemaVersion", "mediaType",	"artifactType", "config",   "layers",
	"manifests",	 "subject",	"annotations",	"digest",   "size",
	"urls",		 "data",	"platform",	"os",	    "architecture",
	"os.version",	 "os.features", "variant",	"features", NULL};

/* The fields of an image configuration and of its "rootfs". */
static const char *const CONFIG_KEYS[] = {
	"architecture", "os",	"os.version", "os.features", "variant", "config",
	"rootfs",	"type", "diff_ids",   "history",     "created", NULL};

/* The fields of a configuration's "config". */
static const char *const RUNTIME_KEYS[] = {"User",	 "ExposedPorts", "Env",	   "Entrypoint",
					   "Cmd",	 "Volumes",	 "Labels", "WorkingDir",
					   "StopSignal", "Healthcheck",	 NULL};

/* Returns the ASCII letter to which the next character folds, or its first byte. */
static int next_folded(const char **text)
{
	static const struct {
		const char *bytes;
		char letter;
	} FOLDS[] = {{"\u017f", 's'}, {"\u212a", 'k'}, {"\u0130", 'i'}, {"\u0131", 'i'}};

	for (size_t i = 0; (**text & 0x80) != 0 && i < countof(FOLDS); i++) {
		if (has_prefix(*text, FOLDS[i].bytes)) {
			*text += strlen(FOLDS[i].bytes);
			return FOLDS[i].letter;
		}
	}
	return tolower((unsigned char)*(*text)++);
}

bool key_folds_to(const char *key, const char *name)
{
	while (*key != '\0' && *name != '\0')
		if (next_folded(&key) != tolower((unsigned char)*name++))
			return false;
	return *key == *name;
}

static int count_folded(const json_t *object, const char *name)
{
	const char *key;
	json_t *value;
	int count = 0;

	json_object_foreach((json_t *)object, key, value)
		count += key_folds_to(key, name);
	return count;
}

bool has_folded_key(const json_t *object, const char *name)
{
	return count_folded(object, name) > 0;
}

/* allow_single: one misspelled key is accepted if no other key names the same field. */
static const char *object_fault(struct arena *a, const json_t *object, const char *const *names,
				bool allow_single)
{
	const char *key;
	json_t *value;

	json_object_foreach((json_t *)object, key, value) {
		const char *const *name = names;

		while (*name != NULL && !key_folds_to(key, *name))
			name++;
		if (*name != NULL && strcmp(key, *name) != 0 &&
		    (!allow_single || count_folded(object, *name) > 1))
			return arena_printf(a,
					    "the key \"%s\" is ambiguous, because some clients "
					    "read it as \"%s\"; write the key once, as \"%s\"",
					    key, *name, *name);
	}
	return NULL;
}

static const char *descriptor_fault(struct arena *a, const json_t *descriptor)
{
	const char *fault = object_fault(a, descriptor, MANIFEST_KEYS, false);

	return fault != NULL ? fault
			     : object_fault(a, json_object_get(descriptor, "platform"),
					    MANIFEST_KEYS, false);
}

const char *manifest_key_fault(struct arena *a, const json_t *manifest)
{
	static const char *const MEMBERS[] = {"config", "subject", "layers", "manifests"};
	const char *fault = object_fault(a, manifest, MANIFEST_KEYS, false);

	for (size_t i = 0; fault == NULL && i < countof(MEMBERS); i++) {
		const json_t *member = json_object_get(manifest, MEMBERS[i]);

		fault = descriptor_fault(a, member);
		for (size_t k = 0; fault == NULL && k < json_array_size(member); k++)
			fault = descriptor_fault(a, json_array_get(member, k));
	}
	return fault;
}

const char *config_key_fault(struct arena *a, const json_t *config)
{
	const char *fault = object_fault(a, config, CONFIG_KEYS, false);

	if (fault == NULL)
		fault = object_fault(a, json_object_get(config, "rootfs"), CONFIG_KEYS, false);
	/* Nix's dockerTools copies these keys as the user spelled them, often in lower case.
	 * They do not affect which files the image has. */
	return fault != NULL
		       ? fault
		       : object_fault(a, json_object_get(config, "config"), RUNTIME_KEYS, true);
}
