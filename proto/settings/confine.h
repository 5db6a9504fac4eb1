/* Confines a server, as far as the kernel and the setting `confinement` allow. */
#pragma once

/* Where a server may write, besides the directory of its log. Paths may be NULL or empty. */
struct confinement {
	const char *directory; /* it must exist already; with the targets of its links */
	const char *files[3];  /* their directories, because the server replaces these files */
};

/* Turns off core dumps, which would contain tokens and keys. */
void confine_core_dumps(void);
/*
 * Also restricts writes. Call it before any thread starts. Child processes inherit the rules,
 * and another call can only narrow them. A failure is logged, and the process continues.
 * It exits if the rules deny it `directory`.
 */
void confine_process(const struct confinement *c);
/* Tests whether writes are restricted, as they remain after execve(), and updates the state. */
bool confine_is_enforced(void);
/* "full", "partial", "unavailable" or "off"; see the OpenAPI schema RegistryProcess. */
const char *confine_state(void);
