/* Handlers of …/remotes for an organization and a user: caches and replication rules. */
#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/remotes/fields.h"
#include "gateway/api/slots.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/deletion.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/upstream/upstream.h"
#include "metadb/remotes/jobs.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

/* PostgreSQL has built the page's JSON, so it is sent without being parsed. */
static int reply_page(struct request *rq, const struct api_page *page, const json_t *row)
{
	const char *json = row_text(row, "page");

	api_page_link(rq, page, row_int(row, "total"));
	return api_json_reply_text(rq, 200, json, strlen(json));
}

/* Loads {remote_id} if it belongs to the account in the path. 0, or an error response's status.
 */
static int await_find_remote(struct request *rq, struct remote *out)
{
	struct retention_owner owner;
	int64_t id = 0;
	int rc, status = await_api_owner(rq, &owner);

	*out = (struct remote){};
	if (status != 0)
		return status;
	rc = request_param_number(rq, "remote_id", &id)
		     ? await_remote_load(rq->worker->metadb, rq->arena, id, out)
		     : ERR_NOT_FOUND;
	if (rc == 0 && out->account_id != owner.account_id)
		rc = ERR_NOT_FOUND;
	return rc < 0 ? api_failure(rq, rc, "looking up a remote") : 0;
}

static int await_reply_remote(struct request *rq, int status, int64_t id)
{
	const char *json;
	int rc = await_remote_json(rq->worker->metadb, rq->arena, id, &json);

	return rc < 0 ? api_failure(rq, rc, "looking up a remote")
		      : api_json_reply_text(rq, status, json, strlen(json));
}

int api_remote_list(struct request *rq)
{
	struct retention_owner owner;
	json_t *found;
	struct api_page page;
	int rc, status = await_api_owner(rq, &owner);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_remote_list(rq->worker->metadb, rq->arena, owner.account_id, page.offset,
			       page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing remotes") : reply_page(rq, &page, found);
}

static int await_reply_refusal(struct request *rq, const struct remote_change *change,
			       enum remote_refusal refusal)
{
	switch (refusal) {
	case REMOTE_NOT_OWNER:
		return reply_api_error(rq, 403,
				       "[push_rule_owner_required] Only an owner of the "
				       "account can create or change a push rule, because it "
				       "exports private packages. A site administrator can "
				       "deactivate or delete it");
	case REMOTE_UNKNOWN_TEAM:
		return api_json_wrong(rq, REMOTE_RESOURCE, "team",
				      "[team_not_found] must be the slug of a team in this "
				      "organization, or null");
	case REMOTE_LOGIN_TAKEN:
		return await_api_login_taken(rq, REMOTE_RESOURCE, change->organization);
	case REMOTE_VISIBILITY_FORBIDDEN:
		return api_json_wrong(rq, REMOTE_RESOURCE, "visibility",
				      "[visibility_not_listed] must be one of the "
				      "organization's package_visibilities");
	case REMOTE_TOO_MANY:
		return api_json_refuse(rq, REMOTE_RESOURCE, "url", "custom",
				       "[remote_limit] an account can have at most 20 "
				       "remotes; delete one first");
	case REMOTE_CHANGED_MEANWHILE:
		return reply_api_error(
			rq, 409,
			"[edit_conflict] Another request changed the remote; try again");
	case REMOTE_ACCOUNT_IS_CACHE:
		return reply_api_error(rq, 409,
				       "[cache_needs_own_organization] This organization is "
				       "a cache and cannot have a second remote; use another "
				       "organization");
	default:
		return reply_api_error(rq, 409,
				       "[cache_needs_own_organization] A cache needs a "
				       "dedicated organization, but this one has %s; create "
				       "a new organization for it",
				       refusal == REMOTE_ACCOUNT_HAS_RULES ? "replication rules"
									   : "packages");
	}
}

/* Returns 0, or the status of an error response. */
static int await_store_remote(struct request *rq, json_t *current, struct remote_change *change)
{
	struct actor who = auth_actor(rq);
	struct pattern_setting patterns;
	struct remote stored;
	int rc, status = await_api_remote_fields(rq, current, change, &patterns);

	if (status != 0)
		return status;
	rc = await_remote_set(rq->worker->metadb, rq->arena, &who, change);
	if (rc > 0)
		return await_reply_refusal(rq, change, (enum remote_refusal)rc);
	if (rc == 0 && change->organization != NULL &&
	    (rc = await_remote_load(rq->worker->metadb, rq->arena, change->id, &stored)) == 0)
		patterns.of.account_id = stored.account_id;
	if (rc < 0)
		return api_failure(rq, rc, "storing a remote");
	patterns.name = arena_printf(rq->arena, "%lld", (long long)change->id);
	return await_api_patterns_saved(rq, &patterns);
}

int api_remote_create(struct request *rq)
{
	struct remote_change change = {};
	struct retention_owner owner;
	struct slice path, query;
	int status = await_api_owner(rq, &owner);

	change.account_id = owner.account_id;
	if (status == 0)
		status = await_store_remote(rq, NULL, &change);
	if (status != 0)
		return status;
	uri_split(rq->head->target, &path, &query);
	if (change.organization != NULL) {
		const char *own =
			arena_printf(rq->arena, "/api/v3/orgs/%s/remotes", change.organization);

		path = (struct slice){own, strlen(own)};
	}
	reply_header(rq, "Location", "%s%.*s/%lld", request_base_url(rq), (int)path.len,
		     path.data, (long long)change.id);
	return await_reply_remote(rq, 201, change.id);
}

int api_remote_get(struct request *rq)
{
	struct remote remote;
	int status = await_find_remote(rq, &remote);

	return status != 0 ? status : await_reply_remote(rq, 200, remote.id);
}

/* The version is read before the JSON, so a concurrent change always causes a conflict. */
int api_remote_patch(struct request *rq)
{
	struct remote_change change;
	struct remote remote;
	const char *json;
	int rc, status = await_find_remote(rq, &remote);

	if (status != 0)
		return status;
	rc = await_remote_json(rq->worker->metadb, rq->arena, remote.id, &json);
	if (rc < 0)
		return api_failure(rq, rc, "looking up a remote");
	change = (struct remote_change){
		.account_id = remote.account_id, .id = remote.id, .version = remote.version};
	status = await_store_remote(rq, arena_own_json(rq->arena, json_loads(json, 0, NULL)),
				    &change);
	return status != 0 ? status : await_reply_remote(rq, 200, remote.id);
}

int api_remote_delete(struct request *rq)
{
	bool purge = json_is_true(json_object_get(rq->said, "purge"));
	struct actor who = auth_actor(rq);
	struct remote remote;
	int rc, status = await_find_remote(rq, &remote);

	if (status == 0 && purge && remote.mode != REMOTE_CACHE)
		return api_json_wrong(
			rq, REMOTE_RESOURCE, "purge",
			"applies only to a cache; packages are always kept when you delete a "
			"replication rule");
	if (status == 0 && purge)
		status = auth_require_scopes(rq, SCOPE_DELETE_PACKAGES);
	if (status != 0)
		return status;
	rc = await_remote_delete(rq->worker->metadb, &who, remote.id, purge,
				 request_forced(rq));
	if (rc == ERR_FIXED_TAG)
		return await_refuse_deletion(
			rq, &(struct deletion_target){.account_id = remote.account_id});
	if (rc == ERR_PRECONDITION)
		return reply_api_error(rq, 409,
				       "[cache_in_use] A mirror uses the cache. A site "
				       "administrator must first change or remove the mirror");
	if (rc == ERR_CONFLICT)
		return reply_api_error(rq, 409,
				       "[cache_not_empty] The cache has packages. Add "
				       "?purge=true to delete them permanently, or set "
				       "active to false to keep serving them");
	return rc < 0 ? reply_failure(rq, rc, "deleting a remote") : reply(rq, 204);
}

/* Reads a package name that the remote covers. Returns 0, or the status of an error response.
 */
static int read_package_name(struct request *rq, const struct remote *remote, const char *field,
			     const char **name)
{
	if (!repository_valid(*name, strlen(*name)))
		return api_json_wrong(rq, REMOTE_RESOURCE, field,
				      "[package_name_invalid] %.255s is not a package name "
				      "such as tools/app: use lowercase, and no tag or "
				      "wildcard",
				      *name);
	if (remote->default_path != NULL && strchr(*name, '/') == NULL)
		*name = arena_printf(rq->arena, "%s/%s", remote->default_path, *name);
	if (!remote_globs_match(&remote->packages, *name))
		return api_json_wrong(rq, REMOTE_RESOURCE, field,
				      "[package_not_selected package] %s matches none of the "
				      "remote's patterns (the setting `packages`)",
				      *name);
	return 0;
}

static int await_reply_test(struct request *rq, const struct remote *remote, const char *name,
			    const char *tag)
{
	struct upstream_test result;
	int rc = await_upstream_test(rq->worker, rq->arena, remote, name, tag, &result);

	if (rc < 0)
		return reply_failure(rq, rc, "testing a remote");
	return api_json_reply(rq, 200,
			      json_pack("{s:b, s:s, s:s?, s:s?}", "ok", result.ok, "state",
					remote_state_name(result.state), "message",
					result.message, "digest", result.digest));
}

/* The part of a validated change that a test of the login needs, without the password. */
static struct remote draft_of(const struct remote_change *change)
{
	const json_t *fields = change->fields;
	const char *username = strict_json_text(fields, "username");
	const char *prefix = strict_json_text(fields, "api_prefix");
	const char *auth = strict_json_text(fields, "auth");

	return (struct remote){
		.id = upstream_draft_id(),
		.account_id = change->account_id,
		.mode = change->mode,
		.enabled = true,
		.active = true,
		.url = strict_json_text(fields, "url"),
		.api_prefix = prefix != NULL ? prefix : "",
		.username = username != NULL ? username : "",
		.auth = auth != NULL && strcmp(auth, "aws") == 0 ? REMOTE_AUTH_AWS
								 : REMOTE_AUTH_BASIC,
		.token_url = strict_json_text(fields, "token_url"),
		.ca_certificate = strict_json_text(fields, "ca_certificate"),
		.allow_private_network =
			json_is_true(json_object_get(fields, "allow_private_network")),
	};
}

/* The fields pass the same checks as those of a new remote, so a test reaches no other address.
 */
int api_remote_test_draft(struct request *rq)
{
	static struct api_slots tests = {
		.what = "connection tests", .total = 8, .per_caller = 2, .wait_ms = 10000};
	struct remote_change change = {};
	struct retention_owner owner;
	struct remote draft;
	int rc, status = await_api_owner(rq, &owner);

	change.account_id = owner.account_id;
	if (status != 0 ||
	    (status = await_api_remote_fields(rq, NULL, &change,
					      &(struct pattern_setting){})) != 0 ||
	    (status = await_api_slot(rq, &tests)) != 0)
		return status;
	draft = draft_of(&change);
	/* The client decrypts the password, so the caller's text must not pass for a stored
	 * one. */
	draft.password = change.password != NULL ? change.password : "";
	rc = await_secret_encrypt(rq->worker->metadb, rq->arena, SECRET_REMOTE_PASSWORD,
				  &draft.password);
	if (rc < 0)
		return reply_failure(rq, rc, "testing a remote");
	log_at(LOG_INFO, "testing an unsaved remote", "user_id=%lld host=%s",
	       (long long)rq->caller->account_id, upstream_host(rq->arena, &draft));
	return await_reply_test(rq, &draft, NULL, NULL);
}

int api_remote_test(struct request *rq)
{
	const char *name = json_string_value(json_object_get(rq->said, "package"));
	const char *tag = json_string_value(json_object_get(rq->said, "tag"));
	struct remote remote;
	int status = await_find_remote(rq, &remote);

	if (status == 0 && name != NULL)
		status = read_package_name(rq, &remote, "package", &name);
	if (status != 0)
		return status;
	if (tag != NULL && name == NULL)
		return api_json_wrong(rq, REMOTE_RESOURCE, "package",
				      "[tag_needs_package] is required with a tag");
	if (tag != NULL && !tag_valid(tag, strlen(tag)))
		return api_json_wrong(rq, REMOTE_RESOURCE, "tag",
				      "[tag_invalid] must be a tag such as v1.2");
	return await_reply_test(rq, &remote, name, tag != NULL ? tag : "latest");
}

int api_remote_run(struct request *rq)
{
	const json_t *list = json_object_get(rq->said, "packages");
	bool again = json_is_true(json_object_get(rq->said, "again"));
	size_t count = json_array_size(list);
	const char **names = NULL;
	struct remote remote;
	int rc = 0, status = await_find_remote(rq, &remote);

	if (status != 0)
		return status;
	if (list != NULL)
		names = arena_alloc(rq->arena, count * sizeof(*names));
	for (size_t i = 0; i < count && status == 0; i++) {
		names[i] = json_string_value(json_array_get(list, i));
		status = read_package_name(rq, &remote, "packages", &names[i]);
	}
	if (status != 0)
		return status;
	if (!remote.active)
		return reply_api_error(rq, 409,
				       "[remote_inactive] The remote is inactive; set active "
				       "to true (--active on) first");
	if (!remote.enabled)
		return reply_api_error(rq, 409,
				       "[remote_disabled] The remote is disabled. Either its "
				       "creator lost access, or the account that owns the "
				       "remote is suspended. To take the remote over, check "
				       "that you trust its URL, then set active to true "
				       "(--active on)");
	if (remote.mode == REMOTE_CACHE)
		rc = await_remote_cache_expire(rq->worker->metadb, remote.id, names, count);
	if (rc == 0)
		rc = await_rule_run(rq->worker->metadb, remote.id, names, count, again);
	if (rc == ERR_LIMIT)
		return api_json_wrong(rq, REMOTE_RESOURCE, "packages",
				      "[pull_rule_limit] would exceed the limit of 10,000 "
				      "packages for a pull rule");
	return rc < 0 ? reply_failure(rq, rc, "running a remote")
		      : api_json_reply(rq, 202, json_pack("{s:i}", "waiting", rc));
}

int api_remote_export(struct request *rq)
{
	const char *name = strict_json_text(rq->said, "package");
	struct remote remote;
	int rc, status = await_find_remote(rq, &remote);

	if (status != 0)
		return status;
	if (name == NULL || !repository_valid(name, strlen(name)))
		return api_json_wrong(
			rq, REMOTE_RESOURCE, "package",
			"[package_name_invalid] must be a package name such as tools/app");
	rc = await_rule_export(
		rq->worker->metadb, remote.id, rq->caller->account_id, name,
		arena_own_json(rq->arena, json_pack("{s:O*}", "after",
						    json_object_get(rq->said, "after"))));
	return rc < 0 ? api_failure(rq, rc, "looking up a remote") : api_import_get(rq);
}

int api_remote_export_get(struct request *rq)
{
	struct remote remote;
	int status = await_find_remote(rq, &remote);

	if (status == 0 &&
	    (remote.mode != REMOTE_PUSH || remote.creator_id != rq->caller->account_id))
		return reply_api_error(rq, 404, "Not Found");
	return status != 0 ? status : api_import_get(rq);
}

int api_remote_packages(struct request *rq)
{
	static const char *const states[] = {"waiting", "running", "done", "failing"};
	const char *state = request_query(rq, "state");
	json_t *found;
	struct api_page page;
	struct remote remote;
	bool known = state == NULL;
	int rc, status = await_find_remote(rq, &remote);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	for (size_t i = 0; i < countof(states) && !known; i++)
		known = strcmp(state, states[i]) == 0;
	if (!known)
		return api_json_invalid(rq, REMOTE_RESOURCE, "state", "invalid");
	rc = await_remote_jobs_page(rq->worker->metadb, rq->arena, remote.id, state,
				    page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing the packages of a remote")
		      : reply_page(rq, &page, found);
}

int api_remote_waiting(struct request *rq)
{
	json_t *found;
	struct api_page page;
	struct remote remote;
	int rc, status = await_find_remote(rq, &remote);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_cache_waiting_page(rq->worker->metadb, rq->arena, remote.id, page.offset,
				      page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing the waiting images of a cache")
		      : reply_page(rq, &page, found);
}
