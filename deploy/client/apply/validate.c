/* Has the registry try the requests of the plan in one transaction, which it rolls back. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/output.h"

constexpr int REQUESTS_MAX = 5000; /* of POST /dry-runs */
constexpr int ATTEMPTS = 3;

struct change {
	const struct object *object;
	json_t *request;
	struct change *next;
};

static struct change *changes, **last = &changes;
static size_t change_count;

json_t *validate_later(const struct object *o, const char *method, const char *path,
		       const json_t *body)
{
	json_t *copy = owned(json_deep_copy(body));

	if (equal(string_at(copy, "ca_certificate"), SKIPPED_SECRET))
		json_object_del(copy, "ca_certificate");
	*last = arena_alloc(invocation.arena, sizeof(**last));
	(*last)->object = o;
	(*last)->request = pack("{ss ss sO*}", "method", method, "path", path, "body", copy);
	last = &(*last)->next;
	return pack("{ss}", "id", format("{%zu}", change_count++));
}

/* Sends as many requests as the registry and its proxy accept. */
static struct response send_changes(void)
{
	for (size_t count = change_count < REQUESTS_MAX ? change_count : REQUESTS_MAX;;
	     count /= 2) {
		json_t *requests = pack("[]");
		struct response r;

		for (struct change *c = changes; json_array_size(requests) < count; c = c->next)
			json_array_append(requests, c->request);
		r = http_send("POST", "dry-runs", as_json(pack("{sO}", "requests", requests)),
			      NULL);
		if (r.status != 413 || count == 0)
			return r;
	}
}

/* Returns the results of the first requests. `why` explains those that are missing. */
static json_t *try_changes(const char **why)
{
	json_t *results = NULL;

	act_for(NULL);
	for (unsigned attempt = 0; attempt < ATTEMPTS; attempt++) {
		struct response r;
		json_t *body;

		sleep(attempt);
		r = send_changes();
		if (r.status == 404 || r.status == 403 || r.status >= 500) {
			*why = r.status == 404 ? "the registry is older than this client"
					       : error_message(&r);
			continue;
		}
		body = http_result(&r);
		if (json_array_size(member(body, "results")) > json_array_size(results))
			results = member(body, "results");
		*why = or_else(string_at(body, "incomplete"), "the plan is too large");
		if (string_at(body, "incomplete") == NULL)
			break;
	}
	return results;
}

/* A policy can name a repository whose creation could not be tried. */
static bool may_need_untried_change(const struct object *o)
{
	for (const struct object *r = objects_of(kind_named("repositories")); r != NULL;
	     r = r->next)
		if (r->action == ACTION_UNKNOWN && member(o->fields, "workflows") != NULL)
			return true;
	return false;
}

/* Omits errors that merely follow from an earlier one. `failed` has the IDs of their objects.
 */
static void check_result(const struct change *c, const json_t *result, json_t *failed)
{
	const json_t *error = member(result, "error");
	const char *text = as_json(error != NULL ? error : json_null());
	struct response r = {.status = json_integer_value(member(result, "status")),
			     .body = {text, strlen(text)}};
	const struct object *o = c->object;

	if (r.status / 100 == 2 ||
	    (r.status == 404 &&
	     (rejections != NULL || equal(string_at(c->request, "method"), "DELETE"))))
		return;
	if (json_object_get(failed, o->id) != NULL)
		return;
	if (may_need_untried_change(o)) {
		mark_unchecked(o, error_message(&r));
		return;
	}
	json_object_set(failed, o->id, json_true());
	reject(o->at != NULL ? place_of(o, text_at(json_array_get(member(error, "errors"), 0),
						   "field"))
			     : NULL,
	       "%s: %s (%ld)", o->id, error_message(&r), r.status);
}

void validate_plan(void)
{
	json_t *results, *failed = pack("{}");
	const char *why = NULL;
	size_t i = 0;

	rehearse_plan();
	if (changes == NULL)
		return;
	results = try_changes(&why);
	for (const struct change *c = changes; c != NULL; c = c->next, i++)
		if (i < json_array_size(results))
			check_result(c, json_array_get(results, i), failed);
		else
			mark_unchecked(c->object, format("not validated: %s", why));
	if (i <= json_array_size(results) || rejections != NULL)
		return;
	why = format("%s could not be validated in advance: %s",
		     counted(i - json_array_size(results), "request"), why);
	if (option("--allow-unchecked") == NULL) {
		set_hint("Try again, or add --allow-unchecked to continue without that check.");
		fail("%s; nothing was changed", why);
	}
	if (!is_dry_run())
		notice("packhouse: warning: %s", why);
}
