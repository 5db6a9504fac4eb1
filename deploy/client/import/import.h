/* What the files of `packhouse import` share. README.md describes the design. */
#pragma once

#include "deploy/client/http.h"
#include "deploy/client/import/parse.h"
#include "deploy/client/import/values.h"
#include "deploy/client/output.h"

#define SOURCE_RETRIES 6
#define VISIBILITY_KEY "visibility " /* of a record, before the package */

enum source_kind { KIND_GITHUB, KIND_HUB, KIND_HARBOR, KIND_REGISTRY };

/* A kind of source whose configuration is imported too. The import calls these in order. */
struct site {
	void (*check_options)(void);
	/* Returns the repositories for the current operand, as list_sources() does. */
	json_t *(*list)(void);
	/* Whether that operand exists, although it may have no repositories. */
	bool (*has_path)(void);
	/* Sets source.name if the site was imported from another address. */
	void (*recognize)(void);
	/* Applies or writes the configuration. Sets each repository's `package` and
	 * `team_roles`, or removes `package` if it must not be imported. */
	void (*configure)(json_t *repositories);
	/* Applies what must follow the images. */
	void (*finish)(void);
	/* Whether such a site was imported from source.name. It is called for other sources. */
	bool (*was_imported)(void);
};

extern const struct site harbor_site;

extern struct source {
	struct source_address address; /* of the operand that is being listed */
	const char
		*name; /* the host under which imports are recorded, even after it has moved */
	enum source_kind kind;
	const struct site *site;	 /* or NULL */
	const char *probe_error;	 /* why the kind could not be detected, or NULL */
	const char *api;		 /* the URL of the management API */
	const char *api_name;		 /* the same without credentials, for messages */
	const char *username, *password; /* or NULL */
	bool hides_referrers;	  /* its API lists none, even if their subject is in another
				     repository */
	bool withholds_referrers; /* its registry serves those only by digest */
	bool is_writable;	  /* it reports that it is not read-only */
	bool lists_accessories; /* only its API lists the signatures that have lost their tag */
} source;

/* A response of this registry or of the source. */
struct reply {
	long status; /* 0: there was no response */
	json_t *body;
	const char *next_page;
	const char *error; /* NULL after a success */
};

/* A source repository while it is being imported. */
struct repository {
	json_t *listed; /* an element of list_sources() */
	const char *name, *package;
	json_t *owner;
	json_t *target;	      /* the fields that all its steps have */
	json_t *push_times;   /* by tag or digest */
	json_t *untagged;     /* [{digest}], as the source's API lists them */
	json_t *update_times; /* GitHub's updated_at, by digest */
	json_t *sizes;	      /* Harbor's size of each image, by digest */
	json_t *wanted;	      /* [{tag, digest, pushed_at}] to copy */
	json_t *unordered;    /* the same for images that are here, but lack their push time */
	json_t *tag_names, *digests; /* sets of what the source has listed */
	json_t *manifests;	     /* the number of blobs of each that is here, by digest */
	json_t *gaps;	  /* what they name but lack here: "absent" or "unchecked", by digest */
	json_t *subjects; /* the set of other repositories' digests to look up here, or NULL */
	int listed_tags, listed_versions; /* in the source's API; -1 after an error */
	bool referrers_refused;
	int tags, present, wanted_tags, moved;
	const char *some_tag;	/* of the source, or NULL */
	const char *visibility; /* of the package, or NULL if it does not exist */
	bool is_new;		/* the package has yet to get its settings */
	json_t *blobs;		/* in a dry run, the size of each missing blob */
	json_int_t quota_left, versions_left;
};

/* is_dry_run() is then true as well. */
static inline bool is_verification(void)
{
	return option("--verify") != NULL;
}

static inline bool writes_config(void)
{
	return option("--write-config") != NULL;
}

static inline bool source_lists_untagged(void)
{
	return source.kind == KIND_GITHUB || source.kind == KIND_HARBOR;
}

/* Whether the untagged images that the source's API lists are included. */
static inline bool wants_untagged(void)
{
	return (source_lists_untagged() && option("--tagged-only") == NULL) ||
	       is_verification();
}

static inline bool copies_untagged(void)
{
	return wants_untagged() || option("--in-place") != NULL;
}

/* Harbor counts each request for a manifest as a pull, so a dry run takes the sizes from its
 * API. */
static inline bool estimates_sizes(void)
{
	return is_dry_run() && source.kind == KIND_HARBOR && option("--in-place") == NULL;
}

/* source.c */

/* The visibility of a package, repository or project in the source's API, or NULL. */
const char *visibility_of(const json_t *object);
/* Call this before failing because the source has rejected the login. */
void hint_at_padded_login(void);

/* session.c */

/* Takes the lock. `cleanup` runs before the lock is released. */
void begin_session(void (*cleanup)(void));
/* Only handles signals and outages. The export uses it. */
void begin_unlocked_session(void (*cleanup)(void));
void end_session(void);
/* Handles signals and renews the lock. Every wait must call it at least every ten seconds. */
void keep_session(void);
void pause_for_source(int seconds, const char *error);
/* A request to this registry, with `token` or else as the site administrator. */
struct reply call_as(const char *token, const char *method, const char *path,
		     const json_t *body);
struct reply call_registry(const char *method, const char *path, const json_t *body);
/* Returns the body, or fails. */
json_t *require_reply(struct reply reply);
json_t *list_registry(const char *path);
/* Sends `fields` to admin/import/state. */
json_t *update_state(json_t *fields);

/* records.c */

/* Returns {key: value}. */
json_t *load_records(const char *scope);
bool has_records_below(const char *scope);
/* Buffers a record until save_records(). A dry run records nothing. */
void add_record(const char *scope, const char *key, const char *value);
void save_records(void);
void migrate_records(void);
/* The records whose scope is the source: {key: value}. They include those of a dry run. */
json_t *source_records(void);
const char *find_source_record(const char *key);
void set_source_record(const char *key, const char *value);

/* owners.c */

/* The user who runs the import. */
const json_t *administrator(void);
/* Returns {name, path, publisher, publisher_id}, or {name, error} and `path` if it exists. */
json_t *find_owner(const char *name);
bool is_organization(const json_t *owner);
/* Returns a token of the publisher, and adds the account's `settings` to `owner`. */
const char *owner_token(json_t *owner);
void revoke_owner_tokens(void);
/* Returns the first of the users who is not suspended, or NULL. */
json_t *find_active_user(const json_t *users);
struct reply create_temporary_token(const char *login, const char *note, int64_t lifetime_ms,
				    json_t *scopes);
/* `token` is the body of that reply, or NULL. A failure only causes a warning. */
void revoke_temporary_token(const json_t *token);

/* steps.c */

enum step_kind { STEP_LISTING, STEP_COMPARISON, STEP_BATCH };

struct step_result {
	json_t *images;	   /* the final entry of each image */
	json_t *reports;   /* of all attempts */
	json_t *last;	   /* the last report */
	const char *error; /* why a step without `images` failed as a whole */
};

/* Runs a step, and repeats it for whatever failed temporarily. `images` may be NULL. */
struct step_result run_step(enum step_kind kind, const json_t *owner, json_t *fields,
			    json_t *images);
/* Decides whether the next steps send the source's login. */
void use_login(bool on);
void delete_rule(void);
void delete_abandoned_rules(void);

/* fetch.c */

bool source_is_harbor(void);
/* The file of CURL_CA_BUNDLE or SSL_CERT_FILE, or NULL. */
const char *source_ca_file(void);
void log_in_to_source(void);
/* GETs a path of the source's API. */
struct reply fetch_object(const char *path);
/* The body has the elements of all pages that were read, reduced to the words in `fields`
 * unless that is NULL. */
struct reply fetch_list(const char *path, const char *fields);

/* sources.c */

/* Checks the arguments, and sets `source`. */
void select_source(void);
/* Returns [{name, package, visibility, readme, repository, api_path, version_count}] for all
 * operands. */
json_t *list_sources(void);
/* Whether an operand includes the repository with this name. */
bool is_selected(const char *name);
/* Fills r->push_times, r->sizes and r->untagged. Returns an error message, or NULL. */
const char *list_versions(struct repository *r);

/* compare.c */

/* Fills r->wanted, r->unordered and the counters. Returns an error message, or NULL. */
const char *compare_repository(struct repository *r);
/* The same for the referrers of r->subjects. */
const char *search_signatures(struct repository *r);
void record_tag(const struct repository *r, const json_t *image);
void count_skipped_untagged(const struct repository *r);

/* inventory.c */

/* Returns an array to which account_for_repository() adds each repository that may hold
 * signatures of the others' images: {listed, some_tag, …}. The searches follow all
 * repositories. */
json_t *begin_inventory(const json_t *repositories);
/* The value for r->subjects. */
json_t *signature_subjects(const json_t *search);
/* These follow a successful comparison or search. */
void account_for_repository(const struct repository *r);
void account_for_search(const struct repository *r, const json_t *search);
/* Reports an image whose comparison or copy has failed. */
void account_for_failure(const struct repository *r, const json_t *image);
/* Records whether the source has served the image, for later verifications. */
void record_damage(const struct repository *r, const json_t *image);
/* Reports the wanted images of a verification. */
void account_for_missing(const struct repository *r);
/* Follows the last repository. `targets` has the names of their packages as keys. */
void finish_inventory(const json_t *repositories, json_t *targets);

/* copy.c */

void copy_repository(struct repository *r);

/* settings.c */

/* A request below the package's path, as its publisher. */
struct reply call_package(const struct repository *r, const char *method, const char *suffix,
			  const json_t *body);
void apply_package_settings(const struct repository *r);

/* visibility.c */

/* Sets r->is_new. Returns an error message if the package must not get the wanted images. */
const char *check_visibility(struct repository *r);
/* Call this when a new package has its settings. */
void record_visibility(const struct repository *r);

/* report.c */

enum result { RESULT_COPIED, RESULT_SAME, RESULT_FAILED, RESULT_SKIPPED };

extern struct totals {
	json_int_t untagged, untagged_skipped, untagged_compared;
	json_int_t present;	       /* projects, repositories, manifests and their blobs */
	bool has_unlisted;	       /* a list of versions could not be read */
	size_t repositories, finished; /* for the progress bar */
} totals;

void begin_report(void);
/* PACKAGE:TAG or PACKAGE@DIGEST */
const char *image_name(const struct repository *r, const json_t *image);
void report_unlisted(const struct repository *r, size_t images);
void report_result(enum result result, const char *subject, const char *reason);
void report_skipped(const char *subject, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The same, but a verification fails unless the administrator accepts the item. An acceptance
 * ends when the text or `state` changes, which may be NULL. */
void report_unchecked(const char *subject, const json_t *state, const char *fmt, ...)
	PRINTF_LIKE(3, 4);
/* Something that the source refers to, but does not have either. */
void report_absent(const char *subject, const char *what);
/* A tag or an untagged image that the source no longer lists. */
void report_deleted(const char *image, const char *reason);
/* A grant that the source has revoked, but that this registry still had. */
void report_revoked(const char *subject, const char *grantee, const char *grant,
		    bool is_removed);
/* Makes a verification name a login of the source that will not work here. The first reason
 * counts. */
void report_login(const char *name, const char *reason);
/* Reports a failed request as skipped. */
bool check_reply(const char *subject, struct reply reply);
void report_batch(struct repository *r, const json_t *report);
/* The source has no push time for an image that was copied. */
void report_dated_by_build(const struct repository *r);
void report_plan(const struct repository *r);
/* `fraction` is the finished part of the current repository. */
void report_progress(double fraction);
/* Returns false if anything failed. */
bool print_report(void);
