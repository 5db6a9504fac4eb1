/* The order in which outdated storage pods are replaced: two zones with two pods each. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/keeper/kubernetes/rollout.h"

#define PODS 4

static const char *const names[PODS] = {"a-0", "a-1", "b-0", "b-1"};

static json_t *stateful_sets(const char *strategy, int observed, int updated)
{
	json_t *sets = json_array();

	for (int i = 0; i < 2; i++)
		json_array_append_new(
			sets, json_pack("{s:{s:s,s:i},s:{s:{s:s}},s:{s:i,s:s,s:i,s:i}}",
					"metadata", "uid", i == 0 ? "a" : "b", "generation", 2,
					"spec", "updateStrategy", "type", strategy, "status",
					"observedGeneration", observed, "updateRevision", "new",
					"replicas", 2, "updatedReplicas", updated));
	return sets;
}

/*
 * Each state consists of letters: "n" the pod has the new revision, "r" it is ready, "t" it is
 * terminating; "m" the daemon is in the map, "u" it is up, "s" it is in sync.
 */
static void expect_with(json_t *sets, const char *const state[PODS], const char *pod,
			const char *blocker)
{
	struct rollout_daemon daemon[PODS];
	json_t *pods = json_array();
	struct rollout_step step;

	for (int i = 0; i < PODS; i++) {
		const char *s = state[i];

		daemon[i] =
			(struct rollout_daemon){names[i], strchr(s, 'm') != NULL,
						strchr(s, 'u') != NULL, strchr(s, 's') != NULL};
		json_array_append_new(
			pods,
			json_pack("{s:{s:s,s:s,s:s*,s:[{s:s#}],s:{s:s}},s:{s:[{s:s,s:s}]}}",
				  "metadata", "name", names[i], "uid", names[i],
				  "deletionTimestamp", strchr(s, 't'), "ownerReferences", "uid",
				  names[i], 1, "labels", "controller-revision-hash",
				  strchr(s, 'n') ? "new" : "old", "status", "conditions",
				  "type", "Ready", "status",
				  strchr(s, 'r') ? "True" : "False"));
	}
	step = rollout_next(sets, pods, daemon, PODS);
	assert_string_equal(step.pod != NULL ? step.pod : "", pod);
	assert_string_equal(step.uid != NULL ? step.uid : "", pod);
	assert_string_equal(step.blocker != NULL ? step.blocker : "", blocker);
	json_decref(pods);
	json_decref(sets);
}

#define EXPECT(pod, blocker, ...)                                                        \
	expect_with(stateful_sets("OnDelete", 2, 0), (const char *[]){__VA_ARGS__}, pod, \
		    blocker)

static void pods_are_replaced_in_order_across_zones(void **)
{
	EXPECT("a-0", "", "rmus", "rmus", "rmus", "rmus");
	EXPECT("b-0", "", "nrmus", "nrmus", "rmus", "rmus");
	EXPECT("", "", "nrmus", "nrmus", "nrmus", "nrmus");
}

static void an_unhealthy_daemon_blocks_every_zone(void **)
{
	EXPECT("a-1", "a-0", "trmus", "rmus", "rmus", "rmus");
	EXPECT("a-0", "b-1", "rmus", "rmus", "rmus", "nm");
	EXPECT("a-0", "b-1", "rmus", "rmus", "rmus", "nmus");
	/* Kubernetes notices a failure later than the keeper. */
	EXPECT("a-0", "b-1", "rmus", "rmus", "rmus", "nrms");
	EXPECT("a-0", "b-1", "rmus", "rmus", "rmus", "nrmu");
}

static void a_daemon_does_not_block_itself(void **)
{
	EXPECT("b-0", "", "rmus", "rmus", "mu", "rmus");
	EXPECT("a-0", "b-0", "mu", "rmus", "mu", "rmus");
}

static void a_failed_pod_is_replaced_first(void **)
{
	EXPECT("b-1", "", "rmus", "rmus", "nm", "m");
	EXPECT("a-0", "", "", "", "", ""); /* an installation that never started */
	/* A keeper that has lost its connections must not conclude that all pods failed. */
	EXPECT("a-0", "a-1", "rms", "rms", "rms", "rms");
}

static void a_daemon_outside_the_map_blocks_nothing(void **)
{
	EXPECT("a-1", "", "t", "rmus", "rmus", "rmus");
}

static void other_strategies_and_stale_statuses_are_ignored(void **)
{
	const char *const healthy[] = {"rmus", "rmus", "rmus", "rmus"};
	json_t *sets[] = {stateful_sets("RollingUpdate", 2, 0), stateful_sets("OnDelete", 1, 0),
			  stateful_sets("OnDelete", 2, 2), stateful_sets("OnDelete", 2, 1)};

	for (int i = 0; i < 4; i++) {
		assert_int_equal(rollout_pending(sets[i]), i == 3);
		expect_with(sets[i], healthy, i < 2 ? "" : "a-0", "");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pods_are_replaced_in_order_across_zones),
		cmocka_unit_test(an_unhealthy_daemon_blocks_every_zone),
		cmocka_unit_test(a_daemon_does_not_block_itself),
		cmocka_unit_test(a_failed_pod_is_replaced_first),
		cmocka_unit_test(a_daemon_outside_the_map_blocks_nothing),
		cmocka_unit_test(other_strategies_and_stale_statuses_are_ignored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
