/*
 * Chooses the next storage pod to replace. A pod is outdated if its revision label differs from
 * the updateRevision of its StatefulSet.
 */
#include "metadb/keeper/kubernetes/rollout.h"

#include <string.h>

static const json_t *field(const json_t *object, const char *section, const char *name)
{
	return json_object_get(json_object_get(object, section), name);
}

static const char *text(const json_t *value)
{
	return json_is_string(value) ? json_string_value(value) : "";
}

static const char *name_of(const json_t *object)
{
	return text(field(object, "metadata", "name"));
}

/* False also while the controller has not yet processed the set's current template. */
static bool is_managed(const json_t *set)
{
	const json_t *strategy = json_object_get(field(set, "spec", "updateStrategy"), "type");

	return strcmp(text(strategy), "OnDelete") == 0 &&
	       json_equal(field(set, "metadata", "generation"),
			  field(set, "status", "observedGeneration"));
}

bool rollout_pending(const json_t *sets)
{
	for (size_t i = 0; i < json_array_size(sets); i++) {
		const json_t *set = json_array_get(sets, i);

		if (is_managed(set) &&
		    json_integer_value(field(set, "status", "updatedReplicas")) <
			    json_integer_value(field(set, "status", "replicas")))
			return true;
	}
	return false;
}

static bool is_outdated(const json_t *pod, const json_t *sets)
{
	const json_t *owner = json_array_get(field(pod, "metadata", "ownerReferences"), 0);
	const json_t *revision =
		json_object_get(field(pod, "metadata", "labels"), "controller-revision-hash");

	for (size_t i = 0; i < json_array_size(sets); i++) {
		const json_t *set = json_array_get(sets, i);

		if (json_equal(json_object_get(owner, "uid"), field(set, "metadata", "uid")))
			return is_managed(set) &&
			       !json_equal(revision, field(set, "status", "updateRevision"));
	}
	return false;
}

static bool is_terminating(const json_t *pod)
{
	return json_is_string(field(pod, "metadata", "deletionTimestamp"));
}

static bool is_ready(const json_t *pod)
{
	const json_t *conditions = field(pod, "status", "conditions");

	for (size_t i = 0; i < json_array_size(conditions); i++) {
		const json_t *condition = json_array_get(conditions, i);

		if (strcmp(text(json_object_get(condition, "type")), "Ready") == 0)
			return strcmp(text(json_object_get(condition, "status")), "True") ==
				       0 &&
			       !is_terminating(pod);
	}
	return false;
}

static bool is_serving(const json_t *pod, const struct rollout_daemon *daemon, size_t daemons)
{
	for (size_t i = 0; i < daemons; i++)
		if (daemon[i].up && strcmp(daemon[i].name, name_of(pod)) == 0)
			return true;
	return is_ready(pod);
}

static bool is_healthy(const struct rollout_daemon *daemon, const json_t *pods)
{
	for (size_t i = 0; i < json_array_size(pods); i++) {
		const json_t *pod = json_array_get(pods, i);

		if (strcmp(name_of(pod), daemon->name) == 0 && !is_ready(pod))
			return false;
	}
	return daemon->up && daemon->in_sync;
}

struct rollout_step rollout_next(const json_t *sets, const json_t *pods,
				 const struct rollout_daemon *daemon, size_t daemons)
{
	struct rollout_step next = {};
	const char *unhealthy[2] = {};

	for (size_t i = 0, found = 0; i < daemons && found < 2; i++)
		if (daemon[i].mapped && !is_healthy(&daemon[i], pods))
			unhealthy[found++] = daemon[i].name;
	for (size_t i = 0; i < json_array_size(pods); i++) {
		const json_t *pod = json_array_get(pods, i);
		struct rollout_step step = {name_of(pod), text(field(pod, "metadata", "uid")),
					    unhealthy[0]};

		if (is_terminating(pod) || !is_outdated(pod, sets))
			continue;
		if (!is_serving(pod, daemon, daemons))
			return (struct rollout_step){step.pod, step.uid, NULL};
		if (step.blocker != NULL && strcmp(step.blocker, step.pod) == 0)
			step.blocker = unhealthy[1];
		if (next.pod == NULL || (next.blocker != NULL && step.blocker == NULL))
			next = step;
	}
	return next;
}
