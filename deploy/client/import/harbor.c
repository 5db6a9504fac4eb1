/*
 * Lists Harbor's projects, and has the configuration of each translated and applied. It acts as
 * the site administrator, because a robot's token cannot outlive the token that creates it.
 */
#include "deploy/client/import/harbor.h"

#define KNOWN_PROJECTS "harbor projects" /* the scope of records that identify a Harbor */

static json_t *projects; /* to import, by name: Harbor's object, with members of our own */
static json_t *names;	 /* the set of all that Harbor has listed */
static bool lists_whole_site, is_administrator;

static void check_issuer(const char *url)
{
	bool is_directory = strstr(url, "ldap") == url, found = false;
	json_t *known = list_registry(is_directory ? "admin/directories" : "admin/issuers"),
	       *entry;
	const char *problem;
	size_t i;

	json_array_foreach(known, i, entry) {
		const char *path = format("admin/issuers/%s/sign-in", text_at(entry, "id"));

		if (!equal(url, text_at(entry, is_directory ? "url" : "issuer")))
			continue;
		if (is_directory || call_registry("GET", path, NULL).status != 404)
			return;
		found = true;
	}
	if (!found)
		fail("--issuer %s is not the URL of an identity provider or directory here",
		     url);
	problem =
		format("--issuer %s: users cannot sign in through this provider, so its groups "
		       "cannot be mapped; set up single sign-on first",
		       url);
	if (writes_config()) /* `apply` would reject the file */
		fail("%s", problem);
	notice("warning: %s", problem);
}

void check_harbor_options(void)
{
	static const char *const harbor_only[] = {"--issuer", "--robot-tokens",
						  "--robot-secrets", "--write-config"};

	for (size_t i = 0; i < sizeof(harbor_only) / sizeof(*harbor_only); i++) {
		if (source.kind == KIND_HARBOR || option(harbor_only[i]) == NULL)
			continue;
		if (source.probe_error != NULL)
			fail("cannot reach %s: %s", source.address.origin, source.probe_error);
		usage_error("%s applies only to Harbor, and %s is not Harbor", harbor_only[i],
			    source.address.host);
	}
	if (option("--issuer") != NULL)
		check_issuer(option("--issuer"));
	if (writes_config())
		check_config_file();
	open_robot_files();
}

static json_t *require_list(const char *path, const char *fields)
{
	struct reply reply = fetch_list(path, fields);

	if (reply.error != NULL)
		fail("%s: %s", source.api_name, reply.error);
	return reply.body;
}

static void list_repositories(json_t *list, json_t *project)
{
	const char *base = format("projects/%s/repositories", text_at(project, "name"));
	json_t *repositories =
		       require_list(format("%s?page_size=100", base), "name description"),
	       *entry;
	size_t i;

	json_object_set(project, "is_empty", json_boolean(json_array_size(repositories) == 0));
	json_array_foreach(repositories, i, entry) {
		/* Harbor decodes a repository's name twice. */
		const char *segment =
			encoded(encoded(after_first_segment(text_at(entry, "name"))));

		json_array_append(list, pack("{ss ss++ ss* ss}", "name", text_at(entry, "name"),
					     "api_path", base, "/", segment, "readme",
					     string_at(entry, "description"), "visibility",
					     visibility_of(project)));
	}
}

static void add_project(json_t *list, json_t *project)
{
	const char *name = text_at(project, "name"), *target = or_else(option("--to"), name);
	bool is_named = *source.address.path != '\0';
	/* A cache lists every upstream tag, so they are copied only on request. */
	bool is_cache =
		integer_at(project, "registry_id") != 0 && (!is_named || writes_config());

	if (!is_named && option("--to") != NULL)
		target = format("%s/%s", target, name);
	json_object_update(project, pack("{ss sb sb}", "target", target, "is_cache", is_cache,
					 "is_named", is_named));
	json_object_set(projects, name, project);
	if (!is_cache && !writes_config())
		list_repositories(list, project);
}

json_t *list_harbor(void)
{
	const char *wanted =
		*source.address.path != '\0' ? first_segment(source.address.path) : NULL;
	json_t *found = require_list(
		with_query(with_query("projects", "name", wanted), "page_size", "100"), NULL);
	json_t *list = pack("[]"), *project;
	size_t i;

	if (projects == NULL) {
		projects = json_object();
		names = json_object();
	}
	lists_whole_site |= wanted == NULL;
	json_array_foreach(found, i, project) {
		const char *name = text_at(project, "name");

		json_object_set(names, name, json_true());
		if (wanted != NULL && !equal(name, wanted))
			continue;
		if (!repository_valid(name, strlen(name)) || strchr(name, '/') != NULL)
			report_unchecked(name, "is not a valid project name");
		else
			add_project(list, project);
	}
	return list;
}

bool harbor_has_path(void)
{
	const char *path = source.address.path;

	return *path != '\0' ? json_object_get(projects, path) != NULL
			     : json_object_size(projects) > 0;
}

bool is_harbor_project(const char *name)
{
	return json_object_get(names, name) != NULL;
}

/* Harbor's API has no identifier of the installation, but a project's creation time is one. */
void recognize_harbor(void)
{
	json_t *known = load_records(KNOWN_PROJECTS), *unknown = pack("{}"), *ids = pack("{}"),
	       *value;
	const char *key;

	json_object_foreach(projects, key, value) {
		const char *id = text_at(value, "project_id"),
			   *created_at = string_at(value, "creation_time");
		const char *identity =
			format("%.20s %.255s %.40s", id, key, or_else(created_at, ""));
		const char *host = json_string_value(json_object_get(known, identity));

		if (host == NULL && created_at != NULL) {
			json_object_set(unknown, identity, json_true());
			json_object_set(ids, id, json_true());
		} else if (host != NULL && option("--former-host") == NULL) {
			source.name = host;
		}
	}
	/* One installation never reuses an ID, and another one's robots have other IDs too. */
	json_object_foreach(known, key, value)
		if (equal(json_string_value(value), source.name) &&
		    json_object_getn(ids, key, strcspn(key, " ")) != NULL)
			fail("another Harbor was imported from %s: pass "
			     "an unused host name as --former-host",
			     source.name);
	if (option("--former-host") == NULL && !equal(source.name, source.address.host))
		notice("%s is the Harbor that was imported from %s", source.address.host,
		       source.name);
	json_object_foreach(unknown, key, value)
		add_record(KNOWN_PROJECTS, key, source.name);
}

void note_result(const struct project *p, enum result result, const char *text)
{
	if (writes_config())
		add_comment(p->owner, format("%s: %s", p->name, text));
	if (!writes_config() || result == RESULT_FAILED)
		report_result(result, p->name, text);
}

void note(const struct project *p, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	note_result(p, RESULT_SKIPPED, arena_vprintf(invocation.arena, fmt, args));
	va_end(args);
}

json_t *read_harbor(const struct project *p, const char *what, struct reply reply)
{
	if (reply.error == NULL)
		return reply.body;
	note_result(p, needs_complete_check() ? RESULT_FAILED : RESULT_SKIPPED,
		    format("cannot read %s: %s", what, reply.error));
	return NULL;
}

json_t *list_project(const struct project *p, const char *what, const char *list)
{
	return read_harbor(
		p, what,
		fetch_list(format("projects/%s/%s?page_size=100", p->name, list), NULL));
}

const char *list_name(const struct project *p, const char *what)
{
	return format("%s of %s in %s", what, p->name, p->target);
}

const char *former_key(const struct project *p, const char *method, const char *suffix,
		       const json_t *body)
{
	return format("%s orgs/%s%s %s", method, p->owner, suffix, as_json(body));
}

static void translate_project(json_t *listed)
{
	struct project p = {.listed = listed,
			    .name = text_at(listed, "name"),
			    .target = format("%s", text_at(listed, "target")),
			    .is_cache = true_at(listed, "is_cache")};
	bool has_all_users;

	if (choose_target(&p)) {
		add_organization(p.name, p.organization, AFTER_REVIEW);
		has_all_users = translate_members(&p);
		translate_robots(&p);
		if (has_all_users || !p.needs_adoption)
			set_source_record(teams_key(&p), p.prefix);
		translate_settings(&p);
	}
	if (!p.is_cache)
		translate_rules(&p);
}

const char *harbor_package(const char *repository)
{
	const char *target =
		string_at(json_object_get(projects, first_segment(repository)), "target");

	return target != NULL ? format("%s/%s", target, after_first_segment(repository)) : NULL;
}

json_t *harbor_package_roles(const char *project)
{
	return member(json_object_get(projects, project), "package_roles");
}

static bool is_deleted_project(const char *name)
{
	return is_administrator && *name != '\0' && !is_harbor_project(name);
}

static void report_people(void)
{
	struct reply reply = fetch_list("users?page_size=100", "username");
	json_t *user;
	size_t i;

	if (reply.error != NULL)
		report_unchecked(source.address.host, "cannot list the users: %s", reply.error);
	json_array_foreach(reply.body, i, user)
		report_login(text_at(user, "username"), "needs `packhouse login` or a token");
}

void import_harbor_configuration(void)
{
	const char *name;
	json_t *listed;

	begin_entries();
	follow_renamed_users();
	is_administrator = lists_whole_site &&
			   true_at(fetch_object("users/current").body, "sysadmin_flag");
	if (lists_whole_site && !is_administrator && (is_verification() || writes_config()))
		report_result(RESULT_FAILED, source.address.host,
			      "the login is not an administrator of Harbor, so projects may be "
			      "missing; use one, or name the projects");
	json_object_foreach(projects, name, listed)
		translate_project(listed);
	if (is_verification() && is_administrator)
		report_people();
	if (!writes_config()) /* first, because a new robot may need the username of a deleted
				 one */
		check_revocations(is_deleted_project);
	apply_entries(BEFORE_IMAGES);
	if (!writes_config())
		return;
	apply_entries(AFTER_IMAGES);
	if (lists_whole_site)
		describe_site();
	write_config_file();
}

void finish_harbor_configuration(void)
{
	apply_entries(AFTER_IMAGES);
}
