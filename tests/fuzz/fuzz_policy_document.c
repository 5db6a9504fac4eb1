/* Pull policies. A rejected one names its fault, and a stored one can be submitted again. */
#include <assert.h>
#include <stdint.h>

#include "gateway/api/trust/policy_document.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_policy(struct arena *a, const json_t *body, bool of_package)
{
	struct policy_fault fault;
	const char *text;
	json_t *stored, *again;

	if (policy_document_read(a, body, of_package, &text, &fault) < 0) {
		assert(fault.field != NULL && fault.message != NULL);
		return;
	}
	if (text == NULL)
		return;
	stored = json_loads(text, 0, NULL);
	json_object_del(json_object_get(stored, "vulnerabilities"), "grace_seconds");
	json_object_del(json_object_get(stored, "vulnerabilities"), "max_database_age_seconds");
	assert(policy_document_read(a, stored, of_package, &text, &fault) == 0);
	again = json_loads(text, 0, NULL);
	json_object_del(json_object_get(again, "vulnerabilities"), "grace_seconds");
	json_object_del(json_object_get(again, "vulnerabilities"), "max_database_age_seconds");
	assert(json_equal(stored, again));
	json_decref(stored);
	json_decref(again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *body = json_loadb((const char *)data, size, 0, NULL);
	struct arena *a = arena_new();

	if (json_is_object(body)) {
		check_policy(a, body, false);
		check_policy(a, body, true);
	}
	arena_free(a);
	json_decref(body);
	return 0;
}
