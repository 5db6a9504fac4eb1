/*
 * Storing manifests: the commit point of a push. Reading them: metadb/registry/lookups.h.
 *
 * A manifest belongs to one package. Its blobs must be linked to the same package, and the
 * children of an index must be manifests of the same package. The caller leaves out foreign
 * layers, which the database finds itself (images/foreign_layers.sql).
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/registry/packages.h"
#include "proto/model/digest.h"
#include "proto/model/media.h"

#define MANIFEST_REFERENCES_MAX 10000
/* Images of an index whose labels are compared, at most. */
#define MANIFEST_IMAGES_MAX 100

/* A descriptor in an index: what it says of one of its manifests. */
struct manifest_descriptor {
	struct digest digest;
	const char *platform; /* os/architecture[/variant]; NULL: it is an attestation */
};

/*
 * Conditions for a change: If-Match and If-None-Match, as digests or "*" (NULL: no condition),
 * against the manifest that the reference points to now. If they fail: ERR_PRECONDITION, and
 * nothing is changed.
 */
struct manifest_precondition {
	bool by_tag; /* the reference is a tag, not a digest */
	const char *const *if_match;
	size_t if_match_count;
	const char *const *if_none_match;
	size_t if_none_match_count;
};

struct manifest_new {
	struct package_target target;
	struct digest digest; /* of `bytes`, checked by the caller */
	struct slice bytes;
	const char *media_type;
	bool media_type_given;	 /* an earlier push of the same manifest without a given type is
				    corrected */
	enum manifest_kind kind; /* MANIFEST_IMAGE or MANIFEST_INDEX */
	const char *artifact_type;    /* or NULL */
	const struct digest *config;  /* or NULL; must be in `blobs` as well */
	const struct digest *subject; /* or NULL; need not exist */
	const char *annotations;      /* JSON object as text, or NULL */
	const struct digest *blobs;   /* config and layers; any order, may repeat */
	size_t blobs_count;
	const struct digest *children;
	size_t children_count;
	/* Sizes from the manifest, in the order of the digests; NULL: they are not compared. */
	const int64_t *blob_sizes;
	const int64_t *child_sizes;
	const char *const *tags; /* none, one or more */
	size_t tags_count;
	const char
		*labels; /* JSON object as text, bounded (gateway/registry/labels.h), or NULL */
	const char *source;	/* where it comes from, normalised, or NULL */
	const char *own_source; /* this registry and namespace, normalised, or NULL */
	const struct digest
		*images; /* children of an index whose labels decide about those of the index */
	size_t images_count;   /* at most MANIFEST_IMAGES_MAX */
	enum role pusher_role; /* on the package, before this push */
	bool sparse;	       /* a sparse index: children may be absent, they are recorded */
	/* The remote that fetched it, or 0. The actor is then the remote's account, and gets no
	 * role. */
	int64_t remote_id;
	bool sparse_blobs; /* of a remote: blobs and children may be absent */
	/* Media type of the first layer, "" for none; NULL: unknown, the keeper fills it in. */
	const char *layer_type;
	const char *platform; /* by its config; or NULL */
	const char *os;	      /* {"os.version", "os.features"} as JSON, or NULL */
	const struct manifest_descriptor *descriptors;
	size_t descriptors_count;
	const char *const *descriptors_os; /* for each descriptor, like `os`; NULL: none */
	const struct manifest_precondition *precondition; /* or NULL */
	/* For a copy from another package, the JSON for copy_finish() in SQL; otherwise NULL.
	 */
	const char *copy;
	bool foreign; /* someone else's content, whose label must never link the package */
};

/* A blob or child whose size differs from what the manifest says. */
struct size_mismatch {
	struct digest digest;
	int64_t size; /* the true one */
};

struct manifest_put {
	int64_t manifest_id;
	int64_t package_id;
	bool created;	/* false: the same manifest was there already */
	bool published; /* it was the package's first */
	/* Missing references, in the arena; both empty on success. */
	const struct digest *missing_blobs;
	size_t missing_blobs_count;
	const struct digest *missing_children;
	size_t missing_children_count;
	struct size_mismatch *size_mismatches; /* on success */
	size_t size_mismatches_count;
	int64_t linked_id; /* the repository to which a label linked an existing package, or 0
			    */
};

/*
 * The commit point of a push: locks and checks the links of its blobs, checks its children,
 * stores the manifest, moves the tags, publishes the package and links it to its repository.
 * All or nothing, in one round trip, and idempotent. ERR_NOT_FOUND: blobs or children are
 * missing (the lists), or, with both lists empty, the package or namespace is gone. ERR_LIMIT:
 * more than MANIFEST_REFERENCES_MAX references; ERR_CONFLICT: struct package_target;
 * ERR_PRECONDITION: struct manifest_precondition.
 */
int await_manifest_put(struct metadb *db, struct arena *a, const struct actor *who,
		       const struct manifest_new *m, struct manifest_put *out) MUST_CHECK;

/* The name of the repository manifest_put.linked_id. */
int await_linked_name(struct metadb *db, struct arena *a, int64_t linked_id,
		      const char **out) MUST_CHECK;
/* Returns 1 if the package was published before the remote was created, otherwise 0. */
int await_package_predates_remote(struct metadb *db, int64_t package_id,
				  int64_t remote_id) MUST_CHECK;

/*
 * Tags in byte order: at most `limit` (≥ 0) after `last` (NULL or "": from the start).
 * out->more: others follow. The cost depends on the limit, not on the number of tags.
 */
int await_tags_list(struct metadb *db, struct arena *a, int64_t package_id, const char *last,
		    size_t limit, struct name_list *out) MUST_CHECK;
