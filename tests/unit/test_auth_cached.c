/*
 * The authorization cache as handlers use it: when it is consulted, when permissions are looked
 * up again, and that a write happens at most once. The lookup and the cache are mocks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gateway/auth/auth_cached.h"
#include "gateway/auth/auth_private.h"
#include "gateway/request/worker.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/registry/uploads.h"

static struct worker worker;
static struct route route;
static struct request rq;
static struct auth_snapshot snapshot;

/* The result of the next lookup, and the number of lookups. */
static int refusal;
static int lookups, kept, questions;
static int unchanged; /* their result */
static bool cached;

int await_request_authorize(struct request *r, const struct route_access *access)
{
	assert_ptr_equal(access, &route.access);
	assert_null(r->cached_auth);
	lookups++;
	if (refusal != 0)
		r->answer.status = refusal;
	return refusal;
}

int await_authorize(struct metadb *, const struct credential *, const char *, const char *,
		    const char *, struct authorization *out)
{
	memset(out, 0, sizeof(*out));
	lookups++;
	return 0;
}

int await_authorize_content(struct metadb *db, const struct credential *c,
			    const char *namespace, const char *name, const char *session,
			    struct content_lookup *, struct authorization *out)
{
	return await_authorize(db, c, namespace, name, session, out);
}

void auth_cache_put(const struct credential *, const char *, const char *,
		    const struct authorization *)
{
	kept++;
}

bool auth_cache_get(const struct credential *, const char *, const char *,
		    struct authorization *out, struct auth_snapshot *proof)
{
	*out = (struct authorization){
		.permissions = {.package_exists = true,
				.published = true,
				.role = cached ? ROLE_WRITE : ROLE_READ,
				.signed_in = true,
				.scopes = SCOPE_WRITE_PACKAGES | SCOPE_READ_PACKAGES}};
	*proof = snapshot;
	return true;
}

int await_auth_unchanged(struct metadb *, const struct auth_snapshot *, struct authorization *,
			 struct content_lookup *)
{
	questions++;
	return unchanged;
}

bool upload_cache_get(struct metadb *, const char *, const char *, int64_t, struct upload *)
{
	return false;
}

unsigned auth_token_actions(const struct presented_credential *, const char *, int64_t)
{
	return 0;
}

void auth_limit_scopes(struct permissions *, unsigned)
{
}

unsigned auth_action_bit(enum action action)
{
	return 1u << action;
}

static int setup(void **)
{
	route = (struct route){.access = {.need = NEED_PACKAGE,
					  .action = ACTION_PUSH,
					  .creates = true,
					  .allow_cached_auth = true}};
	rq = (struct request){.worker = &worker, .arena = arena_new()};
	rq.match.route = &route;
	rq.cached_auth = &snapshot;
	refusal = lookups = kept = questions = unchanged = 0;
	cached = true;
	return 0;
}

static int teardown(void **)
{
	arena_free(rq.arena);
	return 0;
}

/* A change that finds the cached permissions stale, and succeeds with fresh ones. */
struct change {
	int calls;
	int last; /* what it returns then */
};

static int await_change(struct request *r, void *arg)
{
	struct change *c = arg;

	c->calls++;
	return r->cached_auth != NULL ? ERR_STALE_RIGHTS : c->last;
}

static void write_is_retried_up_to_twice(void **)
{
	struct change c = {.last = 0}, never = {.last = ERR_STALE_RIGHTS};
	int rc;

	assert_int_equal(await_auth_cached_run(&rq, await_change, &c, &rc), 0);
	assert_int_equal(rc, 0);
	assert_int_equal(c.calls, 2);
	assert_int_equal(lookups, 1);
	assert_int_equal(await_auth_cached_run(&rq, await_change, &never, &rc), 0);
	assert_int_equal(rc, ERR_STALE_RIGHTS);
	assert_int_equal(never.calls, 3);
}

static void confirmed_entry_is_not_looked_up_again(void **)
{
	struct change c = {.last = ERR_CONFLICT};
	int rc;

	auth_cached_confirmed(&rq);
	assert_int_equal(await_auth_cached_run(&rq, await_change, &c, &rc), 0);
	assert_int_equal(rc, ERR_CONFLICT);
	assert_int_equal(c.calls, 1);
	assert_int_equal(lookups, 0);
}

static void revoked_caller_changes_nothing(void **)
{
	struct change c = {.last = 0};
	int rc;

	refusal = 403;
	assert_int_equal(await_auth_cached_run(&rq, await_change, &c, &rc), 403);
	assert_int_equal(c.calls, 1);
}

static void request_error_is_reported_to_an_authorized_caller(void **)
{
	rq.answer.status = 400;
	await_auth_cached_recheck(&rq);
	assert_int_equal(rq.answer.status, 400);
	assert_int_equal(lookups, 1);
	refusal = 404;
	await_auth_cached_recheck(&rq);
	assert_int_equal(rq.answer.status, 404);
	rq.answer.status = 503;
	await_auth_cached_recheck(&rq);
	assert_int_equal(rq.answer.status, 503);
	assert_int_equal(lookups, 2);
}

static void cache_only_grants_and_a_miss_is_looked_up(void **)
{
	struct presented_credential presented = {};
	struct package_check c = {.access = &route.access, .presented = &presented};

	rq.cached_auth = NULL;
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	assert_non_null(rq.cached_auth);
	assert_int_equal(lookups, 0);
	rq.cached_auth = NULL;
	cached = false;
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	assert_null(rq.cached_auth);
	assert_int_equal(lookups, 1);
	assert_int_equal(kept, 1);
}

static void some_requests_bypass_the_cache(void **)
{
	struct presented_credential presented = {};
	struct package_check c = {.access = &route.access, .presented = &presented};

	rq.cached_auth = NULL;
	assert_int_equal(await_auth_refresh(&rq), 0);
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	assert_int_equal(kept, 1);
	rq.bypass_auth_cache = false;
	route.access.allow_cached_auth = false;
	rq.api_kind = API_REST;
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	rq.api_kind = API_REGISTRY;
	route.access.upload_session = true; /* where it stands is only known to PostgreSQL */
	rq.match = (struct route_match){.route = &route};
	rq.match.param[rq.match.count++] = (struct route_param){{"session", 7}, "x"};
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	assert_null(rq.cached_auth);
	assert_int_equal(lookups, 4);
	assert_int_equal(kept, 1);
	assert_int_equal(questions, 0);
}

/* A request without a statement of its own validates the cached permissions. */
static void requests_without_a_statement_validate_the_entry_first(void **)
{
	struct presented_credential presented = {};
	struct package_check c = {.access = &route.access, .presented = &presented};
	struct uri_pair mount = {.name = "mount", .value = "sha256:"};

	rq.cached_auth = NULL;
	rq.query = (struct uri_query){.count = 1, .pairs = &mount};
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	assert_int_equal(questions, 1);
	rq.query.count = 0;
	route.access = (struct route_access){.need = NEED_PACKAGE, .action = ACTION_PULL};
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	assert_int_equal(questions, 2);
	assert_int_equal(c.found.permissions.role, ROLE_WRITE);
	assert_int_equal(lookups, 0);
	unchanged = ERR_UNAVAILABLE;
	assert_int_equal(await_auth_cached_lookup(&rq, &c), ERR_UNAVAILABLE);
	assert_int_equal(lookups, 0);
	unchanged = ERR_STALE_RIGHTS;
	assert_int_equal(await_auth_cached_lookup(&rq, &c), 0);
	assert_int_equal(c.found.permissions.role, ROLE_NONE); /* as it was looked up */
	assert_null(rq.cached_auth);
	assert_int_equal(lookups, 1);
	assert_int_equal(kept, 1);
}

#define CASE(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(write_is_retried_up_to_twice),
		CASE(confirmed_entry_is_not_looked_up_again),
		CASE(revoked_caller_changes_nothing),
		CASE(request_error_is_reported_to_an_authorized_caller),
		CASE(cache_only_grants_and_a_miss_is_looked_up),
		CASE(some_requests_bypass_the_cache),
		CASE(requests_without_a_statement_validate_the_entry_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
