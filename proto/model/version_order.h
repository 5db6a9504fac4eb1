/*
 * Version ordering: 1.10 sorts after 1.9, 2.0-rc1 before 2.0, and non-version names such as
 * "latest" before all versions. Pure; any thread.
 */
#pragma once

#include <stddef.h>

/* For image tags, where 2.0-1 is a rebuild of 2.0. As strcmp(); 0 only for equal texts. */
int version_order(const char *a, const char *b);

/*
 * SemVer 2.0 precedence, for Helm charts: 2.0.0-1 is a pre-release of 2.0.0. Helm writes the +
 * of build metadata as _. Returns 0 if only that differs, or if neither text is a version.
 */
int semver_order(const char *a, const char *b);

/* The length of a leading pre-release label, such as "rc1" of "rc1-alpine"; 0 if none. */
size_t version_prerelease_length(const char *text);
