/* Chooses the next storage pod to replace after a StatefulSet's template has changed. Pure. */
#pragma once

#include <jansson.h>

/* The keeper's view of a storage daemon. Its name is also the name of its pod. */
struct rollout_daemon {
	const char *name;
	bool mapped;  /* the cluster map assigns partitions to it */
	bool up;      /* it responds to the keeper */
	bool in_sync; /* it is known to lack no replica */
};

/* The strings point into the arguments of rollout_next(). */
struct rollout_step {
	const char *pod, *uid; /* an outdated pod; NULL if there is none */
	const char *blocker;   /* the daemon that must recover first; NULL: delete the pod */
};

/* True if one of these StatefulSets has the OnDelete strategy and may have an outdated pod. */
bool rollout_pending(const json_t *sets);

/*
 * `sets` and `pods` are arrays of Kubernetes objects. A daemon that serves requests is replaced
 * only while every other daemon in the map is up, in sync and ready. One that does not serve is
 * replaced first and unconditionally, so that a rollback repairs a failed update.
 */
struct rollout_step rollout_next(const json_t *sets, const json_t *pods,
				 const struct rollout_daemon *daemon, size_t daemons);
