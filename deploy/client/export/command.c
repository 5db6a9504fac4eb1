/*
 * `packhouse package export`. For each owner, it creates a temporary push rule and has the
 * gateways run its steps (gateway/remote/rules/export.c). Only an owner may create such a rule,
 * so a site administrator acts as one, with a temporary token. If the command is killed, the
 * rule and the token expire. The import's session handles signals and retries.
 */
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "deploy/client/handlers.h"
#include "deploy/client/import/import.h"
#include "deploy/client/resources.h"

constexpr long long TOKEN_MS = 15 * 60 * 1000LL;
constexpr int RENEWAL_S = 300;
constexpr int IDLE_POLLS = 150; /* of two seconds each */
constexpr int RETRIES = 3;
constexpr int DELAY_MAX_S = 300; /* an idle rule expires after 600 */
#define OWN_ACCOUNTS_ONLY                                                 \
	"--allow-private-network applies only to accounts that you own; " \
	"add the target's address to gateway.remote_networks instead"

static const char *user; /* whom a site administrator acts as, or NULL */
static json_t *token;	 /* of that user */
static time_t renewal;	 /* when to replace it */
static const char *rule; /* its path, for the caller's own token */
static char *refusal;	 /* why the last function that returned NULL or false failed */
static json_t *failures;
static json_t *digests; /* the set of the current package's exported images */
static size_t exported;

/* Copies the reason, which must outlive the current scope. */
static bool refuse(const char *reason)
{
	free(refusal);
	if ((refusal = strdup(reason)) == NULL)
		fail("out of memory");
	return false;
}

static json_t *result_of(struct reply reply)
{
	refuse(or_else(reply.error, "the response is not JSON"));
	return reply.error == NULL ? reply.body : NULL;
}

static void revoke_token(void)
{
	revoke_temporary_token(token);
	json_decref(token);
	token = NULL;
}

static void clean_up(void)
{
	if (rule != NULL && call_registry("DELETE", rule, NULL).error != NULL)
		notice("packhouse: warning: cannot delete %s, which expires in ten minutes",
		       rule);
	rule = NULL;
	revoke_token();
}

/* Sends a POST, or a GET if there is no body. */
static json_t *call_as_owner(const char *path, const json_t *body)
{
	if (user != NULL && (token == NULL || time(NULL) > renewal)) {
		revoke_token();
		renewal = time(NULL) + RENEWAL_S;
		token = json_incref(result_of(
			create_temporary_token(user, "packhouse package export", TOKEN_MS,
					       pack("[sss*]", "write:packages", "admin:org",
						    is_caller(user) ? "site_admin" : NULL))));
		if (token == NULL)
			return NULL;
	}
	return result_of(
		call_as(string_at(token, "token"), body != NULL ? "POST" : "GET", path, body));
}

static void report_failure(const char *name, const char *reason)
{
	if (user != NULL && !is_caller(user) && strstr(reason, "allow_private_network") != NULL)
		reason = format("%s. " OWN_ACCOUNTS_ONLY, reason);
	json_array_append(failures, pack("{ss ss}", "name", name, "reason", reason));
	if (option("--json") == NULL)
		print_line("not exported: %s: %s", name, reason);
}

static bool target_responds(const char *remote)
{
	const json_t *test = call_as_owner(format("%s/test", remote), pack("{}"));

	return test != NULL && (true_at(test, "ok") || refuse(text_at(test, "message")));
}

/* Returns the step's report, after repeating it for a temporary failure. */
static json_t *export_step(const char *path, const json_t *body)
{
	for (int tries = 0;; tries++) {
		json_t *step = call_as_owner(path, body), *image;
		int idle = 0;

		while (equal(string_at(step, "state"), "running") ||
		       (equal(string_at(step, "state"), "waiting") && idle++ < IDLE_POLLS))
			step = call_as_owner(path, NULL);
		image = json_array_get(member(step, "images"), 0);
		if (member(step, "next") != NULL &&
		    (string_at(image, "retry") == NULL || tries == RETRIES))
			return step;
		if (step != NULL)
			refuse("no gateway has exported it; check that it still exists, "
			       "and run `packhouse status`");
		if (tries == RETRIES || idle > IDLE_POLLS)
			return NULL;
		sleep((unsigned)MIN(MAX(integer_at(image, "retry_after"), 1 << tries),
				    DELAY_MAX_S));
	}
}

/* Sets `after` in `body` to the next page. Returns false if the owner's other packages would
 * fail too. */
static bool export_page(const char *remote, const char *package, json_t *body)
{
	json_t *step = export_step(format("%s/export", remote), body), *image;
	size_t i;

	json_object_set(body, "after", step != NULL ? member(step, "next") : json_null());
	if (step == NULL) {
		report_failure(package, refusal);
		return target_responds(remote);
	}
	json_array_foreach(member(step, "images"), i, image) {
		if (string_at(image, "message") == NULL)
			json_object_set(digests, text_at(image, "digest"), json_null());
		else
			report_failure(
				image_name(&(struct repository){.package = package}, image),
				text_at(image, "message"));
		if (string_at(image, "retry") != NULL && !target_responds(remote))
			return false;
	}
	return true;
}

static bool export_package(const char *remote, const char *owner, const char *name)
{
	const char *package = format("%s/%s", owner, name);
	size_t pages = 0;
	json_t *body = pack("{ss}", "package", name);
	bool ok;

	digests = pack("{}");
	do {
		struct arena *outer = begin_scope();

		count_page(&pages);
		ok = export_page(remote, package, body);
		end_scope(outer);
	} while (ok && json_is_object(member(body, "after")));
	exported += json_object_size(digests);
	if (ok && option("--json") == NULL)
		print_line("%s: %s at the target", package,
			   counted(json_object_size(digests), "image"));
	return ok;
}

/* Sets `user` to an owner who is not suspended, preferably the caller. */
static bool choose_user(const char *owner, bool is_org)
{
	json_t *owners = is_org ? list_registry(format("orgs/%s/members?role=admin", owner))
				: pack("[{ss}]", "login", owner);

	for (size_t i = 0; i < json_array_size(owners); i++)
		if (is_caller(user = text_at(json_array_get(owners, i), "login")))
			return true;
	/* The rule belongs to that owner, who must not gain access to private networks. */
	if (option("--allow-private-network") != NULL)
		return refuse(OWN_ACCOUNTS_ONLY);
	user = string_at(find_active_user(owners), "login");
	return user != NULL ||
	       refuse(is_org ? "the organization has no owner who is not suspended"
			     : "the user is suspended");
}

/* `path` is the owner's target_path(). */
static bool export_owner(const char *owner, const char *path, json_t *settings)
{
	const char *url = operand(0), *remotes, *remote;
	bool is_org = equal(first_segment(path), "orgs");
	json_t *created, *packages, *package;
	size_t i, len = strlen(url);

	if (is_site_admin() && !choose_user(owner, is_org))
		return false;
	remotes = format("%s/remotes", !is_org && user != NULL ? "user" : path);
	json_object_set(settings, "url",
			pack("s%++", url, len - (url[len - 1] == '/'), "/", owner));
	if ((created = call_as_owner(remotes, settings)) == NULL)
		return false;
	rule = format("%s/remotes/%s", path, text_at(created, "id"));
	remote = format("%s/%s", remotes, text_at(created, "id"));
	if (!target_responds(remote))
		return false;
	packages =
		list_registry(is_site_admin() ? with_query("admin/packages", "owner", owner)
					      : format("%s/%s/packages?package_type=container",
						       is_org ? "orgs" : "users", owner));
	json_array_foreach(packages, i, package)
		if (!export_package(remote, owner, text_at(package, "name")))
			return false;
	return true;
}

/* As the keys of an object: the operands, or else all accounts with packages, except caches. */
static json_t *selected_owners(void)
{
	json_t *owners = pack("{}"), *list, *one;
	size_t i;

	for (i = 1; i < invocation.args.operand_count; i++)
		json_object_set(owners, lowercase(invocation.args.operands[i]), json_null());
	if (json_object_size(owners) > 0)
		return owners;
	if (!is_site_admin())
		usage_error(
			"name the owners; only a site administrator can export all of them");
	list = get_all("admin/packages");
	json_array_foreach(list, i, one)
		json_object_set(owners, lowercase(text_at(one, "owner.login")), json_null());
	list = get_all("admin/remotes");
	json_array_foreach(list, i, one)
		if (equal(string_at(one, "mode"), "cache"))
			json_object_del(owners, lowercase(text_at(one, "owner.login")));
	return owners;
}

void package_export(void)
{
	json_t *settings = remote_settings(), *owners, *path;
	const char *owner;

	http_retry_when_busy();
	label_field("url", "URL");
	json_object_update(settings, pack("{ss s[s] si}", "mode", "push", "packages",
					  "packhouse-export", "interval", 0));
	owners = selected_owners();
	failures = pack("[]");
	/* These lookups do not retry, and their cached results must outlive the scopes below.
	 */
	caller();
	json_object_foreach(owners, owner, path)
		json_object_set(owners, owner, pack("s", target_path(owner)));
	begin_unlocked_session(clean_up);
	json_object_foreach(owners, owner, path) {
		struct arena *outer = begin_scope();

		if (!export_owner(owner, as_text(path), settings))
			report_failure(format("%s/*", owner), refusal);
		clean_up();
		end_scope(outer);
	}
	end_session();
	show_result(pack("{sb sI sO}", "complete", json_array_size(failures) == 0, "images",
			 (json_int_t)exported, "failures", failures),
		    "exported %s", counted(exported, "image"));
	flush_output();
	if (json_array_size(failures) > 0)
		fail("the export is incomplete (%s); fix the causes, and run it again",
		     counted(json_array_size(failures), "failure"));
}
