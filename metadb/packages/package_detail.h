/* A published package with everything that the REST API and the package's page show. Lists of
 * packages: metadb/packages/package_list.h. */
#pragma once

#include "metadb/accounts/repositories.h"
#include "metadb/packages/downloads.h"
#include "metadb/packages/package_access.h"
#include "metadb/registry/packages.h"

enum package_linked_by { LINKED_BY_LABEL = 1, LINKED_BY_WORKFLOW, LINKED_BY_WORD };

/* Whoever did something; id 0: nobody, or the account was deleted since. */
struct person_brief {
	int64_t id;
	const char *login;
};

struct package_detail {
	struct package package;
	struct account owner;  /* of the namespace */
	int64_t version_count; /* manifests */
	struct downloads downloads;
	int64_t updated_at;
	const char *description; /* from the labels of the default tag; "" */
	const char *licenses;
	const char *newest_tag; /* "" */
	const char *kind;	/* package_kind(); "" without a tag */
	bool inherits;
	bool linked; /* to a repository that the viewer may see; then: */
	enum package_linked_by linked_by;
	int64_t linked_at;
	int64_t deleted_at; /* 0: it is there */
	struct person_brief deleted_by;
	struct repository_brief repository;
};

/* ERR_NOT_FOUND. Texts live in the arena. */
int await_package_detail(struct metadb *db, struct arena *a, int64_t package_id,
			 struct package_viewer viewer, struct package_detail *out) MUST_CHECK;
/* How many tags a package has, and deleted versions that can be restored; each counted up to
 * `most`. */
struct package_counts {
	int64_t tags;
	int64_t deleted;
};
int await_package_counts(struct metadb *db, int64_t package_id, int64_t most,
			 struct package_counts *out) MUST_CHECK;
/* Counts at most `most` tags, other than signature tags, and the versions that have them. */
int await_package_tagged_counts(struct metadb *db, struct arena *a, int64_t package_id,
				int64_t most, json_t **out) MUST_CHECK;
/* The name of the default tag, and the source label of its version; "" if there is none. */
int await_package_default_tag(struct metadb *db, struct arena *a, int64_t package_id,
			      const char **out) MUST_CHECK;
int await_package_source(struct metadb *db, struct arena *a, int64_t package_id,
			 const char **out) MUST_CHECK;
/* The package's own readme; "" if it has none. */
int await_package_readme(struct metadb *db, struct arena *a, int64_t package_id,
			 const char **out) MUST_CHECK;
