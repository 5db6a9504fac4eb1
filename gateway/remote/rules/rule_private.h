/*
 * A rule copies from a source to a target. One of them is this registry and the other its peer,
 * and both implement struct side, so the same code serves both directions.
 */
#pragma once

#include <jansson.h>

#include "gateway/remote/manifest_store.h"
#include "gateway/remote/runner.h"
#include "metadb/registry/lookups.h"
#include "metadb/remotes/rule_state.h"
#include "proto/json/json_arena.h"

/* The first failure while copying one tag. */
struct rule_failure {
	const char *message; /* in the run's arena; NULL: there is none */
	bool widespread;     /* other tags will probably fail in the same way */
	bool temporary;	     /* an immediate retry may succeed */
	bool limited;	     /* by the peer's rate limit */
	bool source_lacks;   /* the source does not serve a part of the image */
	int retry_after;     /* seconds that the peer asked to wait, or 0 */
	int status;	     /* of the peer's response, or 0 */
	struct digest blob;  /* whose download has failed */
};

/* One run of a rule for one package. */
struct rule {
	struct job_run *run;
	struct metadb *db;
	const struct side *source, *target;
	const char *peer_name;	/* the name to request from the peer */
	int64_t package_id;	/* 0: it does not exist here */
	int64_t publisher_id;	/* the user who pushes an import; 0: the account itself */
	bool no_referrers_api;	/* at the peer */
	bool referrers_refused; /* that API exists, but the login may not use it */
	bool updating;		/* the tag exists at the source, and is being copied */
	bool exporting;		/* pull policies apply to what is read here */
	bool target_private;	/* this run has seen the peer refuse an anonymous pull */
	uint64_t body_max;	/* of a request, after the peer's 413; 0: no limit is known */
	int downloads;		/* of manifests from the peer */
	json_t *planned_blobs;	/* {digest: size}; if set, this is a dry run */
	bool exceeds_quota;	/* as in struct fill_spec */
	bool quota_full;	/* in a dry run: the real run could store nothing */
	const char *in_place;	/* an import adopts the objects below this root; or NULL */
	json_t *adoptable;	/* {digest: size} of those that a dry run has found */
	int64_t admin_id; /* who queued the import; 0: an older release did not record it */
	int adopted_blobs, copied_blobs;
	/* {digest: result} in this run. false: the source lacks it; true: the peer has it; a
	 * text: why the peer has refused it. */
	json_t *foreign_layers;
	const char *warning; /* the last such text */
	struct rule_tag tag; /* the one that is being checked */
	struct rule_failure failure;
};

static inline bool is_import(const struct rule *r)
{
	return r->run->job.request != NULL;
}

struct paged_list;

/*
 * Results are in the arena. ERR_NOT_FOUND: the side does not have it. ERR_CONFLICT: the tag is
 * immutable, or no longer points to `current`.
 */
struct side {
	int (*await_resolve)(struct rule *r, struct arena *a, const struct reference *ref,
			     struct digest *out);
	/* Loads m->digest. */
	int (*await_read)(struct rule *r, struct arena *a, struct manifest_body *m);
	/* Adds {digest: descriptor} to `out`. */
	int (*await_referrers)(struct rule *r, struct arena *a, const struct digest *subject,
			       json_t *out);
	/* Lists the package's tags as await_peer_list() does. */
	int (*await_tags)(struct rule *r, struct paged_list *list);

	/* The rest is used only on the target. This one first checks if the blob is missing. */
	int (*await_copy_blob)(struct rule *r, struct arena *a,
			       const struct manifest_ref *blob);
	/* Without a tag, it writes by digest. `current` is a digest, "" if the tag is new, or
	 * NULL to overwrite any. */
	int (*await_write)(struct rule *r, struct arena *a, const struct manifest_body *m,
			   const char *tag, const char *current);
	int (*await_delete)(struct rule *r, struct arena *a, const char *tag,
			    const char *current);
	/* With its tags. Sets *needed_by if the side names an index that prevents it. */
	int (*await_delete_manifest)(struct rule *r, struct arena *a, const struct digest *d,
				     struct digest *needed_by);
};

extern const struct side local_side, peer_side;

/* Records a failure, unless there is one already, and returns rc. */
int rule_fail(struct rule *r, int rc, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* The same for an unusable response. Any rc other than -ECANCELED becomes ERR_UPSTREAM. */
int rule_fail_response(struct rule *r, int rc, struct upstream_response *response);
/* Whether the remaining referrers of a tag are worth an attempt after this result. */
bool rule_can_continue(const struct rule *r, int rc);
/* Fails unless the user who queued the import is still a site administrator. */
int await_rule_check_admin(struct rule *r) MUST_CHECK;
/* Returns 1 if the side has the manifest, and 0 if it does not. */
int await_side_has(struct rule *r, struct arena *a, const struct side *side,
		   const struct digest *d) MUST_CHECK;
/* Parses m->bytes. */
int await_rule_parse(struct rule *r, struct arena *a, const char *media_type,
		     struct manifest_body *m) MUST_CHECK;

/* copy.c: the state of copying one tag. */
struct copy {
	struct rule *rule;
	json_t *seen;	  /* {digest: true} */
	json_t *copied;	  /* digests of the manifests that were written */
	json_t *subjects; /* digests whose referrers are to be copied */
	size_t open_bytes;
	int unlisted; /* subjects whose referrers could not be listed */
};
struct copy copy_new(struct rule *r, struct arena *a);
/* Copies what the target lacks of a manifest, its children and their blobs. `present`: the
 * target is known to have the manifest, which is trusted unless the tag is to be verified. */
int await_copy_manifest(struct copy *c, const struct digest *d, bool present) MUST_CHECK;
/* Copies the referrers of c->subjects, and theirs, and prunes those that were revoked. It
 * continues after a broken one. */
int await_copy_referrers(struct copy *c) MUST_CHECK;
/* Points a tag of the target at a manifest that both sides have. */
int await_copy_tag(struct rule *r, struct arena *a, const char *tag, const struct digest *d,
		   const char *current) MUST_CHECK;

/* audience.c: fails if copying or tagging the manifest would publish a private image.
 * `present`: the target already has it. */
int await_check_audience(struct rule *r, struct arena *a, const struct digest *d,
			 bool present) MUST_CHECK;

/* local.c */
struct manifest_source local_package(struct rule *r, struct arena *a);

/* foreign.c: copies a foreign layer if the source has it. `present`: the target already has
 * its manifest. A peer's refusal of the layer only sets r->warning. */
int await_copy_foreign_layer(struct rule *r, struct arena *a, const struct manifest_ref *layer,
			     bool present) MUST_CHECK;
/* Returns 1 if the peer has a foreign layer that this manifest of the package, or one below it,
 * lacks. Returns 0 if the peer responds with 404 for each. */
int await_lacks_foreign_layer(struct rule *r, struct arena *a,
			      const struct digest *d) MUST_CHECK;

/* order.c: records the source's time of an image that was copied to this registry. `image`
 * is an entry of an import's batch, or NULL. `new_tag`: a pull rule has found a tag that its
 * previous run did not see. */
int await_copy_order(struct rule *r, const struct digest *d, const json_t *image,
		     bool new_tag) MUST_CHECK;

/* peer.c: a request for the rule's package. Returns 0 for a status below 500 other than 429. */
int await_peer(struct rule *r, struct arena *a, struct upstream_request *request,
	       struct upstream_response **out) MUST_CHECK;
/* A request to manifests/REFERENCE whose response has no body of interest. */
int await_peer_manifest(struct rule *r, struct arena *a, enum method method,
			const char *reference, const struct manifest_body *m,
			struct upstream_response **out) MUST_CHECK;
struct manifest_source peer_package(struct rule *r, struct arena *a);
/* Sets the fields that all requests of the rule share. */
void peer_prepare(const struct rule *r, struct upstream_request *request);
/* Whether the rule has a login, but the request had to go without it. */
bool peer_ignored_login(const struct rule *r, const struct upstream_response *response);
int await_peer_push_blob(struct rule *r, struct arena *a,
			 const struct manifest_ref *blob) MUST_CHECK;
/*
 * Makes the temporary failure of r->failure.blob a permanent one, if the peer serves `other`
 * and still sends no byte of that blob. Returns ERR_UPSTREAM or -ECANCELED.
 */
int await_peer_check_storage(struct rule *r, const struct digest *other) MUST_CHECK;

/* peer_upload.c: sends a blob that the peer lacks, by the cheapest method that works. */
int await_peer_upload(struct rule *r, struct arena *a, const struct blob_info *blob,
		      const struct rule_blob *known) MUST_CHECK;

/* peer_list.c */

/*
 * Reads a paged list below the package, or (`name` NULL) below /v2/, and passes the array `key`
 * of each page to await_page(). If the peer refuses the first page, it returns the 4xx status.
 */
struct paged_list {
	const char *name, *path, *key;
	int (*await_page)(struct rule *r, struct arena *a, const json_t *items, void *arg);
	void *arg;
	const char *refusal; /* the message for that status */
	bool partial;	     /* the login was rejected, so private entries may be missing */
};
int await_peer_list(struct rule *r, struct paged_list *list) MUST_CHECK;
/* distribution-spec, "Referrers Tag Schema": the digest is cut to 64 characters. */
const char *fallback_tag(struct arena *a, const struct digest *subject);
int await_peer_referrers(struct rule *r, struct arena *a, const struct digest *subject,
			 json_t *out) MUST_CHECK;
/* Updates the fallback tag, if await_peer_referrers() has found no referrers API. `added` is an
 * array of descriptors and `removed` a digest; either may be NULL. */
int await_peer_edit_referrers(struct rule *r, struct arena *a, const struct digest *subject,
			      const json_t *added, const char *removed) MUST_CHECK;

/* signature.c: returns 1 if the tags sha256-HEX* of this image must be kept, otherwise 0. */
int await_signature_needed(struct rule *r, struct arena *a,
			   const struct digest *subject) MUST_CHECK;
/* Returns 1 if a tag that the rule does not replicate may depend on the manifest at the target,
 * otherwise 0. */
int await_foreign_tag_needs(struct rule *r, struct arena *a, const struct digest *d) MUST_CHECK;

/* revoke.c: deletes the rule's copies of the subject's referrers that were deleted at the
 * source. `listed` is the result of the source's await_referrers(). */
int await_prune_referrers(struct rule *r, const struct digest *subject,
			  const json_t *listed) MUST_CHECK;

/* tag.c: checks r->tag, brings the target up to date and records the result. A failure of the
 * tag is left in r->failure; the return value is that of recording it. */
int await_rule_tag(struct rule *r, struct arena *a) MUST_CHECK;

/* import.c: runs the job's request. */
int await_rule_import_step(struct rule *r) MUST_CHECK;
/* export.c: the same for a push rule. */
int await_rule_export_step(struct rule *r) MUST_CHECK;
