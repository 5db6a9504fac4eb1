/*
 * The `bucket` subcommand. bucket.c runs an action in a task. Each action returns an enum
 * bucket_exit, or an error code for bucket.c to print.
 */
#pragma once

#include <jansson.h>

#include "metadb/cli/commands.h"
#include "metadb/transfer/marker.h"

struct bucket_options {
	const char *word[3]; /* the action and its operands */
	const char *timeout;
	bool json, yes, read, record;
};

#define BUCKET_BLOBS "blobs/"

enum bucket_exit {
	BUCKET_EXIT_OK,
	BUCKET_EXIT_FINDINGS, /* also: the action was refused */
	BUCKET_EXIT_FAILED,   /* the bucket or the database could not be queried */
};

struct bucket_command {
	const struct bucket_options *options;
	struct loop *loop;
	struct arena *arena;
	bool on_standby; /* `db` is the standby of a second site */
	struct bucket *bucket;
	struct metadb *db;	   /* NULL if the action uses no database */
	struct bucket_error error; /* printed in place of an error code, if it has a reason */
};

/* Prints an error message and returns `status`. */
int bucket_command_fail(const struct bucket_command *c, int status, const char *fmt, ...)
	PRINTF_LIKE(3, 4);
/* Prints `json` on one line if --json was given, and otherwise the text. Releases `json`. */
void bucket_command_print(const struct bucket_command *c, json_t *json, const char *fmt, ...)
	PRINTF_LIKE(3, 4);
/* Escapes control characters, including tabs and newlines. The result is valid UTF-8. */
const char *bucket_printable(struct arena *a, const char *text);

/* These print the reason and return an exit status, unless they return 0 or an error code. */
int bucket_command_unconfigured(const struct bucket_command *c);
int bucket_command_require_writable(const struct bucket_command *c) MUST_CHECK;
/* Requires this cluster's marker. `create` is as for await_marker_read(). */
int await_require_marker(struct bucket_command *c, bool create, struct marker *out) MUST_CHECK;
/* Also requires that the database is adopted, and not older than the marker. */
int await_require_authority(struct bucket_command *c, bool create) MUST_CHECK;
/* Also requires that no other registry uses the bucket. Call it just before each deletion. */
int await_require_sole_use(struct bucket_command *c) MUST_CHECK;

/* Writes an audit row if the action changed any objects, even if it then failed with `rc`.
 * Returns `rc`, or an exit status if only the row could not be written. */
int await_audit_action(struct bucket_command *c, const char *action, int64_t objects,
		       int rc) MUST_CHECK;

/* A listing that keeps one page in memory. Initialize only `prefix`. */
struct bucket_listing {
	const char *prefix;
	struct arena *arena; /* freed with the page */
	struct bucket_page page;
};

/* Replaces the page with the next one. Returns 1, 0 after the last page, or an error. */
int await_next_page(struct bucket_command *c, struct bucket_listing *l) MUST_CHECK;
void bucket_listing_end(struct bucket_listing *l);

/*
 * Compares the stored objects with the bucket's listing, and a sample of the adopted ones with
 * HEAD. Passes those that are missing or have changed to the keepers, and adds their
 * number to *failed. Prints no findings. Returns 0, an exit status or an error code.
 */
int await_confirm_objects(struct bucket_command *c, int64_t *failed) MUST_CHECK;
