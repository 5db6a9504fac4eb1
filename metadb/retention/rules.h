/*
 * Parses retention rules, which users write in JSON:
 *
 *   {"protect": ["latest"], "fixed_tags": ["*.*.*"], "minimum_age": "24h", "rules": [
 *     {"name": "commits", "tags": ["sha-*"], "keep": {"newest": 20, "pulled_within": "30d"}},
 *     {"name": "releases", "tags": ["*.*.*"],
 *      "keep": {"newest": 3, "order": "version", "per": "minor"}},
 *     {"name": "without a tag", "untagged": true, "keep": {"pushed_within": "7d"}}]}
 *
 * A rule matches images by their tags, or untagged images. It keeps those that meet any `keep`
 * condition and deletes the others. Images that match no rule are kept. Pure; any thread.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "proto/base/arena.h"

#define RETENTION_RULES_MAX   20
#define RETENTION_GLOBS_MAX   20
#define RETENTION_DEFAULT_AGE (24 * 3600) /* the minimum age, in seconds */

enum retention_kinds {
	RETENTION_IMAGE = 1,
	RETENTION_INDEX = 2,
	RETENTION_ATTESTATION = 8,
	RETENTION_SIGNATURE = 16,
	RETENTION_ARTIFACT = 32,
	RETENTION_CACHE = 64,  /* of BuildKit; it is an artifact, too */
	RETENTION_CHART = 128, /* of Helm; an artifact with SemVer tags */
};

/* How tags are grouped for `newest`. */
enum retention_per {
	PER_RULE,
	PER_MAJOR,  /* 1.4.2 and 1.5.0 together */
	PER_MINOR,  /* 1.4.1 and 1.4.2 together */
	PER_PREFIX, /* of the tag, before its last hyphen */
};

/*
 * A list matches what one of its patterns matches, except what an exclusion (!PATTERN) in the
 * same list matches. In an owner's `fixed` and `protect`, a pattern can be PACKAGE:TAG.
 */
struct retention_globs {
	const char *const *glob;
	const char *const *pattern; /* their tag patterns, for LIKE of SQL */
	size_t count;
};

struct retention_rule {
	const char *name;
	struct retention_globs tags;
	struct retention_globs packages; /* none: all */
	bool untagged;
	unsigned kinds;	 /* 0: any */
	int64_t newest;	 /* the number to keep; 0: no such condition */
	bool by_version; /* rank by version number instead of time */
	enum retention_per per;
	bool group_suffixes;   /* 1.0.0-main.1 and 1.0.0-main.2 are counted together */
	int64_t pushed_within; /* seconds; 0: no such condition */
	int64_t pulled_within;
	/* "pulled_within": "0s". Otherwise a pull within the minimum age keeps an image. */
	bool ignore_pulls;
};

struct retention_rules {
	struct retention_globs fixed;	/* immutable tags */
	struct retention_globs protect; /* rules never delete images with these tags */
	int64_t minimum_age;		/* seconds; rules never delete younger images */
	struct retention_rule *rule;
	size_t count;
	const char *owner_field; /* a field whose value only an owner's document may have, or
				    NULL */
};

/* Texts are borrowed from the document, or in the arena. ERR_SYNTAX: *field is the path of the
 * invalid field, such as rules[2].keep.newest, and *words the reason: "must be …". */
int retention_rules_read(struct arena *a, const json_t *document, struct retention_rules *out,
			 const char **field, const char **words) MUST_CHECK;

/*
 * Leaves the rules and patterns that apply to the package with this name, without their package
 * patterns, as the evaluator requires. It replaces the arrays instead of modifying them.
 */
void retention_rules_narrow(struct arena *a, struct retention_rules *rules,
			    const char *package);

/* Parses the member `tags` of an object like that of a rule. Returns the reason if it is
 * invalid. */
const char *retention_tags_read(struct arena *a, const json_t *object,
				struct retention_globs *out);

/* The stored form of a valid document, without fixed_tags, as a new reference. */
json_t *retention_rules_to_store(const json_t *document);
