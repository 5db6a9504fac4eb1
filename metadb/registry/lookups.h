/*
 * The lookups of the hot path: who calls, what may they do here, which manifest, which blob.
 *
 * Lookups of one kind are batched (metadb/pg/batch.h) and ask PostgreSQL at every request, so a
 * revoked token, a moved tag or a deleted package counts at once. Only what never changes is
 * cached: manifests by digest, chunk lists by gen. Whether a package has a digest is always
 * asked. A cached authorization may serve, if PostgreSQL says that nothing has changed since
 * (metadb/registry/auth_cache.h).
 */
#pragma once

#include "metadb/accounts/accounts.h"
#include "metadb/core/metadb.h"
#include "metadb/core/modes.h"
#include "metadb/credentials/tokens.h"
#include "metadb/registry/uploads.h"
#include "proto/model/access.h"
#include "proto/model/digest.h"
#include "proto/model/media.h"
#include "proto/model/name.h"

/* What the caller authenticates with. */
enum credential_form {
	CREDENTIAL_NONE, /* anonymous, also an anonymous bearer token */
	CREDENTIAL_HASH, /* a token itself, by its SHA-256 */
	CREDENTIAL_ID,	 /* ids from a verified bearer token or imported secret */
};
struct credential {
	enum credential_form form;
	unsigned char hash[TOKEN_HASH_BYTES]; /* CREDENTIAL_HASH */
	int64_t token_id;		      /* CREDENTIAL_ID: both */
	int64_t account_id;
};

/* Any state but anonymous and active is answered 401, on every route. */
#define CALLER_LOGIN_MAX (ORGANIZATION_NAME_MAX + 1 + LOGIN_MAX) /* a robot's: ORG+NAME */
enum caller_state {
	CALLER_ANONYMOUS = 0,
	CALLER_ACTIVE = 1,  /* from here on as caller_state() answers */
	CALLER_UNKNOWN = 2, /* no such token, or the account was deleted */
	CALLER_EXPIRED = 3,
	CALLER_REVOKED = 4,
	CALLER_SUSPENDED = 5,
	CALLER_DISABLED = 6, /* its creator lost the permission to create it */
	CALLER_SIGN_IN_REQUIRED =
		7, /* the user's last sign-in exceeds the site's maximum age */
};
/* Marks an auditor in the column `scopes` of a lookup. No token stores it. */
enum { CALLER_AUDITOR_BIT = 1 << 30 };
struct caller {
	enum caller_state state;
	int64_t account_id; /* this and the rest: only with CALLER_ACTIVE, else 0 */
	int64_t token_id;
	char login[CALLER_LOGIN_MAX + 1];
	enum account_kind account_kind;
	enum token_kind kind;
	int64_t repository_id; /* a workflow's or codespace's repository, else 0 */
	bool limited;	       /* the token works only in some places: struct token_limit */
	unsigned scopes;
	bool site_admin, auditor;
	/* Of the token, 0: never. await_authorize() also considers token_next_deadline(). */
	int64_t expires_at;
	/* The registry's mode, also for anonymous callers: as of this lookup, or as last seen
	 * when there was nothing to look up. */
	enum registry_mode mode; /* at least MODE_READ_ONLY if the standby has answered */
	bool stale; /* that standby exceeds database.standby_max_lag: serve only public data */
};

/* Who is this? For routes without a package. */
int await_caller(struct metadb *db, const struct credential *c, struct caller *out) MUST_CHECK;

/*
 * The newest imported secret of a username, which must be valid UTF-8, whatever the state of
 * its token. ERR_NOT_FOUND: there is none.
 */
int await_imported_secret(struct metadb *db, const char *username,
			  struct imported_secret *out) MUST_CHECK;

/* The last decimal digit of rights_change.subject. The preceding digits are the ID. */
enum subject_kind {
	SUBJECT_ALL = 0,
	SUBJECT_TOKEN = 1,
	SUBJECT_PACKAGE = 2,
	SUBJECT_ACCOUNT = 3,
};

/* The moment at which an answer was read, so that a later statement can ask what has changed
 * since (metadb/registry/auth_cache.h). */
struct read_snapshot {
	char text[96];	   /* a pg_snapshot, in which fewer transactions may be visible */
	char subjects[64]; /* a bigint[] of what the answer depends on */
	int64_t taken_at;  /* Unix seconds, on the server's clock */
	int64_t epoch;	   /* server_epoch(); 0: the answer cannot be validated later */
};

/* What the caller may do with NAMESPACE/NAME: pass `permissions` to access_decide(). */
struct authorization {
	struct caller caller;
	/* Of a caller who is not ACTIVE only what everybody may do. An invalid credential gives
	 * the same as none: `caller.state` tells them apart. */
	struct permissions permissions;
	int64_t namespace_id; /* 0: no such account */
	enum account_kind namespace_kind;
	/* The package's full name now, if it was asked for by a former one, else "". Reads may
	 * follow it, changes may not. An owner's rename can make it too long; the extra byte
	 * keeps the slash, and keeps the truncated name from being another package's. */
	char moved_to[REPOSITORY_MAX + 2];
	int64_t package_id; /* 0: no such package; unpublished ones have an id */
	/* The namespace is a cache. For a name that is not stored, `permissions` has the role
	 * and visibility that the new package would have. */
	struct {
		int64_t remote_id; /* 0: an ordinary namespace */
		int64_t version;   /* of the remote */
		enum visibility default_visibility;
	} cache;
	struct read_snapshot read;
	/* The following members are not cached. */
	struct upload upload; /* gen 0: not asked for, or the caller has no such session */
	unsigned char token_hash[TOKEN_HASH_BYTES]; /* of an active caller */
};
/*
 * namespace is folded; one round trip for credential, namespace, package, role and upload
 * together. `upload` is the id of the session that the request goes on with, NULL: none.
 */
int await_authorize(struct metadb *db, const struct credential *c, const char *namespace,
		    const char *name, const char *upload, struct authorization *out) MUST_CHECK;

/* The manifest behind a tag or digest of a package; ERR_NOT_FOUND. */
struct manifest_info {
	int64_t id;
	int64_t package_id;
	struct digest digest;
	enum manifest_kind kind;
	const char *media_type; /* in the arena */
	size_t size;
	bool violates_policy; /* or may: await_pull_refusal() decides */
	bool may_be_blocked;  /* await_version_block() decides */
};
int await_manifest_find(struct metadb *db, struct arena *a, int64_t package_id,
			const struct reference *ref, struct manifest_info *out) MUST_CHECK;
/*
 * Its bytes, from the cache or from PostgreSQL; valid as long as the arena. ERR_NOT_FOUND: it
 * was deleted meanwhile.
 */
int await_manifest_bytes(struct metadb *db, struct arena *a, const struct manifest_info *m,
			 struct slice *out) MUST_CHECK;

/* Where the bytes of a blob are: chunks in order, each known to storage as (digest, gen). */
struct chunk_ref {
	unsigned char digest[SHA256_BYTES];
	uint32_t len;
	uint64_t offset; /* of its first byte in the blob */
};
struct chunk_list {
	int64_t gen;
	uint64_t size;
	uint32_t count; /* an empty blob has none */
	struct chunk_ref chunk[] __attribute__((counted_by(count)));
};
struct blob_info {
	struct digest digest;
	int64_t gen;
	uint64_t size;
	bool lost; /* no good replica exists: GET is answered 503, HEAD of a caller who may push
		      404 */
	bool cold; /* its bytes are only in the bucket, so `chunks` is NULL */
	bool in_doubt;	     /* the package may not serve it: await_link_state() decides */
	uint64_t auth_entry; /* the cached authorization under which it was found, or 0 */
	const struct chunk_list *chunks; /* NULL unless asked for; valid as long as the arena */
};
/* The blob with that digest in this package; ERR_NOT_FOUND when the package has no link to it.
 */
int await_blob_find(struct metadb *db, struct arena *a, int64_t package_id,
		    const struct digest *d, bool with_chunks, struct blob_info *out) MUST_CHECK;

/* Who may have a blob of a package: trust/served_blobs.sql. */
enum link_state {
	LINK_LIVE = 0,	    /* readers: a live, unblocked version uses it */
	LINK_UNUSED = 1,    /* readers: no version has used it yet, or a cache may relay one */
	LINK_UPLOADED = 2,  /* pushers: it was withdrawn, and then uploaded again */
	LINK_WITHDRAWN = 3, /* nobody: all versions that used it are deleted */
	LINK_BLOCKED = 4,   /* it is blocked, or all its live versions are */
};
/*
 * Returns an enum link_state, or an error code. *block is the message for LINK_BLOCKED. `login`
 * may be NULL, or name another owner whose blocks count too. `relaying`: the package belongs to
 * a cache that cannot store manifests now.
 */
int await_link_state(struct metadb *db, struct arena *a, int64_t package_id,
		     const struct blob_info *blob, const char *login, bool relaying,
		     const char **block) MUST_CHECK;

/* The manifest or blob of a pull, which the statement that authorizes the pull also finds. */
enum content_kind { CONTENT_NONE, CONTENT_TAG, CONTENT_MANIFEST, CONTENT_BLOB, CONTENT_KINDS };
struct content_lookup {
	enum content_kind kind;
	struct arena *arena;
	struct reference ref;
	bool with_body;		 /* the manifest's bytes or the blob's chunks will be needed */
	struct slice blob_bytes; /* if the caller has them in memory */
	int64_t package_id;	 /* to which the following results apply; 0: there are none */
	int rc;
	struct manifest_info manifest;
	struct blob_info blob;
};
/* await_authorize() that also looks up `content`, unless that is NULL. */
int await_authorize_content(struct metadb *db, const struct credential *c,
			    const char *namespace, const char *name, const char *upload,
			    struct content_lookup *content,
			    struct authorization *out) MUST_CHECK;
/*
 * Fills c->manifest or c->blob, or returns ERR_NOT_FOUND. The result of the authorizing
 * statement is used once, and only for the same package. Further calls ask PostgreSQL.
 */
int await_content_find(struct metadb *db, int64_t package_id,
		       struct content_lookup *c) MUST_CHECK;
