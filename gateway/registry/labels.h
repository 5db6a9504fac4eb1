/*
 * Labels of a version, stored beside its manifest: the labels of an image's config and the
 * annotations of the manifest. They are bounded, so that REST answers are: long values are cut,
 * and what is over the limits is left out. Pure; any thread. Sources: OCI image-spec
 * annotations.md, config.md ("Labels"); Docker image specification v1.2.
 */
#pragma once

#include <jansson.h>
#include <stddef.h>

#include "gateway/text/platform.h"
#include "proto/base/arena.h"

#define LABELS_MAX	    128	  /* entries */
#define LABELS_BYTES	    16384 /* of keys and values, but for those with names below */
#define LABEL_KEY_MAX	    256	  /* bytes; one with a longer key is left out */
#define LABEL_CHARS	    1024  /* of a value; the rest is cut */
#define LABEL_DESCRIPTION   "org.opencontainers.image.description" /* cut at 512 characters */
#define LABEL_LICENSES	    "org.opencontainers.image.licenses"	   /* at 256 */
#define LABEL_SOURCE	    "org.opencontainers.image.source"
#define LABEL_CONFIG_MAX    ((size_t)1024 * 1024) /* bytes of a config that is read */
#define LABEL_CONFIG_VALUES 65536		  /* JSON values in it */

struct labels {
	struct arena *arena;
	json_t *map; /* alive as long as the arena */
	size_t bytes;
};

void labels_init(struct labels *l, struct arena *a);
/*
 * Add the members of an object that are texts. A label that is there already stays, unless it
 * is empty. `from` may be NULL.
 */
void labels_add(struct labels *l, const json_t *from);
/*
 * The labels of an image's config, read loosely (proto/json/strict_json.h); NULL when there
 * are none, or this is no such JSON. And the platform that it is for. *key_fault is NULL unless
 * a key is duplicated or ambiguous (proto/json/image_keys.h).
 */
const json_t *labels_of_config(struct arena *a, const char *text, size_t len,
			       struct platform *platform, const char **key_fault);

/* As JSON; NULL when there are none. */
const char *labels_json(const struct labels *l);
/* The label of that name, normalised (proto/model/source_url.h); NULL: none, or no address. */
const char *labels_source(const struct labels *l);
