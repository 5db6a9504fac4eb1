/* Retention documents. A rejected one names its fault. An accepted one is readable once stored,
 * and has only valid tag patterns once it is narrowed to a package. */
#include <assert.h>

#include "metadb/retention/rules.h"
#include "proto/model/tag_glob.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_tag_patterns(struct arena *a, const struct retention_globs *globs)
{
	for (size_t i = 0; i < globs->count; i++)
		assert(tag_glob_like(a, globs->glob[i] + (*globs->glob[i] == '!')) != NULL);
}

static void check_document(struct arena *a, const json_t *document)
{
	struct retention_rules rules;
	const char *field, *message;
	json_t *stored;

	if (retention_rules_read(a, document, &rules, &field, &message) < 0) {
		assert(field != NULL && message != NULL);
		return;
	}
	retention_rules_narrow(a, &rules, "ci/web");
	check_tag_patterns(a, &rules.fixed);
	check_tag_patterns(a, &rules.protect);
	for (size_t i = 0; i < rules.count; i++)
		check_tag_patterns(a, &rules.rule[i].tags);
	stored = retention_rules_to_store(document);
	assert(retention_rules_read(a, stored, &rules, &field, &message) == 0);
	json_decref(stored);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *document = json_loadb((const char *)data, size, 0, NULL);
	struct arena *a = arena_new();

	if (json_is_object(document))
		check_document(a, document);
	arena_free(a);
	json_decref(document);
	return 0;
}
