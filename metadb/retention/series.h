/*
 * Which tags are counted together when a rule keeps the newest ones. Pure; any thread.
 */
#pragma once

#include "metadb/retention/rules.h"

/* A number in a tag's suffix that counts builds. Each form is a series of its own. */
enum retention_counter {
	COUNTER_NONE,
	COUNTER_NUMBER, /* 2.0.0-1: a pre-release or a rebuild, so it must not displace 2.0.0 */
	COUNTER_UPDATE, /* 1.8.0_392, except of a chart */
	/* Only with group_suffixes: */
	COUNTER_DOTTED,	  /* 2.0.0-main.7 */
	COUNTER_REVISION, /* 2.0.0-debian-12-r4 */
	COUNTER_COMMITS,  /* 2.0.0-3-gcde3456, from git describe */
};

struct retention_series {
	struct slice name;    /* "1.4" of 1.4.2 by minor version; "pr" of pr-7 by prefix */
	struct slice variant; /* "alpine" of 1.4.2-alpine: counted apart */
	enum retention_counter counter;
	struct slice tail; /* the rest of the variant, after the counter */
	bool early;	   /* 2.0-rc1: counted separately, so it displaces no release */
	bool nightly;	   /* 2.0-nightly.7: separately again, so it displaces no candidate */
	bool chart;
};

/*
 * Finds the series of a tag, or of an untagged image if `tag` is NULL. `kinds` are those of the
 * image. Returns false if the rule orders by version and the tag is not a version.
 */
bool retention_series(const struct retention_rule *rule, unsigned kinds, const char *tag,
		      struct retention_series *out);
/* Does each of these space-separated tags name an architecture, as 1.4-arm64 and amd64-latest
 * do? false for "". */
bool retention_platform_tags(const char *tags);
/* Any total order; 0: the same series. */
int retention_series_compare(const struct retention_series *a,
			     const struct retention_series *b);
/* Compares two tags of this series by version, as strcmp(). */
int retention_series_order(const struct retention_series *series, const char *a, const char *b);
