/*
 * Stores and reads pull policies, and asks whether one refuses a pull. Result codes:
 * metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/retention/stored.h"

struct repository_name;

struct policy_reader {
	const struct actor *who;
	bool member;	     /* of the organization, but not an owner */
	bool reads_packages; /* the token has the scope read:packages */
};

/* The policy as the REST API returns it, without names that the reader may not see. */
int await_policy_document(struct metadb *db, struct arena *a, const struct retention_owner *of,
			  const struct policy_reader *reader, const char **out) MUST_CHECK;

/* Why a document was not stored. `field` is "" if it was. */
struct policy_fault {
	const char *field, *message;
	int code; /* an enum policy_fault_code, if the database has found the fault */
	const char *unknown; /* the name of the account or signer */
};

/*
 * Replaces a policy, or deletes it if `document` is NULL. ERR_NOT_FOUND: the owner no longer
 * exists. ERR_CONFLICT: the actor is no longer an admin of the package.
 */
int await_policy_replace(struct metadb *db, struct arena *a, const struct actor *who,
			 const struct retention_owner *of, const char *document,
			 struct policy_fault *out) MUST_CHECK;

/* The former names to which the owner's policy applies, with their violations, as JSON, or
 * "" if there are none. `search` has the filters of struct inventory_query. */
int await_guarded_aliases(struct metadb *db, struct arena *a, const struct retention_owner *of,
			  const char *search, const char **out) MUST_CHECK;

/* A page of the versions that would violate `document`, as the REST API returns it. */
int await_policy_preview(struct metadb *db, struct arena *a, const struct actor *who,
			 const struct retention_owner *of, const char *document,
			 const char *cursor, const char **out) MUST_CHECK;

struct pull_refusal {
	bool enforced;	     /* false: audit mode, so the pull is served with a warning */
	const char *scope;   /* owner or package */
	const char *rule;    /* workflows, signers, vulnerabilities, waiting or unscanned */
	const char *message; /* may quote the contents of the image */
	const char *owner, *name; /* of the package */
	bool organization;	  /* the owner is one */
	bool pending;		  /* a running scanner can still lift the refusal */
	/* The lookups with which a cache finds the attachments that the policies need,
	 * separated by spaces; or NULL. */
	const char *lookups;
};

struct pull {
	int64_t manifest_id;
	int64_t account_id; /* is compared with `exempt`, and may be 0 */
	bool as_attachment; /* serve the manifest if it is an attachment */
	bool reads_back;    /* serve it if the account has just pushed it */
	int64_t silence_ms; /* how long after its last request a scanner counts as running */
};

/* Finds the reason to refuse a manifest, or returns ERR_NOT_FOUND if there is none. */
int await_pull_refusal(struct metadb *db, struct arena *a, const struct pull *pull,
		       struct pull_refusal *out) MUST_CHECK;
/* The same for the policy that covers `name`, a former name of the manifest's package. */
int await_alias_refusal(struct metadb *db, struct arena *a, int64_t manifest_id,
			const struct repository_name *name, int64_t account_id,
			bool as_attachment, struct pull_refusal *out) MUST_CHECK;
/* The same for a manifest that a pull-through cache relays without storing it. */
int await_relay_refusal(struct metadb *db, struct arena *a, int64_t namespace_id,
			const char *name, const char *digest, int64_t account_id,
			struct pull_refusal *out) MUST_CHECK;

/* Lets the token's account read the manifest back for a while, as a push does. */
int await_recent_push_record(struct metadb *db, int64_t manifest_id,
			     int64_t token_id) MUST_CHECK;
