/*
 * The security overview of many packages (trust/security.sql). The results are JSON
 * texts in the arena. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/packages/package_list.h"

struct security_scope {
	struct package_reader reader;
	int64_t namespace_id; /* 0: all */
	bool public_reports;
	int64_t stale_ms;
};

struct security_filter {
	int32_t severities; /* 1 << severity for each; 0: all */
	int32_t states;	    /* p_states of security_images() */
	bool in_use;
	struct list_part part;
};

int await_security_overview(struct metadb *db, struct arena *a, const struct security_scope *s,
			    const char **out) MUST_CHECK;
int await_security_vulnerabilities(struct metadb *db, struct arena *a,
				   const struct security_scope *s,
				   const struct security_filter *f,
				   const char **out) MUST_CHECK;
int await_security_images(struct metadb *db, struct arena *a, const struct security_scope *s,
			  const struct security_filter *f, const char **out) MUST_CHECK;
/* The names of components that contain `part`. */
int await_security_components(struct metadb *db, struct arena *a,
			      const struct security_scope *s, const char *part,
			      const char **out) MUST_CHECK;
