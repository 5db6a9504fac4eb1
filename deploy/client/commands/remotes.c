/* `packhouse remote`: caches and replication rules. */
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/commands/mirrors.h"
#include "deploy/client/credentials.h"
#include "deploy/client/effect.h"
#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int POLL_MIN_MS = 100;
constexpr int POLL_MAX_MS = 5000;

/* The options of `remote add` and `remote set` that map to one field each. */
static const struct option_field SETTINGS[] = {
	{"--url", "url", FIELD_TEXT},
	{"--api-prefix", "api_prefix", FIELD_TEXT_OR_NONE},
	{"--auth", "auth", FIELD_TEXT},
	{"--token-url", "token_url", FIELD_TEXT_OR_NONE},
	{"--ca", "ca_certificate", FIELD_FILE_OR_NONE},
	{"--packages", "packages", FIELD_LIST},
	{"--tags", "tags", FIELD_LIST},
	{"--max-age", "max_age", FIELD_TEXT},
	{"--delay", "delay", FIELD_TEXT},
	{"--delay-tags", "delay_tags", FIELD_LIST},
	{"--keep-days", "keep_days", FIELD_TEXT_OR_NONE},
	{"--max-size", "max_size", FIELD_SIZE_OR_NONE},
	{"--default-path", "default_path", FIELD_TEXT_OR_NONE},
	{"--prefetch", "prefetch", FIELD_LIST_OR_NONE},
	{"--team", "team", FIELD_TEXT_OR_NONE},
	{"--interval", "interval", FIELD_TEXT},
	{"--active", "active", FIELD_SWITCH},
	{"--prune", "prune", FIELD_SWITCH},
	{"--replace", "replace", FIELD_SWITCH},
	{"--share-private", "share_private", FIELD_SWITCH},
	{"--allow-private-network", "allow_private_network", FIELD_SWITCH},
	{},
};

/* The error does not repeat FILE, which may be a password that was given by mistake. */
static void add_login(json_t *fields, const char *file)
{
	const char *text, *colon;

	if (equal(file, "none")) {
		json_object_set(fields, "username", json_null());
		return;
	}
	if (!equal(file, "-") && access(file, R_OK) != 0)
		usage_error("--login: cannot read the file. Give a file that contains "
			    "USERNAME:PASSWORD, or - for standard input");
	text = read_secret(file, "USERNAME:PASSWORD: ");
	colon = strchr(text, ':');
	if (colon == NULL || colon == text || colon[1] == '\0')
		fail("--login: expected USERNAME:PASSWORD in the input");
	json_object_update(fields, pack("{ss% ss}", "username", text, (size_t)(colon - text),
					"password", colon + 1));
}

json_t *remote_settings(void)
{
	json_t *fields = fields_from_options(SETTINGS);

	label_field("username", "--login");
	label_field("password", "--login");
	if (option("--login") != NULL)
		add_login(fields, option("--login"));
	return fields;
}

static const char *remotes_path(void)
{
	if (strchr(operand(0), '/') != NULL)
		usage_error("%s: expected a user or an organization", operand(0));
	return format("%s/remotes", target_path(operand(0)));
}

static const char *remote_path(void)
{
	return depends_on(format("%s/%s", remotes_path(), encoded(operand(1))),
			  format("the remote %s of %s", operand(1), operand(0)));
}

static bool is_cache(const json_t *remote)
{
	return equal(string_at(remote, "mode"), "cache");
}

static const char *remote_state(const json_t *remote)
{
	if (json_is_true(member(remote, "disabled")))
		return "disabled";
	if (!json_is_true(member(remote, "active")))
		return "inactive";
	if (equal(string_at(remote, "status.state"), "ok") &&
	    json_is_true(member(remote, "status.quota_full")))
		return "quota-full";
	return text_at(remote, "status.state");
}

static const char *as_limit(const json_t *limit)
{
	return json_is_null(limit) ? "no limit" : as_text(limit);
}

static const char *as_size_limit(const json_t *limit)
{
	return json_is_number(limit) ? as_size_setting(limit) : as_limit(limit);
}

static void show_remote(const json_t *remote)
{
	show_fields(
		remote,
		COLUMNS(COLUMN("ID", "id"), COLUMN("Owner", "owner.login"),
			COLUMN("Mode", "mode"), COLUMN("URL", "url"),
			COLUMN("Username", "username"), COLUMN("Authentication", "auth"),
			COLUMN("API prefix", "api_prefix"), COLUMN("Token URL", "token_url"),
			COLUMN("Private CA", "has_ca_certificate"),
			COLUMN("Private network", "allow_private_network"),
			COLUMN("Packages", "packages"), COLUMN("Tags", "tags"),
			COLUMN("Prune", "prune"), COLUMN("Replace", "replace"),
			{"Interval", "interval", as_duration},
			{"Maximum age", "max_age", as_duration},
			{"Delay", "delay", as_duration}, COLUMN("Delayed tags", "delay_tags"),
			{"Days to keep", "keep_days", as_limit},
			{"Maximum size", "max_size", as_size_limit},
			{"Used size", "used_size", as_size_limit},
			COLUMN("Prefetch", "prefetch"), COLUMN("Default path", "default_path"),
			COLUMN("Team", "team"), COLUMN("Share private", "share_private"),
			COLUMN("Mirror of", "mirrors"), COLUMN("Creator", "creator.login"),
			{"State", "", remote_state}, COLUMN("Message", "status.message"),
			COLUMN("Last success", "status.succeeded_at"),
			COLUMN("Paused until", "status.rests_until"),
			COLUMN("Requests left", "status.rate_limit_remaining"),
			COLUMN("Waiting", "status.waiting"),
			COLUMN("Waiting images", "status.waiting_images"),
			COLUMN("Failing", "status.failing"),
			COLUMN("Conflicts", "status.conflicts")));
}

void remote_list(void)
{
	const char *all = reads_site() ? "admin/remotes" : "user/remotes";

	show_list(get_all(operand(0) != NULL ? remotes_path() : all),
		  COLUMNS(COLUMN("OWNER", "owner.login"), COLUMN("ID", "id"),
			  COLUMN("MODE", "mode"), COLUMN("URL", "url"),
			  {"STATE", "", remote_state}, COLUMN("WAITING", "status.waiting"),
			  COLUMN("FAILING", "status.failing"),
			  COLUMN("CONFLICTS", "status.conflicts"),
			  COLUMN("MESSAGE", "status.message")));
}

void remote_show(void)
{
	show_remote(get(remote_path()));
}

/* Adds `mode` and `url`, and checks the options that only a cache has. */
static void add_mode(json_t *fields)
{
	static const char *const modes[] = {"--cache", "--pull", "--push"};
	static const char *const cache_options[] = {"--owner", "--visibility", "--mirror"};
	const char *visibility = or_else(option("--visibility"), "private");
	int count = 0;

	for (size_t i = 0; i < countof(modes); i++) {
		if (option(modes[i]) == NULL)
			continue;
		json_object_update(
			fields, pack("{ss ss}", "mode", modes[i] + 2, "url", option(modes[i])));
		label_field("url", modes[i]);
		count++;
	}
	if (count != 1)
		usage_error("give exactly one of --cache URL, --pull URL and --push URL");
	for (size_t i = 0; i < countof(cache_options); i++)
		if (option(cache_options[i]) != NULL && !is_cache(fields))
			usage_error("%s applies only to --cache", cache_options[i]);
	if (!equal(visibility, "private") && !equal(visibility, "internal") &&
	    !equal(visibility, "public"))
		usage_error("--visibility %s: expected private, internal or public",
			    visibility);
	if (option("--mirror") != NULL && !is_site_admin())
		fail("--mirror requires a site administrator and the site_admin scope");
}

/* Returns false if the account exists already. */
static bool create_organization(const char *name)
{
	struct response found = http_send("GET", format("users/%s", encoded(name)), NULL, NULL);
	const char *owner = option("--owner");

	if (found.status != 404) {
		if (owner != NULL && found.status == 200)
			notice("packhouse: warning: %s exists, so --owner is ignored", name);
		return false;
	}
	if (!is_site_admin())
		fail("the organization %s was not found, and only a site "
		     "administrator can create it",
		     name);
	if (option("--team") != NULL && !equal(option("--team"), "none"))
		fail("--team: the new organization %s has no teams. Create the cache "
		     "without --team, then run `packhouse team add %s/%s` and "
		     "`packhouse remote set %s ID --team %s`",
		     name, name, option("--team"), name, option("--team"));
	owner = text_at(owner != NULL ? find_user(owner) : caller(), "login");
	request("POST", "admin/organizations", pack("{ss ss}", "login", name, "admin", owner));
	return true;
}

/* If the registry rejects the remote, this deletes an organization that was created for it. */
static json_t *create_remote(const json_t *fields)
{
	bool created = is_cache(fields) && create_organization(operand(0));
	struct response r = http_send("POST", remotes_path(), as_json(fields), NULL);

	if (created &&
	    (r.status / 100 != 4 ||
	     http_send("DELETE", org_path(operand(0)), NULL, NULL).status / 100 != 2))
		record_change(format("created the organization %s", operand(0)));
	return http_result(&r);
}

static void print_pull_example(const json_t *cache)
{
	const char *url = credentials()->public_url, *host = strstr(url, "://");
	bool docker_hub = equal(string_at(cache, "url"), "https://docker.io");

	print_line("Pull through it with: docker pull %s/%s/%s", host != NULL ? host + 3 : url,
		   text_at(cache, "owner.login"), docker_hub ? "alpine:latest" : "NAME:TAG");
	if (equal(string_at(try_get(org_path(operand(0))), "default_package_visibility"),
		  "private"))
		print_line("Its packages are private: only the organization's "
			   "owners%s can pull them.",
			   string_at(cache, "team") != NULL ? " and the team" : "");
}

void remote_add(void)
{
	const char *visibility = option("--visibility"), *mirror = option("--mirror"), *done;
	json_t *fields = remote_settings(), *remote;

	add_mode(fields);
	if (mirror != NULL) {
		label_field("host", "--mirror");
		confirm_mirror_change(mirror, operand(0));
	}
	remote = create_remote(fields);
	done = format("created the %s%s %s of %s for %s", text_at(remote, "mode"),
		      is_cache(remote) ? "" : " rule", text_at(remote, "id"), operand(0),
		      text_at(remote, "url"));
	record_change(done);
	if (visibility != NULL) {
		label_field("default_package_visibility", "--visibility");
		request("PATCH", org_path(operand(0)),
			pack("{ss}", "default_package_visibility", visibility));
		record_change(format("made new packages %s", visibility));
	}
	if (mirror != NULL)
		put_mirror(mirror, operand(0), NULL);
	show_result(remote, "%s%s", done,
		    mirror != NULL ? format(", as the mirror of %s", mirror) : "");
	mention_saved_patterns(operand(0), "remote", text_at(remote, "id"));
	if (is_cache(remote) && option("--json") == NULL)
		print_pull_example(remote);
}

void remote_update(void)
{
	const json_t *fields = remote_settings();

	if (json_object_size(fields) == 0)
		usage_error("give at least one setting");
	show_remote(confirmed_request("PATCH", remote_path(), fields, ASK_IF_LOSS, NULL,
				      "The remote %s of %s will be changed.", operand(1),
				      operand(0)));
	mention_saved_patterns(operand(0), "remote", operand(1));
}

void remote_test(void)
{
	const char *name = operand(2), *colon = name != NULL ? strrchr(name, ':') : NULL;
	const char *digest;
	json_t *result;

	if (colon != NULL)
		name = format("%.*s", (int)(colon - name), name);
	result = request(
		"POST", format("%s/test", remote_path()),
		pack("{ss* ss*}", "package", name, "tag", colon != NULL ? colon + 1 : NULL));
	digest = string_at(result, "digest");
	if (json_is_true(member(result, "ok"))) {
		bool push = equal(text_at(request("GET", remote_path(), NULL), "mode"), "push");

		show_result(result, "ok%s%s%s", digest != NULL ? ": " : "", or_else(digest, ""),
			    push ? " (write access was not tested)" : "");
		return;
	}
	if (option("--json") != NULL)
		print_json(result);
	fail("the test failed: %s",
	     or_else(string_at(result, "message"), text_at(result, "state")));
}

static const char *as_job_name(const json_t *name)
{
	return equal(as_text(name), "*") ? "(package discovery)" : as_text(name);
}

static void show_packages(const json_t *packages)
{
	show_list(packages,
		  COLUMNS({"PACKAGE", "name", as_job_name}, COLUMN("STATE", "state"),
			  COLUMN("TAG-UPDATES", "copied_tags"),
			  {"TRANSFERRED", "copied_size", as_size},
			  {"LAST-SUCCESS", "succeeded_at", as_time_or_never},
			  COLUMN("CONFLICTS", "conflicts"), COLUMN("MESSAGE", "message")));
	for (size_t i = 0; i < json_array_size(packages); i++) {
		const json_t *one = json_array_get(packages, i);

		if (string_at(one, "warning") != NULL)
			notice("packhouse: warning: %s: %s", text_at(one, "name"),
			       text_at(one, "warning"));
	}
}

void remote_packages(void)
{
	show_packages(get_all(
		with_query(format("%s/packages", remote_path()), "state", option("--state"))));
}

void remote_waiting(void)
{
	show_list(get_all(format("%s/waiting", remote_path())),
		  COLUMNS(COLUMN("PACKAGE", "package"), COLUMN("TAG", "tag"),
			  COLUMN("DIGEST", "digest"), COLUMN("UNTIL", "until"),
			  COLUMN("BLOCKED", "blocked")));
}

static bool is_among(const json_t *names, const char *name)
{
	json_t *one;
	size_t i;

	json_array_foreach(names, i, one)
		if (equal(json_string_value(one), name))
			return true;
	return names == NULL;
}

/* The remote's packages that are among `names`; NULL selects all. */
static json_t *selected_packages(const char *path, const json_t *names)
{
	json_t *all = get_all(format("%s/packages", path)), *selected = pack("[]"), *one;
	size_t i;

	json_array_foreach(all, i, one)
		if (is_among(names, string_at(one, "name")))
			json_array_append(selected, one);
	return selected;
}

/* A rule has no job for a name that its source does not have. */
static void require_packages(const json_t *names, const json_t *packages)
{
	json_t *known = pack("[]"), *unknown = pack("[]"), *one;
	size_t i;

	json_array_foreach(packages, i, one)
		json_array_append(known, json_object_get(one, "name"));
	json_array_foreach(names, i, one)
		if (!is_among(known, json_string_value(one)))
			json_array_append(unknown, one);
	if (json_array_size(unknown) > 0)
		fail("not found at the rule's source: %s", as_enumeration(unknown));
}

/* Polls until the remote has no pending work. Failed packages do not count as pending. */
static void wait_for_remote(const char *path, const char *deadline)
{
	for (int ms = POLL_MIN_MS;; ms += ms < POLL_MAX_MS ? ms / 10 : 0) {
		const json_t *remote = get(path);

		if (json_integer_value(member(remote, "status.waiting")) == 0)
			return;
		if (!json_is_true(member(remote, "active")))
			fail("the remote became %s before the run ended", remote_state(remote));
		if (strcmp(time_from_now(0), deadline) >= 0)
			fail("timed out with %s packages waiting; the run continues",
			     text_at(remote, "status.waiting"));
		poll(NULL, 0, ms);
	}
}

void remote_run(void)
{
	const char *deadline = or_else(option_time("--timeout", 1), time_from_now(DAY_MS));
	json_t *names = operand(2) != NULL ? pack("[]") : NULL, *result, *one;
	size_t i, failed = 0, unmatched = 0;
	const char *path;

	if (option("--timeout") != NULL && option("--wait") == NULL)
		usage_error("--timeout applies only to --wait");
	for (i = 2; i < invocation.args.operand_count; i++)
		json_array_append(names, pack("s", invocation.args.operands[i]));
	path = remote_path();
	result = request(
		"POST", format("%s/runs", path),
		pack("{sO* sb}", "packages", names, "again", option("--again") != NULL));
	if (is_cache(get(path))) {
		show_result(result, "the cache will check each tag at its next pull");
		return;
	}
	if (option("--wait") == NULL) {
		if (names != NULL)
			require_packages(names, selected_packages(path, names));
		show_result(
			result,
			"started a run; `packhouse remote packages %s %s` shows its progress",
			operand(0), operand(1));
		return;
	}
	wait_for_remote(path, deadline);
	result = selected_packages(path, names);
	show_packages(result);
	require_packages(names, result);
	if (json_array_size(result) == 0)
		notice("packhouse: warning: no packages match the rule. Check its URL and "
		       "--packages; if the source has no catalog, name the packages without "
		       "wildcards");
	/* A package has a message until a run succeeds, also while it is retried. */
	json_array_foreach(result, i, one) {
		failed += string_at(one, "message") != NULL;
		unmatched += json_is_false(member(one, "has_tags"));
	}
	if (failed > 0)
		fail("%s failed and will be retried", counted(failed, "package"));
	if (unmatched > 0 && unmatched == json_array_size(result))
		notice("packhouse: warning: no tags at the source match the rule. Check its "
		       "--tags");
}

void remote_remove(void)
{
	const char *path = remote_path();
	const json_t *remote = get(path);
	const char *mirror = json_string_value(json_array_get(member(remote, "mirrors"), 0));
	bool purge = option("--purge") != NULL;

	if (purge && !is_cache(remote))
		fail("--purge applies only to a cache; deleting a rule deletes no packages");
	if (purge && !is_site_admin() && !has_scope("delete:packages"))
		fail("--purge requires a token with the delete:packages scope");
	if (mirror != NULL)
		fail("the cache serves the mirror of %s; a site administrator must first "
		     "change or remove that mirror",
		     mirror);
	if (!purge && json_is_true(member(remote, "has_packages")))
		fail("the cache has packages; add --purge to delete them permanently");
	path = with_force(with_query(path, "purge", purge ? "true" : NULL));
	show_result(
		confirmed_request(
			"DELETE", path, NULL, ASK_ALWAYS, remote,
			"The %s%s %s of %s for %s will be deleted%s.", text_at(remote, "mode"),
			is_cache(remote) ? "" : " rule", operand(1), operand(0),
			text_at(remote, "url"),
			purge ? ", and all of its packages will be permanently deleted" : ""),
		"deleted the remote %s", operand(1));
}
