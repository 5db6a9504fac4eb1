/*
 * Handler of GET /api/v3/session. It returns everything that the web UI's page frame needs in
 * one request: the current user, the available sign-in methods and the registry's mode.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/session.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_list.h"
#include "metadb/core/modes.h"
#include "metadb/core/standby.h"
#include "metadb/credentials/directories.h"
#include "metadb/credentials/identities.h"
#include "metadb/credentials/sign_in_policy.h"
#include "metadb/problems/list.h"
#include "proto/async/task.h"
#include "proto/problems/problems.h"

constexpr int ISSUERS_MAX = 20;
constexpr int ORGANIZATIONS_MAX = 100;

static struct account account_at(const struct db_page *l, size_t i)
{
	return account_of(json_object_get(json_array_get(l->rows, i), ":account"));
}

static bool is_listed(const struct db_page *l, int64_t id)
{
	for (size_t i = 0; i < json_array_size(l->rows); i++)
		if (account_at(l, i).id == id)
			return true;
	return false;
}

/*
 * Organization names: `all` that the credential has full access to, those that the user `owns`,
 * and those that are `hidden` until the user signs in through their identity provider.
 */
struct organizations {
	json_t *all, *owns, *hidden;
};

static int await_list_organizations(struct request *rq, const struct organizations *out)
{
	struct metadb *db = rq->worker->metadb;
	struct db_page found, with_hidden = {};
	int rc;

	if (rq->caller == NULL || !auth_has_scopes(rq, SCOPE_READ_ORG))
		return 0;
	rc = await_organizations_of(db, rq->arena, rq->caller->account_id, 0,
				    rq->caller->token_id, 0, ORGANIZATIONS_MAX, &found);
	if (rc == 0 && rq->caller->kind == TOKEN_SESSION)
		rc = await_organizations_of(db, rq->arena, rq->caller->account_id, 0, 0, 0,
					    ORGANIZATIONS_MAX, &with_hidden);
	for (size_t i = 0; rc == 0 && i < json_array_size(found.rows); i++) {
		const char *login = account_at(&found, i).login;

		json_array_append_new(out->all, json_string(login));
		if (row_int(json_array_get(found.rows, i), "_role") == MEMBERSHIP_OWNER)
			json_array_append_new(out->owns, json_string(login));
	}
	for (size_t i = 0; rc == 0 && i < json_array_size(with_hidden.rows); i++) {
		struct account a = account_at(&with_hidden, i);

		if (row_bool(json_array_get(with_hidden.rows, i), "_sso_required") &&
		    !is_listed(&found, a.id))
			json_array_append_new(out->hidden, json_string(a.login));
	}
	return rc;
}

/*
 * For a site administrator's session, adds whether it is elevated and what elevation requires.
 */
static int await_add_elevation(struct request *rq, json_t *user)
{
	struct session_elevation e;
	int rc;

	if (!rq->caller->site_admin || rq->caller->kind != TOKEN_SESSION)
		return 0;
	rc = await_session_elevation(rq->worker->metadb, rq->arena, rq->caller->token_id,
				     SESSION_LATELY_MS, &e);
	if (rc == 0)
		json_object_set_new(
			user, "elevation",
			json_pack("{s:o, s:b}", "expires_at",
				  e.until == 0 ? json_null()
					       : json_string(api_json_time(rq->arena, e.until)),
				  "needs_password", !e.lately));
	if (rc == 0 && e.auth_time_missing)
		json_object_set_new(json_object_get(user, "elevation"), "auth_time_missing",
				    json_true());
	return rc;
}

/* The name under which `storage_problems` reports an entry of the list, or NULL. */
static const char *summary_name(const json_t *problem)
{
	static const char *const names[PROBLEM_COUNT] = {
		[PROBLEM_STORAGE_MISSING] = "no_storage",
		[PROBLEM_LAYERS_LOST] = "lost_layers",
		[PROBLEM_DAEMON_UNREACHABLE] = "unreachable_disks",
		[PROBLEM_DISK_FULL] = "low_space",
		[PROBLEM_DISK_NEARLY_FULL] = "low_space",
	};
	const char *code = json_string_value(json_object_get(problem, "code"));
	const char *severity = json_string_value(json_object_get(problem, "severity"));

	if (json_is_true(json_object_get(problem, "dismissed")))
		return NULL;
	for (enum problem p = 0; p < PROBLEM_COUNT; p++)
		if (names[p] != NULL && strcmp(problem_catalog[p].code, code) == 0)
			return names[p];
	return strcmp(severity, "info") != 0 ? "other" : NULL;
}

/* Summarizes the problems without their details, which require an elevated session. */
static int await_storage_problems(struct request *rq, json_t **out, json_t **named)
{
	json_t *list, *problem, *seen = json_object();
	int rc = await_problem_list_quickly(rq->worker->metadb, &list);
	size_t i;

	*out = rc == 0 ? json_array() : NULL;
	*named = rc == 0 ? json_array() : NULL;
	json_array_foreach(json_object_get(list, "problems"), i, problem) {
		const char *name = summary_name(problem);
		const char *severity = row_text(problem, "severity");

		if (rc == 0 && strcmp(severity, "info") != 0)
			json_array_append_new(*named, json_pack("{s:s, s:s, s:s}", "code",
								row_text(problem, "code"),
								"severity", severity, "summary",
								row_text(problem, "summary")));
		if (rc == 0 && name != NULL && json_object_get(seen, name) == NULL) {
			json_object_set_new(seen, name, json_true());
			json_array_append_new(*out, json_string(name));
		}
	}
	json_decref(seen);
	json_decref(list);
	return rc;
}

/* For an empty message, the web UI shows a translated text of its own. */
static const char *read_only_message(struct request *rq, const struct registry_modes *modes)
{
	struct standby_state standby;

	if (at_second_site(rq->worker))
		return auth_site_message(rq);
	if (!task_caller()->used_standby)
		return modes->read_only.on ? modes->read_only.message : NULL;
	metadb_standby(rq->worker->metadb, &standby);
	if (standby.lag_ms > rq->worker->set->database_standby_max_lag)
		return reply_constant(rq,
				      "[public_only] The primary database is unreachable. Only "
				      "public packages are available, and you are signed out "
				      "until it returns.");
	return reply_constant(rq,
			      "[primary_unreachable] The primary database is unreachable. You "
			      "can pull, but you cannot sign in or make changes.");
}

static int await_reply_session(struct request *rq, bool with_storage)
{
	const struct caller *c = rq->caller;
	struct organizations orgs = {json_array(), json_array(), json_array()};
	json_t *user = json_null(), *problems = NULL, *named = NULL, *issuers, *directories;
	struct registry_modes now;
	const char *read_only;
	int passwords = await_password_allowed(rq->worker->metadb, 0);
	int rc = passwords < 0 ? passwords : await_list_organizations(rq, &orgs);

	if (rc == 0)
		rc = await_directory_names(rq->worker->metadb, rq->arena, c != NULL,
					   &directories);
	if (rc == 0)
		rc = await_issuer_sign_in_list(rq->worker->metadb, rq->arena, ISSUERS_MAX,
					       &issuers);
	if (rc == 0)
		rc = await_modes(rq->worker->metadb, rq->arena, &now);
	if (rc == 0 && c != NULL) {
		user = json_pack("{s:I, s:s, s:b, s:n}", "id", (json_int_t)c->account_id,
				 "login", c->login, "site_admin", c->site_admin, "elevation");
		if (c->auditor)
			json_object_set_new(user, "auditor", json_true());
		rc = await_add_elevation(rq, user);
	}
	if (rc == 0 && with_storage && c != NULL && c->site_admin && c->kind == TOKEN_SESSION)
		rc = await_storage_problems(rq, &problems, &named);
	if (rc < 0) {
		json_decref(orgs.all);
		json_decref(orgs.owns);
		json_decref(orgs.hidden);
		json_decref(user);
		return reply_failure(rq, rc, "looking up a session");
	}
	read_only = read_only_message(rq, &now);
	return api_json_reply(
		rq, 200,
		json_pack(
			"{s:o, s:o, s:o, s:o, s:{s:b, s:o, s:O}, s:s?, s:o*, s:o, s:o*, s:o*}",
			"user", user, "organizations", orgs.all, "owned_organizations",
			orgs.owns, "sign_on_needed", orgs.hidden, "sign_in", "password",
			passwords, "issuers", api_objects(rq, issuers), "directories",
			directories, "read_only", read_only, "read_only_reason",
			read_only != NULL ? api_json_message_code(rq, read_only) : NULL,
			"maintenance",
			now.maintenance.on ? json_string(now.maintenance.message) : json_null(),
			"storage_problems", problems, "problems", named));
}

int api_session_get(struct request *rq)
{
	static const char *const parts[] = {"storage_problems"};
	unsigned wanted = 0;
	int status = api_query_words(rq, "Session", "include", parts, 1, &wanted);

	return status != 0 ? status : await_reply_session(rq, wanted != 0);
}
