/*
 * Handlers of …/hooks for an organization, a user, a package and the registry, with GitHub's
 * JSON. They manage webhook settings; the keeper sends the deliveries (metadb/hooks).
 */
#include <string.h>

#include "gateway/api/hooks/origin.h"
#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/hooks/hooks.h"
#include "proto/async/task.h"
#include "proto/json/json_arena.h"

constexpr int URL_MAX = 2048;
constexpr int SECRET_MAX = 255;

/* The owner that a request refers to and, if the path names one, the webhook. */
struct subject {
	struct hook_place at;
	const char *base; /* URL of the webhook list */
	int64_t id;
	json_t *hook;	    /* as in a response; a change edits it */
	const char *secret; /* a new one, or NULL */
};

/* Returns the URL of the webhook list: the request path without the segments after /hooks. */
static const char *hook_list_url(struct request *rq)
{
	const char *pattern = rq->match.route->pattern;
	size_t len = (size_t)(strstr(pattern, "/hooks") - pattern);

	return arena_printf(rq->arena, "%s%s/hooks", request_base_url(rq),
			    route_path_expand(rq, arena_memdup(rq->arena, pattern, len)));
}

/* Returns 0, or the status of an error response. */
static int await_find_owner(struct request *rq, struct subject *s)
{
	struct retention_owner of;
	int status = await_api_owner(rq, &of);

	*s = (struct subject){.at = {of.account_id, of.package_id}, .base = hook_list_url(rq)};
	return status;
}

static int await_find_hook(struct request *rq, struct subject *s)
{
	int rc, status = await_find_owner(rq, s);

	if (status != 0)
		return status;
	rc = request_param_number(rq, "hook_id", &s->id)
		     ? await_hook_get(rq->worker->metadb, rq->arena, &s->at, s->id, s->base,
				      &s->hook)
		     : ERR_NOT_FOUND;
	return rc < 0 ? api_failure(rq, rc, "looking up a webhook") : 0;
}

/* The path or query of a URL is often a credential, unless a configuration file declares it. */
static void mask_url(json_t *hook, bool declared)
{
	json_t *config = json_object_get(hook, "config");
	const char *url = row_text(config, "url");

	if (json_object_get(config, "url_name") != NULL)
		json_object_set_new(config, "url", json_string("********"));
	else if (!declared)
		json_object_set_new(
			config, "url",
			json_sprintf("%.*s" HOOK_URL_MASK, hook_url_origin_length(url), url));
}

/* Returns 1 if only the auditor role admits the caller, 0 if another role does, or an error. */
static int await_only_audits(struct request *rq, const struct hook_place *at)
{
	enum token_restriction restriction;
	enum membership role;
	int rc;

	if (!auth_audits(rq))
		return 0;
	if (at->package_id != 0)
		return !auth_may(rq, ACTION_SETTINGS);
	if (auth_site_admin(rq) || at->account_id == rq->caller->account_id)
		return 0;
	rc = await_membership_get(rq->worker->metadb, at->account_id, rq->caller->account_id,
				  &role);
	if (rc < 0 || role != MEMBERSHIP_OWNER)
		return rc < 0 ? rc : 1;
	rc = await_token_restriction(rq->worker->metadb, rq->caller->token_id, at->account_id,
				     &restriction);
	return rc < 0 ? rc : restriction != RESTRICTION_NONE;
}

int api_hooks_list(struct request *rq)
{
	struct api_page page;
	struct db_page found;
	struct subject s;
	int rc, audits, status = await_find_owner(rq, &s);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	audits = await_only_audits(rq, &s.at);
	if (audits < 0)
		return reply_failure(rq, audits, "looking up the membership");
	rc = await_hook_list(rq->worker->metadb, rq->arena, &s.at, s.base, page.offset,
			     page.size, &found);
	for (size_t i = 0; rc >= 0 && i < json_array_size(found.rows); i++) {
		const json_t *row = json_array_get(found.rows, i);

		if (audits || (rq->caller->scopes & SCOPES_READ_ONLY) != 0)
			mask_url(json_object_get(row, ":json"),
				 !audits && row_bool(row, "_declared"));
	}
	return rc < 0 ? reply_failure(rq, rc, "listing webhooks")
		      : api_objects_reply(rq, &page, &found);
}

/* An @ in the path is not a user name; some receivers use one there. */
static bool has_user_name(const char *url)
{
	return memchr(url, '@', (size_t)hook_url_origin_length(url)) != NULL;
}

static bool url_valid(const char *url)
{
	return url != NULL && strlen(url) <= URL_MAX &&
	       (strncmp(url, "https://", 8) == 0 || strncmp(url, "http://", 7) == 0) &&
	       strpbrk(url, " \t\r\n#\"<>\\") == NULL && !has_user_name(url);
}

/*
 * The Harbor format sends the secret as a header, so a line break would inject another header.
 */
static bool secret_valid(const char *secret)
{
	size_t len = strlen(secret);

	for (size_t i = 0; i < len; i++)
		if ((unsigned char)secret[i] < ' ' || secret[i] == 0x7f)
			return false;
	return len <= SECRET_MAX;
}

/* `path` is that of the configuration in the body: "config." or "". */
static int reject_config(struct request *rq, const char *path, const char *name,
			 const char *why)
{
	return api_json_wrong(rq, "Hook", arena_printf(rq->arena, "%s%s", path, name), "%s",
			      reply_constant(rq, why));
}

static bool is_one(const json_t *value)
{
	return json_integer_value(value) == 1 ||
	       (json_is_string(value) && strcmp(json_string_value(value), "1") == 0);
}

/* Checks the rules for masked URLs and heartbeats. `old` is the previous configuration. */
static int check_service(struct request *rq, const json_t *old, const char *path,
			 const struct subject *s)
{
	const json_t *config = json_object_get(s->hook, "config");
	const char *format = row_text(config, "format"), *url = row_text(config, "url");

	if (hook_url_is_masked(url) &&
	    (strcmp(format, row_text(old, "format")) != 0 ||
	     !json_equal(json_object_get(config, "url"), json_object_get(old, "url"))))
		return reject_config(rq, path, "url",
				     "[hook_url_masked] is masked; enter the full URL");
	if (strcmp(format, "heartbeat") == 0 && s->at.account_id != 0)
		return reject_config(rq, path, "format",
				     "[hook_heartbeat_site] can be heartbeat only for a "
				     "webhook of the whole registry");
	return 0;
}

/* Applies the fields of `config`; omitted ones are unchanged. */
static int read_config(struct request *rq, const json_t *config, const char *path,
		       struct subject *s)
{
	const char *type = json_string_value(json_object_get(config, "content_type"));
	const char *format = json_string_value(json_object_get(config, "format"));
	const json_t *insecure = json_object_get(config, "insecure_ssl");
	json_t *url = json_object_get(config, "url"), *to = json_object_get(s->hook, "config");
	const json_t *old = arena_own_json(rq->arena, json_copy(to));

	s->secret = json_string_value(json_object_get(config, "secret"));
	if (s->secret != NULL && strcmp(s->secret, "********") == 0)
		s->secret = NULL; /* the mask from a response was sent back */
	if (s->secret != NULL && !secret_valid(s->secret))
		return reject_config(rq, path, "secret",
				     "[hook_secret_invalid] must be one line of at most 255 "
				     "bytes, without control characters");
	if (url != NULL)
		json_object_set(to, "url", url);
	if (json_object_get(config, "url_name") != NULL)
		json_object_set(to, "url_name", json_object_get(config, "url_name"));
	if (json_object_get(config, "language") != NULL)
		json_object_set(to, "language", json_object_get(config, "language"));
	if (type != NULL)
		json_object_set_new(to, "content_type", json_string(type));
	if (format != NULL)
		json_object_set_new(to, "format", json_string(format));
	if (insecure != NULL)
		json_object_set_new(to, "insecure_ssl",
				    json_string(is_one(insecure) ? "1" : "0"));
	if (!url_valid(json_string_value(json_object_get(to, "url"))))
		return reject_config(rq, path, "url",
				     "[hook_url_invalid] must be a URL such as "
				     "https://example.org/path, without a user name or "
				     "fragment");
	return check_service(rq, old, path, s);
}

static const char *const known_events[] = {
	"*",	 "package",	  "registry_package", "package_change",
	"quota", "vulnerability", "problem"};
#define EVENTS countof(known_events)

static bool event_known(const char *word)
{
	for (size_t i = 0; word != NULL && i < EVENTS; i++)
		if (strcmp(known_events[i], word) == 0)
			return true;
	return false;
}

/* The index of `word`, or -1 if it is absent. */
static int find_event(const json_t *events, const char *word)
{
	int i = (int)json_array_size(events) - 1;

	while (i >= 0 &&
	       strcmp(json_string_value(json_array_get(events, (size_t)i)), word) != 0)
		i--;
	return i;
}

static int reject_events(struct request *rq, const char *field)
{
	return api_json_wrong(rq, "Hook", field,
			      "[hook_events_invalid] must contain only package, "
			      "registry_package, package_change, quota, vulnerability, "
			      "problem or *");
}

/* Adds or removes the events that are listed in a field of the body. */
static int edit_events(struct request *rq, const json_t *body, const char *field, bool add,
		       json_t *events)
{
	json_t *list = json_object_get(body, field), *one;
	size_t i;

	json_array_foreach(list, i, one) {
		int at;

		if (!event_known(json_string_value(one)))
			return reject_events(rq, field);
		at = find_event(events, json_string_value(one));
		if (add && at < 0)
			json_array_append(events, one);
		else if (!add && at >= 0)
			json_array_remove(events, (size_t)at);
	}
	/* The event `problem` is not part of `*`. */
	if (!add && i > (find_event(list, "problem") >= 0) && find_event(events, "*") >= 0)
		return api_json_wrong(
			rq, "Hook", field,
			"has no effect while events contains *; set events instead");
	return 0;
}

static int read_events(struct request *rq, const json_t *body, json_t *events)
{
	int status;

	if (json_object_get(body, "events") != NULL)
		json_array_clear(events);
	status = edit_events(rq, body, "events", true, events);
	if (status == 0)
		status = edit_events(rq, body, "add_events", true, events);
	if (status == 0 && json_array_size(events) == 0)
		return reject_events(rq, "events");
	if (status == 0)
		status = edit_events(rq, body, "remove_events", false, events);
	if (status == 0 && json_array_size(events) == 0)
		return api_json_wrong(rq, "Hook", "remove_events",
				      "[hook_events_invalid] must leave at least one event; "
				      "to stop deliveries, set active to false");
	return status;
}

/* Returns 0, or the status of an error response. */
static int await_store_hook(struct request *rq, struct subject *s)
{
	struct actor who = auth_actor(rq);
	int rc, status = auth_require_scopes(
			rq, SCOPE_READ_PACKAGES); /* events describe packages */

	if (status != 0)
		return status;
	if (find_event(json_object_get(s->hook, "events"), "problem") >= 0 &&
	    (s->at.package_id != 0 ||
	     strcmp(row_text(json_object_get(s->hook, "config"), "format"), "harbor") == 0))
		return api_json_wrong(rq, "Hook", "events",
				      "[hook_problem_event] cannot contain problem for a "
				      "package or in the Harbor format; use a webhook of an "
				      "account or the registry, in another format");
	hook_set_origin(rq, s->hook);
	rc = await_hook_set(rq->worker->metadb, rq->arena, &who, &s->at, s->hook, s->secret,
			    &s->id);
	if (rc == ERR_CONFLICT)
		return api_json_refuse(rq, "Hook", "url", "custom",
				       "[hook_limit] the webhook limit is reached: an "
				       "account or package can have 20 webhooks, and an "
				       "account and its packages can have 200 in total. "
				       "Delete a webhook first");
	if (rc == 0)
		rc = await_hook_get(rq->worker->metadb, rq->arena, &s->at, s->id, s->base,
				    &s->hook);
	if (rc == 0 && (rq->caller->scopes & SCOPES_READ_ONLY) != 0)
		mask_url(s->hook, false); /* a dry run also returns the webhook */
	return rc < 0 ? api_failure(rq, rc, "storing a webhook") : 0;
}

/* Updates the webhook from the request body. Returns 0, or the status of an error response. */
static int await_update_hook(struct request *rq, struct subject *s)
{
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	status = read_config(rq, json_object_get(body, "config"), "config.", s);
	if (status == 0)
		status = read_events(rq, body, json_object_get(s->hook, "events"));
	if (status != 0)
		return status;
	if (json_is_boolean(json_object_get(body, "active")))
		json_object_set(s->hook, "active", json_object_get(body, "active"));
	if (json_is_true(json_object_get(body, "disabled")) && !row_bool(s->hook, "disabled") &&
	    row_bool(s->hook, "active"))
		return api_json_wrong(rq, "Hook", "disabled",
				      "is read-only: to stop deliveries, set active to false");
	return await_store_hook(rq, s);
}

static bool has_ping(const struct subject *s)
{
	return strcmp(row_text(json_object_get(s->hook, "config"), "format"), "harbor") != 0;
}

static int await_send_ping(struct request *rq, const struct subject *s, bool audited)
{
	struct actor who = auth_actor(rq);

	return await_hook_ping(rq->worker->metadb, &who, s->id,
			       arena_printf(rq->arena, "%s/%lld", s->base, (long long)s->id),
			       audited);
}

int api_hooks_post(struct request *rq)
{
	struct subject s;
	int rc, status = await_find_owner(rq, &s);

	if (status != 0)
		return status;
	/* The content type is GitHub's default. */
	s.hook = arena_own_json(rq->arena, json_pack("{s:[s], s:b, s:b, s:{s:s, s:s}}",
						     "events", "package", "active", true,
						     "disabled", false, "config", "format",
						     "github", "content_type", "form"));
	status = await_update_hook(rq, &s);
	if (status != 0)
		return status;
	task_caller()->guard = NULL; /* the ping belongs to the change that was just made */
	rc = has_ping(&s) ? await_send_ping(rq, &s, false) : 0;
	if (rc < 0)
		return reply_failure(rq, rc, "sending a ping to a webhook");
	reply_header(rq, "Location", "%s/%lld", s.base, (long long)s.id);
	return api_json_reply(rq, 201, json_incref(s.hook));
}

int api_hook_get(struct request *rq)
{
	struct subject s;
	int status = await_find_hook(rq, &s);

	return status != 0 ? status : api_json_reply(rq, 200, json_incref(s.hook));
}

int api_hook_patch(struct request *rq)
{
	struct subject s;
	int status = await_find_hook(rq, &s);

	if (status == 0)
		status = await_update_hook(rq, &s);
	return status != 0 ? status : api_json_reply(rq, 200, json_incref(s.hook));
}

/* Responds with only the webhook's `config`, for GitHub's clients. */
static int reply_hook_config(struct request *rq, const struct subject *s)
{
	return api_json_reply(rq, 200, json_incref(json_object_get(s->hook, "config")));
}

int api_hook_config_get(struct request *rq)
{
	struct subject s;
	int status = await_find_hook(rq, &s);

	return status != 0 ? status : reply_hook_config(rq, &s);
}

int api_hook_config_patch(struct request *rq)
{
	struct subject s;
	json_t *body;
	int status = await_find_hook(rq, &s);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = read_config(rq, body, "", &s);
	if (status == 0)
		status = await_store_hook(rq, &s);
	return status != 0 ? status : reply_hook_config(rq, &s);
}

int api_hook_remove(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct subject s;
	int rc, status = await_find_hook(rq, &s);

	if (status != 0)
		return status;
	rc = await_hook_delete(rq->worker->metadb, &who, s.id);
	return rc < 0 ? reply_failure(rq, rc, "deleting a webhook") : reply(rq, 204);
}

/* Like await_find_hook(), for requests that send a message. */
static int await_find_enabled_hook(struct request *rq, struct subject *s)
{
	int status = await_find_hook(rq, s);

	if (status != 0 || !row_bool(s->hook, "disabled"))
		return status;
	return reply_api_error(rq, 403,
			       "[hook_disabled] The webhook is disabled because its creator "
			       "lost access. Check its URL, then set active to true to take "
			       "it over");
}

int api_hook_ping(struct request *rq)
{
	struct subject s;
	int rc, status = await_find_enabled_hook(rq, &s);

	if (status != 0)
		return status;
	if (!has_ping(&s))
		return api_json_refuse(rq, "Hook", "format", "custom",
				       "[hook_has_no_ping] the Harbor format has no ping "
				       "event, and receivers reject unknown events; to test "
				       "the webhook, push an image or redeliver an event");
	rc = await_send_ping(rq, &s, true);
	return rc < 0 ? reply_failure(rq, rc, "sending a ping to a webhook") : reply(rq, 204);
}

int api_hook_deliveries(struct request *rq)
{
	struct hook_log_query q;
	struct api_after page;
	struct subject s;
	json_t *rows, *last;
	int rc, status = await_find_hook(rq, &s);

	if (status == 0)
		status = api_after_read(rq, &page);
	if (status != 0)
		return status;
	q = (struct hook_log_query){
		.before = page.cursor.id != 0 ? page.cursor.id : INT64_MAX,
		.most = page.size,
		.status = request_query(rq, "status"),
		.event = request_query(rq, "event"),
		.guid = request_query(rq, "guid"),
	};
	if (q.status != NULL && strcmp(q.status, "success") != 0 &&
	    strcmp(q.status, "failure") != 0 && strcmp(q.status, "pending") != 0)
		return api_json_invalid(rq, "HookDelivery", "status", "invalid");
	rc = await_hook_deliveries(rq->worker->metadb, rq->arena, s.id, &q, &rows);
	if (rc < 0)
		return reply_failure(rq, rc, "listing webhook deliveries");
	/* Only a full page has a successor. */
	last = json_array_get(rows, (size_t)page.size - 1);
	return api_after_reply(rq, api_objects(rq, rows),
			       last == NULL ? NULL
					    : &(struct cursor){.id = row_int(last, "_id")});
}

/* Returns {delivery_id}, or 0, which matches no delivery. */
static int64_t delivery_id(struct request *rq)
{
	int64_t id = 0;

	return request_param_number(rq, "delivery_id", &id) ? id : 0;
}

int api_hook_delivery(struct request *rq)
{
	struct actor viewer = auth_actor(rq);
	const char *json;
	struct subject s;
	int rc, status = await_find_hook(rq, &s);

	if (status == 0)
		status = auth_require_scopes(rq, SCOPE_READ_PACKAGES);
	if (status != 0)
		return status;
	rc = await_hook_delivery(rq->worker->metadb, rq->arena, s.id, delivery_id(rq), &viewer,
				 &json);
	return rc < 0 ? api_failure(rq, rc, "looking up a webhook delivery")
		      : api_json_reply_text(rq, 200, json, strlen(json));
}

int api_hook_attempt(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct subject s;
	int rc, status = await_find_enabled_hook(rq, &s);

	if (status != 0)
		return status;
	rc = await_hook_redeliver(rq->worker->metadb, &who, s.id, delivery_id(rq));
	return rc < 0 ? api_failure(rq, rc, "redelivering a webhook event")
		      : api_json_reply(rq, 202, json_object());
}
