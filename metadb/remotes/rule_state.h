/*
 * What a running rule reads and records about its packages and tags
 * (remotes/remote_jobs.sql). Result codes: metadb/core/metadb.h. A change by a run
 * that has lost its lease has no effect.
 */
#pragma once

#include "metadb/remotes/jobs.h"

/* A row of rule_tag. Digests are texts, and NULL if there is none. */
struct rule_tag {
	const char *reference; /* a tag, or the digest of a referrer */
	const char *digest;    /* on which both registries last agreed */
	const char *attempted; /* the rule may have set the tag to it without recording that */
	bool owned;	       /* the rule has set the tag to `digest` */
	bool conflict;
	bool unlisted; /* the last complete list of the source did not have it */
	int64_t stamp;
	bool selected; /* the rule's patterns still match it */
	bool verify;   /* check every manifest and blob at the target, and restore them */
};

/* The ID of the job's package, or 0 if it does not exist. ERR_DENIED: the rule's creator has no
 * role on it.
 */
int await_rule_package(struct metadb *db, const struct remote_job *job, int64_t *id) MUST_CHECK;

/* Returns 1 if the manifest or one of its descendants uses a lost blob, otherwise 0. */
int await_manifest_has_lost_blob(struct metadb *db, int64_t package_id,
				 const struct digest *d) MUST_CHECK;
/* What the manifest names. Each row has digest, is_manifest, is_here and is_foreign. */
int await_manifest_descriptors(struct metadb *db, struct arena *a, int64_t package_id,
			       const struct digest *d, json_t **rows) MUST_CHECK;
/* Lists the foreign layers of the manifest and its descendants that the package lacks. Returns
 * the count. */
int await_missing_foreign_layers(struct metadb *db, struct arena *a, int64_t package_id,
				 const struct digest *d, struct digest **out) MUST_CHECK;
/* Sets the job's warning, which its next comparison clears. */
int await_rule_warn(struct metadb *db, const struct remote_job *job,
		    const char *warning) MUST_CHECK;
/* Returns an enum visibility. */
int await_rule_package_visibility(struct metadb *db, int64_t package_id) MUST_CHECK;

/* Creates jobs for the names that match the rule. ERR_LIMIT: a pull rule has too many. */
int await_rule_add_packages(struct metadb *db, int64_t remote_id, const char *const *names,
			    size_t count) MUST_CHECK;
/* The same for all packages of the rule's account. */
int await_rule_add_local_packages(struct metadb *db, struct arena *a,
				  const struct remote_job *job) MUST_CHECK;

/* A comparison marks the tags that the source lists, and then sweeps the others. */
int await_rule_tags_mark(struct metadb *db, const struct remote_job *job,
			 const char *const *tags, size_t count) MUST_CHECK;
int await_rule_tags_sweep(struct metadb *db, struct arena *a,
			  const struct remote_job *job) MUST_CHECK;
/* Returns 1 if the rule has seen any tag of the package, otherwise 0. */
int await_rule_has_tags(struct metadb *db, const struct remote_job *job) MUST_CHECK;
/* Deletes the job of a package that the source does not have, if it has failed before, has
 * never succeeded and is not named in the rule's patterns. Returns 1 if it did, otherwise 0. */
int await_rule_drop_unknown(struct metadb *db, const struct remote_job *job) MUST_CHECK;
/* Those of the target's `tags` that may point to the image: all but signature tags and those on
 * which both registries agree with another digest. *rc receives their number, or an error. */
const char **await_rule_tags_maybe_on(struct metadb *db, struct arena *a,
				      const struct remote_job *job, const char *const *tags,
				      size_t count, const char *digest, int *rc);

/* A tag on which both registries agree with this digest, and that the source still lists.
 * ERR_NOT_FOUND: there is none. */
int await_rule_tag_on(struct metadb *db, struct arena *a, const struct remote_job *job,
		      const char *digest, const char **tag) MUST_CHECK;

/* The most urgent tag that is due. ERR_NOT_FOUND: there is none, or the lease is lost. */
int await_rule_tag_next(struct metadb *db, struct arena *a, const struct remote_job *job,
			struct rule_tag *out) MUST_CHECK;
/* Must precede a change of the tag at the target. -ECANCELED: the lease is lost. */
int await_rule_tag_attempt(struct metadb *db, const struct remote_job *job,
			   const struct rule_tag *tag, const char *digest) MUST_CHECK;
/* See rule_tag_record(). */
int await_rule_tag_record(struct metadb *db, const struct remote_job *job,
			  const struct rule_tag *tag, bool forget, const char *failure,
			  const char *const *copied, size_t count) MUST_CHECK;

/* A row of rule_referrer: a referrer that the rule has copied. */
struct rule_referrer {
	const char *digest, *subject;
	bool pending; /* if the target lacks it, that is not because a user deleted it */
};
/* ERR_NOT_FOUND: the rule has not copied it. */
int await_rule_referrer_find(struct metadb *db, struct arena *a, const struct remote_job *job,
			     const char *digest, struct rule_referrer *out) MUST_CHECK;
/* Up to 1,000 digests of the subject's. *rc receives their number, or an error. */
const char **await_rule_referrers(struct metadb *db, struct arena *a,
				  const struct remote_job *job, const char *subject, int *rc);
/* Must precede a change at the target, with `pending`. -ECANCELED: the lease is lost. */
int await_rule_referrer_record(struct metadb *db, const struct remote_job *job,
			       const struct rule_referrer *referrer) MUST_CHECK;
int await_rule_referrer_forget(struct metadb *db, const struct remote_job *job,
			       const char *digest) MUST_CHECK;
/* Makes all referrers of the subject pending. */
int await_rule_referrers_expect(struct metadb *db, const struct remote_job *job,
				const char *subject) MUST_CHECK;

/* What a push rule remembers about a blob. Both fields may be outdated, or NULL. */
struct rule_blob {
	const char *holder;	/* another package that has it at the target */
	const char *upload_url; /* of an unfinished upload to the job's package */
};
/* See rule_blob_claim(). `url` is the remote's. ERR_NOT_FOUND: another run has the blob. */
int await_rule_blob_claim(struct metadb *db, struct arena *a, const struct remote_job *job,
			  const char *url, const char *digest,
			  struct rule_blob *out) MUST_CHECK;
/* Records where a later run can resume the upload. */
int await_rule_blob_progress(struct metadb *db, const struct remote_job *job,
			     const char *digest, const char *upload_url) MUST_CHECK;
/* `stored`: the job's package now has the blob at the target. */
int await_rule_blob_release(struct metadb *db, const struct remote_job *job, const char *digest,
			    bool stored) MUST_CHECK;

/* A manifest that was downloaded but not stored. Only its account can find it again. */
struct kept_manifest {
	const char *media_type;
	struct slice bytes;
};
int await_rule_manifest_keep(struct metadb *db, int64_t account_id, const char *digest,
			     const struct kept_manifest *m) MUST_CHECK;
int await_rule_manifest_find(struct metadb *db, struct arena *a, int64_t account_id,
			     const char *digest, struct kept_manifest *out) MUST_CHECK;

/* A manifest from this host that cannot be parsed. ERR_NOT_FOUND: it is not known as such. */
int await_rule_unsupported_add(struct metadb *db, int64_t account_id, const char *host,
			       const char *digest, const char *message) MUST_CHECK;
int await_rule_unsupported_find(struct metadb *db, struct arena *a, int64_t account_id,
				const char *host, const char *digest,
				const char **message) MUST_CHECK;

/* Returns 1 if the version is a copy for which no rule has looked for a time yet, and 0
 * otherwise. */
int await_copy_unordered(struct metadb *db, int64_t package_id,
			 const struct digest *d) MUST_CHECK;
/* The same, but also 1 if a rule has found no time, or only that of the build. */
int await_copy_lacks_push_time(struct metadb *db, int64_t package_id,
			       const struct digest *d) MUST_CHECK;
/* Preserves the rank that a client's push gave a copy. Call it before storing the copy again.
 */
int await_copy_keep_rank(struct metadb *db, int64_t package_id,
			 const struct digest *d) MUST_CHECK;

/* The arguments of version_copy_order(). */
struct copy_times {
	int64_t pushed_us, updated_us, built_us; /* 0: unknown */
	bool new_tag;				 /* this run of a pull rule has found it */
};
int await_copy_times_record(struct metadb *db, const struct remote_job *job, int64_t package_id,
			    const struct digest *d, const struct copy_times *times) MUST_CHECK;
