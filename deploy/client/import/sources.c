/* Identifies the source, and lists its repositories and their versions. */
#include "deploy/client/import/import.h"
#include "deploy/client/url.h"

constexpr int PARTS_MAX = 1000000;

static void select_operand(size_t index)
{
	const char *origin = source.address.origin;
	const char *error = parse_source(invocation.arena, operand(index), &source.address);

	if (error != NULL)
		usage_error("%s", error);
	if (origin != NULL && !equal(origin, source.address.origin))
		usage_error("%s: all sources must be on the same registry", operand(index));
}

static enum source_kind detect_kind(void)
{
	static const char *const names[] = {"github", "hub", "harbor", "registry"};

	for (enum source_kind kind = KIND_GITHUB; kind <= KIND_REGISTRY; kind++)
		if (equal(option("--kind"), names[kind]))
			return kind;
	if (option("--kind") != NULL)
		usage_error("--kind %s: expected github, hub, harbor or registry",
			    option("--kind"));
	if (equal(source.address.host, "ghcr.io"))
		return KIND_GITHUB;
	if (equal(source.address.host, "docker.io"))
		return KIND_HUB;
	return source_is_harbor() ? KIND_HARBOR : KIND_REGISTRY;
}

static const char *default_api(void)
{
	if (source.kind == KIND_HUB)
		return "https://hub.docker.com";
	if (source.kind != KIND_GITHUB)
		return format("%s/api/v2.0", source.address.origin);
	if (!equal(source.address.host, "ghcr.io"))
		usage_error("--api is required: specify the URL of the GitHub API, such as "
			    "https://git.example.org/api/v3");
	return "https://api.github.com";
}

/* The login is the first line, unless it is a Google key, which has several. */
static void read_source_login(void)
{
	const char *text = option("--login") != NULL
				   ? read_input(option("--login"))
				   : or_else(environment("PACKHOUSE_IMPORT_LOGIN"), "");
	char *login = format("%s", text + strspn(text, "\r\n"));
	size_t len =
		strstr(login, "_json_key") == login ? strlen(login) : strcspn(login, "\r\n");

	while (len > 0 && (login[len - 1] == '\n' || login[len - 1] == '\r'))
		len--;
	if (len == 0)
		return;
	login[len] = '\0';
	source.username = strsep(&login, ":");
	source.password = login;
	if (*source.username == '\0' || login == NULL || *login == '\0')
		fail("the credentials for %s must have the form USER:PASSWORD or USER:TOKEN",
		     source.address.host);
}

void select_source(void)
{
	struct source_address former;
	const char *api, *at;

	for (size_t i = 0; operand(i) != NULL; i++)
		select_operand(i);
	former = source.address;
	if (option("--former-host") != NULL &&
	    parse_source(invocation.arena, option("--former-host"), &former) != NULL)
		usage_error("--former-host %s: expected the host that earlier "
			    "imports named, such as harbor.example.org",
			    option("--former-host"));
	source.name = former.host;
	if (equal(arguments_find(&invocation.args, "--in-place"), ""))
		usage_error(
			"--in-place needs the source's rootdirectory; use / if it has none");
	source.kind = detect_kind();
	if (option("--untagged") != NULL && option("--in-place") == NULL &&
	    source.probe_error != NULL)
		fail("cannot reach %s: %s", source.address.origin, source.probe_error);
	if (option("--untagged") != NULL && option("--in-place") == NULL &&
	    !source_lists_untagged())
		usage_error("--untagged: only GitHub and Harbor list their untagged images. "
			    "If the source is a Packhouse, add `--kind github --api %s/api/v3`",
			    source.address.origin);
	api = option("--api") != NULL ? option("--api") : default_api();
	source.api = source.api_name =
		format("%.*s", (int)strlen(api) - (api[strlen(api) - 1] == '/'), api);
	if ((at = strrchr(source.api, '@')) != NULL)
		source.api_name = at + 1;
	if (!is_visible_ascii(api))
		usage_error("--api: the URL has a space or a control character");
	read_source_login();
}

/* Fails unless the gateways can reach the source and log in. `path` may be NULL. */
static struct reply run_listing(const char *path)
{
	const struct source_address *a = &source.address;
	json_t *owner = find_owner(first_segment(or_else(option("--to"), a->path)));
	struct step_result step =
		run_step(STEP_LISTING, member(owner, "error") == NULL ? owner : NULL,
			 pack("{ss*}", "path", path), NULL);
	struct reply r = {(long)integer_at(step.last, "status"),
			  member(step.last, "repositories"), NULL, step.error};

	if (true_at(step.last, "login_rejected")) {
		hint_at_padded_login();
		fail("%s rejected the credentials (%ld): check the username and the password "
		     "or token. GitHub and Packhouse accept only tokens",
		     a->host, r.status);
	}
	if (r.error != NULL && r.status != 0)
		r.error = format("%s (%ld)", r.error, r.status);
	if (r.error == NULL || r.body != NULL)
		return r;
	if (r.status != 0)
		fail("%s could not verify the credentials (%ld): try again later", a->host,
		     r.status);
	if ((strstr(r.error, "SSL") != NULL || strstr(r.error, "TLS") != NULL) &&
	    strstr(r.error, "certificate") == NULL && equal(first_segment(a->origin), "https:"))
		fail("%s. If the source does not use TLS, specify it as http://%s/%s", r.error,
		     a->host, a->path);
	fail("%s", r.error);
}

/* Sets *hint to the explanation of an empty list. */
static json_t *list_catalog(const char **hint)
{
	const char *host = source.address.host, *path = source.address.path;
	const char *check = source.username != NULL
				    ? "check the name and the credentials' permissions"
				    : "check the name, or set PACKHOUSE_IMPORT_LOGIN";
	struct reply reply = run_listing(path);
	json_t *list = pack("[]"), *name;
	size_t i;

	json_array_foreach(reply.body, i, name)
		json_array_append(list, pack("{sO}", "name", name));
	if (*path == '\0' && json_array_size(list) == 0)
		fail("%s does not list its repositories%s%s. Specify each one as %s/OWNER/NAME",
		     host, reply.error != NULL ? ": " : "", or_else(reply.error, ""), host);
	if (strchr(path, '/') != NULL)
		*hint = format("%s; %s", or_else(reply.error, "not found"), check);
	else if (reply.error != NULL && (reply.status < 400 || reply.status > 404))
		*hint = reply.error;
	else
		*hint = format("no packages are visible under %s; %s; if %s lists nothing, "
			       "specify %s/OWNER/NAME",
			       path, check, host, host);
	return list;
}

static const char *source_owner(void)
{
	if (*source.address.path == '\0')
		usage_error("the owner is missing: specify %s/OWNER", source.address.host);
	return first_segment(source.address.path);
}

static json_t *describe_linked_repository(const json_t *linked)
{
	if (string_at(linked, "name") == NULL)
		return NULL;
	return pack("{ss ss? ss? ss}", "name", string_at(linked, "name"), "source_url",
		    string_at(linked, "html_url"), "description",
		    string_at(linked, "description"), "visibility",
		    or_else(string_at(linked, "visibility"),
			    true_at(linked, "private") ? "private" : "public"));
}

static struct reply fetch_github_packages(const char *account)
{
	return fetch_list(format("%s/packages?package_type=container&per_page=100", account),
			  "name visibility repository version_count");
}

static json_t *list_github(void)
{
	const char *owner = source_owner(), *account = format("orgs/%s", owner);
	struct reply reply = fetch_github_packages(account);
	json_t *list = pack("[]"), *package;
	size_t i;

	if (reply.status == 404) {
		account = format("users/%s", owner);
		reply = fetch_github_packages(account);
	}
	if (reply.error != NULL)
		fail("%s: %s; the credentials must be a token with the read:packages scope",
		     source.api_name, reply.error);
	json_array_foreach(reply.body, i, package) {
		const char *name = text_at(package, "name");

		json_array_append(
			list, pack("{ss++ ss++ ss* sO* sO*}", "name", owner, "/", name,
				   "api_path", account, "/packages/container/", encoded(name),
				   "visibility", string_at(package, "visibility"), "repository",
				   describe_linked_repository(member(package, "repository")),
				   "version_count", member(package, "version_count")));
	}
	return list;
}

static json_t *list_hub(void)
{
	const char *base = format("v2/namespaces/%s/repositories", source_owner());
	const char *named = strchr(source.address.path, '/');
	json_t *list = pack("[]"), *entry;
	struct reply reply;
	size_t i;

	if (named != NULL) { /* anonymous clients can list only the first 100 repositories */
		reply = fetch_object(format("%s%s", base, named));
		reply.body = pack("[O*]", reply.body);
		if (reply.status == 404)
			return list;
	} else {
		reply = fetch_list(format("%s?page_size=100", base),
				   "namespace name description is_private");
	}
	if (reply.error != NULL)
		fail("%s: %s", source.api_name, reply.error);
	json_array_foreach(reply.body, i, entry) {
		const char *name = text_at(entry, "name");

		json_array_append(list, pack("{ss++ ss++ ss* ss}", "name",
					     text_at(entry, "namespace"), "/", name, "api_path",
					     base, "/", encoded(name), "readme",
					     string_at(entry, "description"), "visibility",
					     or_else(visibility_of(entry), "private")));
	}
	return list;
}

static bool is_below(const char *name, const char *path)
{
	size_t len = strlen(path);

	return len == 0 ||
	       (strncmp(name, path, len) == 0 && (name[len] == '\0' || name[len] == '/'));
}

bool is_selected(const char *name)
{
	struct source_address address;

	for (size_t i = 0; operand(i) != NULL; i++)
		if (parse_source(invocation.arena, operand(i), &address) == NULL &&
		    is_below(name, lowercase(address.path)))
			return true;
	return false;
}

/* Appends the repositories at or below the operand's path, with their names here. */
static void choose_repositories(json_t *chosen, const json_t *listed)
{
	const char *path = source.address.path, *to = option("--to");
	size_t len = strlen(path), i;
	json_t *entry;

	json_array_foreach(listed, i, entry) {
		const char *name = text_at(entry, "name");

		if (!is_below(name, path))
			continue;
		if (to != NULL)
			name = format("%s/%s", to, len > 0 ? after_first_segment(name) : name);
		json_object_set(entry, "package", pack("s", name));
		json_array_append(chosen, entry);
	}
}

json_t *list_sources(void)
{
	json_t *chosen = pack("[]");

	if (source.kind != KIND_REGISTRY)
		log_in_to_source();
	if (source.kind != KIND_REGISTRY && source.site == NULL)
		run_listing(NULL);
	for (size_t i = 0; operand(i) != NULL; i++) {
		const char *hint = "not found, or the credentials have no access to it";
		size_t before = json_array_size(chosen);
		struct arena *outer;

		select_operand(i);
		if (source.kind == KIND_GITHUB)
			source.address.path = lowercase(source.address.path);
		outer = begin_scope();
		choose_repositories(chosen, source.site != NULL		 ? source.site->list()
					    : source.kind == KIND_GITHUB ? list_github()
					    : source.kind == KIND_HUB	 ? list_hub()
									 : list_catalog(&hint));
		if (json_array_size(chosen) == before &&
		    (source.site == NULL || !source.site->has_path()))
			report_result(RESULT_FAILED, operand(i), hint);
		end_scope(outer);
	}
	if (source.site != NULL) { /* Harbor's API treats a wrong login as anonymous */
		source.site->recognize();
		run_listing(NULL);
	}
	return chosen;
}

/* Notes a manifest that the source's API lists. */
static void add_digest(struct repository *r, const char *text, bool is_untagged)
{
	struct digest digest;

	if (digest_parse(text, strlen(text), &digest) < 0)
		return;
	if (is_untagged)
		json_array_append(r->untagged, pack("{ss}", "digest", text));
	json_object_set(r->digests, text, json_true());
}

/* Notes the platforms and accessories of one of Harbor's artifacts. `parts` gets each once. */
static void add_parts(struct repository *r, const json_t *artifact, json_t *parts)
{
	json_t *part;
	size_t i;

	json_array_foreach(member(artifact, "references"), i, part) {
		add_digest(r, text_at(part, "child_digest"), false);
		json_object_set(parts, text_at(part, "child_digest"), json_true());
	}
	json_array_foreach(member(artifact, "accessories"), i, part) {
		add_digest(r, text_at(part, "digest"),
			   json_object_get(r->digests, text_at(part, "digest")) == NULL);
		json_object_set(parts, text_at(part, "digest"), json_true());
	}
}

/* Harbor's list omits the parts, and with them their own accessories. Jansson iterates in the
 * order of insertion, so the loop also visits the parts that it adds. */
static const char *list_nested_parts(struct repository *r, json_t *parts)
{
	const char *digest;
	json_t *value;

	json_object_foreach(parts, digest, value) {
		struct arena *outer = begin_scope();
		struct reply reply =
			fetch_object(format("%s/artifacts/%s?with_accessory=true",
					    text_at(r->listed, "api_path"), encoded(digest)));
		bool has_failed = reply.error != NULL && reply.status != 404;
		long status = reply.status;

		add_parts(r, reply.body, parts);
		end_scope(outer);
		if (has_failed)
			return format(
				"the request for the accessories of %s has failed (status %ld)",
				digest, status);
		if (json_object_size(parts) > PARTS_MAX)
			return "the repository has over a million platforms and accessories";
	}
	return NULL;
}

const char *list_versions(struct repository *r)
{
	static const struct version_list {
		const char *path, *reference, *time, *tags;
	} lists[] = {
		[KIND_GITHUB] = {"versions?per_page=100", "name", "created_at",
				 "metadata.container.tags"},
		[KIND_HUB] = {"tags?page_size=100", "name", "tag_last_pushed", "tags"},
		[KIND_HARBOR] = {"artifacts?page_size=100", "digest", "push_time", "tags"},
	};
	const struct version_list *list = &lists[source.kind];
	struct reply reply =
		fetch_list(format("%s/%s%s", text_at(r->listed, "api_path"), list->path,
				  source.lists_accessories ? "&with_accessory=true" : ""),
			   format("%s %s metadata tags updated_at size references accessories",
				  list->reference, list->time));
	json_t *parts = pack("{}"), *version, *tag;
	size_t i, k;

	json_array_foreach(reply.body, i, version) {
		const char *reference = text_at(version, list->reference);
		const json_t *tags = member(version, list->tags);

		json_object_set(r->push_times, reference, member(version, list->time));
		json_object_set(r->update_times, reference, member(version, "updated_at"));
		r->listed_tags += (int)json_array_size(tags);
		json_object_set(r->sizes, reference, member(version, "size"));
		json_array_foreach(tags, k, tag) /* only Harbor's have a time */
			json_object_set(r->push_times, text_at(tag, "name"),
					member(tag, list->time));
		add_digest(r, reference, json_array_size(tags) == 0);
		add_parts(r, version, parts);
	}
	r->listed_versions = (int)json_array_size(reply.body);
	return reply.error == NULL && source.lists_accessories ? list_nested_parts(r, parts)
							       : reply.error;
}
