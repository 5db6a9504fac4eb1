/*
 * Access tokens. The text is returned once, when the token is made; stored is only its SHA-256.
 *
 * A token is `ph_`, 34 random characters of [0-9A-Za-z] (202 bits) and 6 characters of checksum
 * (CRC32C of what precedes it, base 62), 43 in all. Secret scanners recognise it, and a
 * mistyped one is refused without a query. Looking up a token, which also updates its last use:
 * metadb/registry/lookups.h.
 */
#pragma once

#include "metadb/core/query.h"
#include "proto/model/access.h"
#include "proto/model/token_shape.h"

enum token_kind {
	TOKEN_PERSONAL = 1,
	TOKEN_ROBOT = 2,
	TOKEN_WORKFLOW = 3,  /* acts for a repository */
	TOKEN_CODESPACE = 4, /* likewise */
	TOKEN_SESSION = 5,   /* a signed-in person's session; its text is not a token */
};

#define TOKEN_HASH_BYTES  32
#define TOKEN_NOTE_MAX	  255
#define TOKEN_LIMITS_MAX  64
#define TOKENS_MAX	  1000	/* valid tokens of an account, of each kind */
#define TOKENS_ACTING_MAX 10000 /* of a repository, likewise */

/* A limited token works only in these places; elsewhere it is treated as anonymous. */
struct token_limit {
	const char *namespace; /* a login */
	const char *package;   /* NULL: the whole namespace, also future packages */
};

struct token_new {
	int64_t account_id;
	enum token_kind kind;
	int64_t repository_id; /* of the last two kinds, else 0 */
	int64_t issuer_id;     /* of a workflow: the issuer whose token it was exchanged for; it
				  ends with the issuer. Else 0 */
	const char *claims; /* JSON: the issuer's claims about the CI job, for the audit log */
	/* Of an exchange, for ci_identities_bind(), whose refusal is ERR_CONFLICT: */
	const char *repository_name; /* OWNER/NAME */
	const json_t *names;	     /* may be NULL */
	unsigned scopes;
	const char *note; /* may be NULL */
	int64_t expires_at;
	const struct token_limit *limits; /* valid names */
	size_t limit_count;		  /* at most TOKEN_LIMITS_MAX */
};

#define IMPORTED_USERNAME_MAX 255
#define IMPORTED_SALT_MAX     64
#define IMPORTED_HASH_BYTES   16

/* A robot's secret from Harbor, and the token that it stands for. */
struct imported_secret {
	int64_t token_id, account_id;
	char salt[IMPORTED_SALT_MAX + 1];
	unsigned char hash[IMPORTED_HASH_BYTES];
};

/* Bounds for a token that is made with another one, that of the actor. */
struct token_bounds {
	unsigned scopes; /* including implied ones */
	bool limits;	 /* stays within its limits, which are inherited if none are given */
	bool lifetime;	 /* its end */
};

/* Why a token is not made; token_issue() and token_exchange_for(). */
enum token_verdict {
	TOKEN_MADE = 0,
	TOKEN_NO_ACCOUNT = 1, /* no active account, or none that may have such a token */
	TOKEN_BEYOND_SCOPES = 2,
	TOKEN_BEYOND_LIFETIME = 3,
	TOKEN_BEYOND_LIMITS = 4,
	TOKEN_NO_NAMESPACE = 5, /* a limit names none */
	TOKEN_TOO_MANY = 6,
	TOKEN_MAKER_INVALID = 7,   /* revoked or expired meanwhile */
	TOKEN_NO_ISSUER = 8,	   /* deleted or disabled meanwhile */
	TOKEN_BEYOND_MAXIMUM = 9,  /* of the site; the ID is then that lifetime in seconds */
	TOKEN_USERNAME_TAKEN = 10, /* by another robot's imported secret */
};

/* "personal", "robot", "workflow", "codespace" or "session". */
const char *token_kind_name(enum token_kind kind);

/* True if prefix, length, characters and checksum are right. Pure. */
bool token_shaped(const char *text, size_t len);
void token_hash(const char *text, size_t len, unsigned char hash[TOKEN_HASH_BYTES]);

/*
 * Makes a token without limits. `text` gets it, NUL-terminated, for the only time.
 * ERR_NOT_FOUND: no such active user; ERR_LIMIT: the note is too long.
 */
int await_token_create(struct metadb *db, const struct actor *who,
		       const struct token_new *wanted, char text[TOKEN_TEXT_LEN + 1],
		       int64_t *id) MUST_CHECK;
/*
 * Makes this text a token, one that token_make() has made. Again it does nothing. ERR_DENIED:
 * it was revoked, or has expired; ERR_CONFLICT: it is somebody else's, or may less.
 */
int await_token_admit(struct metadb *db, const struct actor *who,
		      const struct token_new *wanted, const char *text) MUST_CHECK;
/* Makes a token of any kind; bounds NULL: none. An enum token_verdict, or codes of metadb.h. */
int await_token_issue(struct metadb *db, struct arena *a, const struct actor *who,
		      const struct token_bounds *bounds, const struct token_new *wanted,
		      char text[TOKEN_TEXT_LEN + 1], int64_t *id) MUST_CHECK;
/*
 * Creates a robot's token for the salt and hash of `secret`, and revokes the one that had the
 * username. *out has `status` (an enum token_verdict), `id`, and for TOKEN_USERNAME_TAKEN the
 * other robot's login in `holder`.
 */
int await_token_import(struct metadb *db, struct arena *a, const struct actor *who,
		       const struct token_new *wanted, const char *username,
		       const struct imported_secret *secret, json_t **out) MUST_CHECK;
/*
 * Is an active token treated as anonymous in an organization, and why? A limited one is, unless
 * the whole organization is among its limits.
 */
int await_token_restriction(struct metadb *db, int64_t token_id, int64_t organization,
			    enum token_restriction *out) MUST_CHECK;
/* Revokes a valid token; it is invalid from the next request on. ERR_NOT_FOUND: the account has
 * no such valid token. account_id 0: of any account, kind 0: of any kind. */
int await_token_revoke_valid(struct metadb *db, const struct actor *who, int64_t account_id,
			     enum token_kind kind, int64_t token_id) MUST_CHECK;
/*
 * The same, but *out describes the derived tokens as the schema TokenRevocation does. Without
 * `cascade` they remain, and the actor's own token always does.
 */
int await_token_revoke(struct metadb *db, struct arena *a, const struct actor *who,
		       int64_t account_id, enum token_kind kind, int64_t token_id, bool cascade,
		       json_t **out) MUST_CHECK;

/* An account's personal or robot tokens that are not revoked, newest first. */
int await_token_list(struct metadb *db, struct arena *a, int64_t account_id,
		     enum token_kind kind, int64_t skip, int64_t max,
		     struct db_page *out) MUST_CHECK;
/* One of them, or ERR_NOT_FOUND. */
int await_token_find(struct metadb *db, struct arena *a, int64_t account_id,
		     enum token_kind kind, int64_t id, json_t **out) MUST_CHECK;
/* The same for a token of any account, even if it was revoked. */
int await_token_by_id(struct metadb *db, struct arena *a, int64_t id, json_t **out) MUST_CHECK;
/* The expiry that was set on a token (0: none), without the site's maximum lifetime. */
int await_token_own_expiry(struct metadb *db, int64_t id, int64_t *out) MUST_CHECK;
/* An account's sessions. `current` is the ID of the caller's token. */
int await_session_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t current,
		       int64_t skip, int64_t max, struct db_page *out) MUST_CHECK;
/* A token as GitHub's "authorization", for the site admin who created it. */
int await_token_authorization(struct metadb *db, struct arena *a, int64_t id,
			      json_t **out) MUST_CHECK;

/* A search for site admins, newest first. With last_eight it finds revoked tokens as well. */
enum token_state { TOKEN_ANY_STATE, TOKEN_ACTIVE, TOKEN_EXPIRED, TOKEN_SUSPENDED };
struct token_search {
	int64_t account_id;	/* 0: anybody */
	enum token_kind kind;	/* 0: of people and robots; with last_eight any kind */
	const char *last_eight; /* NULL: any */
	enum token_state state;
	int64_t unused_since; /* neither used nor made since then; 0: any */
	/* Numbered pages use skip. Other pages begin after the id `past` (0: at the start) and
	 * may be short although more follow. */
	bool numbered;
	int64_t skip, past;
	int64_t max;
};
/* total: only for numbered pages, a million at most. *next: only for others, the next `past`;
 * 0: there is none. */
int await_token_search(struct metadb *db, struct arena *a, const struct token_search *q,
		       struct db_page *out, int64_t *next) MUST_CHECK;

/* The tokens with these ids, also revoked ones; ids without a token are left out. */
int await_token_list_by_ids(struct metadb *db, struct arena *a, const int64_t *ids,
			    size_t count, json_t **out) MUST_CHECK;

/*
 * Revokes leaked tokens, of any kind: to know the text of a token is enough to end it. *ids:
 * those that this revoked, and the derived tokens that remain. Returns their number.
 */
int await_leaked_tokens_revoke(struct metadb *db, struct arena *a, const struct actor *who,
			       const unsigned char (*hash)[TOKEN_HASH_BYTES], size_t count,
			       int64_t **ids) MUST_CHECK;
