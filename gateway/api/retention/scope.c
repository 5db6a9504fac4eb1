/* Decides which changes to retention settings require the scope delete:packages. */
#include "gateway/api/retention/scope.h"

#include <string.h>

#include "gateway/api/retention/document.h"
#include "gateway/auth/auth.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

/* Does `set` have all exclusions of `subset`, or else all its other patterns? */
static bool contains_all(const struct retention_globs *set,
			 const struct retention_globs *subset, bool exclusions)
{
	for (size_t i = 0; i < subset->count; i++) {
		size_t k = 0;

		while (k < set->count && strcmp(set->glob[k], subset->glob[i]) != 0)
			k++;
		if (k == set->count && (*subset->glob[i] == '!') == exclusions)
			return false;
	}
	return true;
}

static bool matches_less(const struct retention_globs *wanted,
			 const struct retention_globs *stored)
{
	return stored->count > 0 &&
	       (!contains_all(wanted, stored, false) || !contains_all(stored, wanted, true));
}

/*
 * Does `wanted`, which has no rules, protect less than the stored document? A package's rules
 * take precedence over its owner's, so removing them counts too.
 */
static bool protects_less(struct request *rq, const struct retention_rules *wanted,
			  const json_t *document)
{
	struct retention_rules stored;
	const char *field, *words;

	return retention_rules_read(rq->arena, document, &stored, &field, &words) < 0 ||
	       (rq->package_id != 0 && stored.count > 0) ||
	       wanted->minimum_age < stored.minimum_age ||
	       matches_less(&wanted->protect, &stored.protect) ||
	       matches_less(&wanted->fixed, &stored.fixed);
}

int await_api_retention_may_set(struct request *rq, const struct retention_owner *of,
				const struct retention_rules *wanted)
{
	int deletes = wanted->count > 0, status = 0;

	if (auth_has_scopes(rq, SCOPE_DELETE_PACKAGES) || auth_site_admin(rq))
		return 0;
	if (!deletes) {
		json_t *stored = json_object();

		status = await_api_retention_fill_omitted(rq, of, stored);
		if (status == 0 && protects_less(rq, wanted, stored))
			deletes = await_retention_other_rules(rq->worker->metadb, of);
		json_decref(stored);
	}
	if (deletes < 0)
		return reply_failure(rq, deletes, "looking up retention rules");
	if (deletes)
		return reply_api_error(
			rq, 403,
			"This change lets retention rules delete images: your token "
			"needs the scope delete:packages as well.");
	return status;
}
