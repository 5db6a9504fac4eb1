/*
 * Lookups: asking upstream for a manifest or a list, once for all clients.
 *
 * A lookup runs in a task of the worker, so it outlives the request that started it. Requests
 * of the same worker wait for that task. Among workers, the task that claims the row of
 * remote_ref contacts upstream, and the others poll the row.
 */
#pragma once

#include "gateway/remote/cache/cache.h"
#include "metadb/registry/packages.h"
#include "metadb/remotes/cache_refs.h"

#define LOOKUP_STALE_WAIT_MS 3000

struct lookup;

struct lookup_query {
	const char *reference; /* as in struct cache_key */
	const char *stored;    /* the digest that the tag points to here, or NULL */
	int64_t version_id;    /* of `stored`, if await_fetch needs it */
	int64_t package_id;    /* likewise */
	bool unrecorded;       /* it has no row in remote_ref, so each worker runs its own */
	/*
	 * Contacts upstream and sets lookup->result. Returns 0, ERR_NOT_FOUND or ERR_UPSTREAM
	 * with the reason in lookup->source.response, or another error code.
	 */
	int (*await_fetch)(struct lookup *lookup);
	/* Whether the request can do without the running lookup although `stored` is NULL. */
	bool (*await_has_fallback)(struct request *rq, const struct lookup *lookup);
	int64_t deadline_ms; /* replaces the usual waits of await_lookup(), unless it is 0 */
};

struct lookup_result {
	struct cache_ref ref;
	int error;     /* with CACHE_FAILED: a failure here rather than upstream, or 0 */
	bool excluded; /* the cache's settings or an immutable tag rule out a check upstream */
	bool reused;   /* an earlier result was still valid */
	int64_t valid_ms; /* how long an excluded or reused result remains valid */
	bool anonymous;	  /* the remote has a login that the lookup was not allowed to use */
	bool unmoved;	  /* before the lookup, the tag was known to have no previous image */
	int64_t package_id;
	struct manifest_body manifest; /* with CACHE_UNSTORED, unless the lookup is a probe */
	bool has_policy;	       /* with CACHE_UNSTORED: as in struct remote */
	/* With CACHE_UNSTORED: why the manifest was not fetched, or NULL. `manifest` then has
	 * only the media type and size that upstream has announced, if any. */
	const char *block;
	struct name_list tags; /* one page of a list */
};

struct lookup {
	struct lookup_query query;
	bool open;	 /* for a public or internal package */
	bool probe;	 /* for rq->cache.hidden: only find out whether the content exists */
	bool read_only;	 /* nothing may be stored */
	bool responsive; /* upstream is sending a list, or is known to be slow with it */
	struct remote remote;
	struct manifest_source source;
	struct lookup_result result;
};

/*
 * Runs the lookup for the request's package, or joins it. If upstream hides the content from
 * anonymous clients and the caller may create a private package, repeats it with the login.
 * Waits until 3 seconds after the lookup began if there is a fallback, and otherwise for 20
 * seconds; the outcome is then CACHE_FAILED. *out lives as long as the request's arena. Returns
 * 0, or -ECANCELED.
 */
int await_lookup(struct request *rq, const struct lookup_query *query,
		 struct lookup_result *out) MUST_CHECK;

/* Runs a lookup in the task of a background job. *out lives in the job's arena. */
void await_lookup_for_job(struct job_run *run, const struct lookup_query *query, bool open,
			  struct lookup_result *out);

/* Downloads m->digest, or reads it from the package, which saves a counted request upstream. */
int await_lookup_manifest(struct lookup *l, struct manifest_body *m) MUST_CHECK;
/* await_manifest_cache(), or ERR_FULL if the worker is storing too many large manifests. */
int await_lookup_store(struct lookup *l, const struct manifest_body *m,
		       const char *tag) MUST_CHECK;

/* The response if a lookup has found nothing and there is no stored copy. */
int lookup_refuse(struct request *rq, const struct lookup_result *result,
		  enum error_code absent);
/* For a stored copy that upstream has not confirmed: `stale` with a warning, or `hit`. */
void lookup_report_stale(struct request *rq, const struct lookup_result *result);

/*
 * Calls await_attempt() in the request's own task, without the login and then with it as
 * await_lookup() does. It returns like await_fetch. *remote receives the cache's configuration.
 * The outcome is CACHE_FETCHED on success.
 */
void await_lookup_direct(struct request *rq, struct remote *remote,
			 int (*await_attempt)(struct manifest_source *source, void *arg),
			 void *arg, struct lookup_result *out);
