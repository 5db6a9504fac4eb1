/*
 * Descriptors: how manifests refer to other content. Read as strictly as clients do, most of
 * which are written in Go: a member of the wrong kind keeps them from reading the whole
 * manifest. Null is as good as absent. Pure; any thread. Sources: OCI image-spec descriptor.md,
 * image-index.md ("platform").
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "gateway/text/platform.h"
#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/model/digest.h"

struct manifest_ref {
	struct digest digest;
	int64_t size;		/* 0 when none is said, as clients read it */
	const char *media_type; /* "" when none is said */
	bool foreign;		/* its bytes need not be in this registry */
	/* Of a child: */
	bool aside; /* no image to run, but an attestation about one */
	struct platform platform;
};

/*
 * path names it in complaints, as "layers[2]". ERR_SYNTAX with a complaint: a sentence for the
 * client with the path of what is wrong.
 */
int descriptor_read(struct arena *a, const json_t *json, const char *path,
		    struct manifest_ref *out, const char **complaint) MUST_CHECK;
/* An object (or NULL) whose members are texts; those that are null are taken out. */
int descriptor_annotations(struct arena *a, json_t *json, const char *path,
			   const char **complaint) MUST_CHECK;
/* "is a number, and must be …": whatever `json` is. */
const char *descriptor_misfit(struct arena *a, const char *path, const json_t *json,
			      const char *wanted);
/*
 * Is the media type of a descriptor well-formed? RFC 6838 has no parameters here, but clients
 * that guess the type of a file write "text/plain; charset=utf-8".
 */
bool descriptor_type_sane(const char *type);
