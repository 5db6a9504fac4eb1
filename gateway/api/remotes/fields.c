/*
 * Validates and normalizes the fields of a remote. Their types and limits were already checked
 * against the OpenAPI description, and unknown fields rejected.
 */
#include "gateway/api/remotes/fields.h"

#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/auth/auth.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/text/platform.h"
#include "gateway/upstream/upstream.h"
#include "proto/json/json_arena.h"
#include "proto/model/tag_glob.h"
#include "proto/outgoing/outgoing.h"
#include "proto/settings/settings.h"

constexpr int USERNAME_MAX = 255;
constexpr int PASSWORD_MAX = 8192; /* a Google service account key has about 2,400 bytes */

struct form {
	struct request *rq;
	json_t *body;	 /* the fields to change */
	json_t *current; /* NULL for a new remote */
	struct remote_change *change;
	struct upstream_url url;
};

#define REJECT(f, field, ...) api_json_wrong((f)->rq, REMOTE_RESOURCE, field, __VA_ARGS__)

static bool given(const struct form *f, const char *field)
{
	return json_object_get(f->body, field) != NULL;
}

/* The value that a field has after the change. */
static json_t *value_of(const struct form *f, const char *field)
{
	return json_object_get(given(f, field) ? f->body : f->current, field);
}

static const char *text_of(const struct form *f, const char *field)
{
	return json_string_value(value_of(f, field));
}

static bool changed(const struct form *f, const char *field)
{
	return given(f, field) &&
	       !json_equal(json_object_get(f->body, field), json_object_get(f->current, field));
}

static void set_text(struct form *f, const char *field, const char *text)
{
	json_object_set_new(f->body, field, text != NULL ? json_string(text) : json_null());
}

static bool creates_organization(const struct form *f)
{
	return f->change->account_id == 0;
}

static int read_mode(struct form *f)
{
	static const char *const cache_fields[] = {"max_age", "keep_days",    "max_size",
						   "team",    "default_path", "prefetch",
						   "delay",   "delay_tags",   NULL};
	static const char *const rule_fields[] = {"tags", "interval", "replace", NULL};
	const char *mode = text_of(f, "mode");
	bool cache;

	if (mode == NULL)
		return api_json_invalid(f->rq, REMOTE_RESOURCE, "mode", "missing_field");
	if (f->current != NULL && changed(f, "mode"))
		return REJECT(f, "mode", "cannot be changed; create another remote instead");
	cache = strcmp(mode, "cache") == 0;
	f->change->mode = cache			      ? REMOTE_CACHE
			  : strcmp(mode, "pull") == 0 ? REMOTE_PULL
						      : REMOTE_PUSH;
	if (!cache && creates_organization(f))
		return REJECT(f, "mode",
			      "must be cache, because a rule needs an existing account");
	if (cache && !creates_organization(f) && request_param_maybe(f->rq, "org") == NULL)
		return REJECT(f, "mode",
			      "[cache_needs_organization] must be pull or push for a user "
			      "account, because only an organization can be a cache");
	for (const char *const *field = cache ? rule_fields : cache_fields; *field != NULL;
	     field++)
		if (given(f, *field))
			return REJECT(f, *field, "applies only to %s",
				      cache ? "pull and push rules" : "a cache");
	return 0;
}

/* Moves the fields that describe a new cache's organization from the body to the change. */
static int read_organization(struct form *f)
{
	const char *visibility = text_of(f, "visibility");
	int status = 0;

	if (visibility != NULL && (f->current != NULL || f->change->mode != REMOTE_CACHE))
		return REJECT(f, "visibility",
			      "applies only to a new cache; for an existing one, set the "
			      "organization's default_package_visibility");
	if (creates_organization(f))
		f->change->organization = api_account_login(f->rq, f->body, REMOTE_RESOURCE,
							    ACCOUNT_ORGANIZATION, &status);
	else if (given(f, "login"))
		return REJECT(f, "login", "applies only to /admin/remotes");
	if (visibility != NULL)
		f->change->visibility = arena_strdup(f->rq->arena, visibility);
	json_object_del(f->body, "login");
	json_object_del(f->body, "visibility");
	return status;
}

/* Normalizes `url` or `token_url`. */
static int read_url(struct form *f, const char *field, struct upstream_url *url)
{
	const char *why = upstream_url_parse(f->rq->arena, text_of(f, field), url);

	if (why == NULL && strcmp(field, "url") == 0)
		why = upstream_url_check_namespace(f->rq->arena, url);
	if (why != NULL)
		return REJECT(f, field, "[remote_url_invalid] %s", why);
	if (!given(f, field))
		return 0;
	set_text(f, field, url->url);
	if (url->http && changed(f, field) && *settings()->gateway_remote_networks == '\0' &&
	    !json_is_true(value_of(f, "allow_private_network")))
		return REJECT(f, field,
			      "[remote_needs_https] must start with https://. For HTTP, a "
			      "site administrator must add the address to "
			      "gateway.remote_networks or set allow_private_network%s",
			      f->change->mode == REMOTE_PUSH
				      ? ". For a push rule, that administrator must be an owner"
				      : "");
	return 0;
}

/* A remote that moves to another registry gets that registry's defaults. */
static void apply_url_defaults(struct form *f)
{
	const char *old_text = json_string_value(json_object_get(f->current, "url"));
	struct upstream_url old;

	if (old_text != NULL && upstream_url_parse(f->rq->arena, old_text, &old) == NULL) {
		if (strcmp(old.origin, f->url.origin) != 0 && !given(f, "token_url"))
			set_text(f, "token_url", f->url.token_url);
		if (strcmp(old.origin, f->url.origin) != 0 && !given(f, "api_prefix"))
			set_text(f, "api_prefix", NULL);
		if ((old.default_path == NULL) == (f->url.default_path == NULL))
			return;
	} else if (!given(f, "token_url")) {
		set_text(f, "token_url", f->url.token_url);
	}
	if (f->change->mode == REMOTE_CACHE && !given(f, "default_path"))
		set_text(f, "default_path", f->url.default_path);
}

static int read_urls(struct form *f)
{
	struct upstream_url token_url;
	int status;

	if (text_of(f, "url") == NULL)
		return api_json_invalid(f->rq, REMOTE_RESOURCE, "url", "missing_field");
	status = read_url(f, "url", &f->url);
	if (status != 0)
		return status;
	apply_url_defaults(f);
	return text_of(f, "token_url") != NULL ? read_url(f, "token_url", &token_url) : 0;
}

static int read_api_prefix(struct form *f)
{
	const char *prefix = text_of(f, "api_prefix"), *why;

	if (prefix == NULL || !given(f, "api_prefix"))
		return 0;
	why = upstream_prefix_parse(f->rq->arena, prefix, &prefix);
	if (why != NULL)
		return REJECT(f, "api_prefix", "[api_prefix_invalid] %s", why);
	set_text(f, "api_prefix", prefix);
	return 0;
}

static int read_ca_certificate(struct form *f)
{
	const char *pem = text_of(f, "ca_certificate");
	const char *why = pem != NULL ? outgoing_ca_problem(pem) : NULL;

	return why != NULL ? REJECT(f, "ca_certificate", "[ca_certificate_invalid] %s", why)
			   : 0;
}

/* Whether the change can send the login to another server. */
static bool destination_changed(const struct form *f)
{
	return changed(f, "url") || changed(f, "api_prefix") || changed(f, "token_url") ||
	       changed(f, "auth") || text_of(f, "ca_certificate") != NULL;
}

static bool has_control_character(const char *text)
{
	for (; *text != '\0'; text++)
		if ((unsigned char)*text < ' ' || *text == 0x7f)
			return true;
	return false;
}

/* Setting either part of the login to null removes both. */
static int read_login(struct form *f)
{
	bool stored = json_is_true(json_object_get(f->current, "has_password"));
	const char *username = text_of(f, "username"), *password = text_of(f, "password");
	const char *auth = text_of(f, "auth");

	if (given(f, "password") && password == NULL && !given(f, "username"))
		set_text(f, "username", username = NULL);
	if (username == NULL && password != NULL)
		return REJECT(f, "username",
			      "[credentials_incomplete] is required with a password");
	if (username != NULL &&
	    (strlen(username) > USERNAME_MAX || strchr(username, ':') != NULL ||
	     has_control_character(username)))
		return REJECT(f, "username",
			      "[remote_username_invalid limit] must have at most %d bytes, "
			      "and no colon or control character",
			      USERNAME_MAX);
	if (password != NULL && strlen(password) > PASSWORD_MAX)
		return REJECT(f, "password",
			      "[too_many_bytes limit] must have at most %d bytes",
			      PASSWORD_MAX);
	if (username != NULL && password == NULL && (!stored || given(f, "password")))
		return REJECT(f, "password",
			      "[credentials_incomplete] is required with a username");
	if (username != NULL && password == NULL && destination_changed(f))
		return REJECT(f, "password",
			      "[password_needed_again] must be sent again when url, "
			      "api_prefix, token_url, auth or ca_certificate changes. To "
			      "remove the login, set it to null, or use --login none");
	if (auth != NULL && strcmp(auth, "aws") == 0) {
		if (username == NULL)
			return REJECT(f, "auth",
				      "[aws_key_required] is aws, so username must be an "
				      "access key ID and password must be its secret");
		if (f->url.aws_region == NULL && text_of(f, "token_url") == NULL)
			return REJECT(f, "auth",
				      "[ecr_url_required] is aws, which requires an ECR "
				      "endpoint. Either set url to "
				      "https://ACCOUNT.dkr.ecr.REGION.amazonaws.com, or set "
				      "token_url to an ECR API endpoint");
	}
	f->change->password = username == NULL && stored ? "" : password;
	return 0;
}

static int read_globs(struct form *f, const char *field, bool tags)
{
	json_t *list = json_object_get(f->body, field), *one;
	const char *prefix = tags ? NULL : text_of(f, "default_path");
	struct arena *a = f->rq->arena;
	size_t i;

	json_array_foreach(list, i, one) {
		const char *glob = json_string_value(one);

		if (tags ? tag_glob_like(a, glob) == NULL : !package_glob_valid(glob))
			return REJECT(f, field,
				      "[pattern_invalid _ _ _ limit] %s[%zu] must be %s, "
				      "with at most %d of the wildcards * and ?",
				      field, i,
				      tags ? "a tag such as v1.*"
					   : "a lowercase package name such as tools/*",
				      GLOB_WILDCARDS_MAX);
		/* The cache stores "alpine" as "library/alpine". */
		if (prefix != NULL && strpbrk(glob, "/*?") == NULL)
			json_array_set_new(list, i, json_sprintf("%s/%s", prefix, glob));
	}
	return 0;
}

/* Each pattern is TAG or NAME:TAG. */
static int read_delay_tags(struct form *f)
{
	json_t *list = json_object_get(f->body, "delay_tags"), *one;
	struct arena *a = f->rq->arena;
	size_t i;

	json_array_foreach(list, i, one) {
		char *name = arena_strdup(a, json_string_value(one)),
		     *colon = strchr(name, ':');
		const char *tag = colon != NULL ? colon + 1 : name;

		if (colon != NULL)
			*colon = '\0';
		if (tag_glob_like(a, tag) == NULL ||
		    (colon != NULL && !package_glob_valid(name)))
			return REJECT(f, "delay_tags",
				      "[pattern_invalid _ _ _ limit] %s[%zu] must be %s, "
				      "with at most %d of the wildcards * and ?",
				      "delay_tags", i,
				      "TAG or NAME:TAG, such as latest or tools/*:v1",
				      GLOB_WILDCARDS_MAX);
	}
	return 0;
}

static int await_read_patterns(struct form *f, struct pattern_setting *setting)
{
	int status;

	*setting = (struct pattern_setting){
		.of.account_id = f->change->account_id,
		.kind = "remote",
		.name = arena_printf(f->rq->arena, "%lld", (long long)f->change->id),
		.url = f->url.url,
		.login = f->change->organization};
	/* The body's password must not reach the database in clear text. */
	api_patterns_read(
		f->rq, setting,
		arena_own_json(f->rq->arena,
			       json_pack("{s:O*, s:O*}", "packages",
					 json_object_get(f->body, "packages"), "delay_tags",
					 json_object_get(f->body, "delay_tags"))));
	if ((status = read_globs(f, "packages", false)) != 0 ||
	    (status = read_globs(f, "tags", true)) != 0 || (status = read_delay_tags(f)) != 0)
		return status;
	return await_api_patterns_check(f->rq, REMOTE_RESOURCE, setting);
}

/* OS/ARCHITECTURE[/VARIANT] */
static bool platform_valid(const char *text)
{
	for (int words = 1; words <= 3; words++) {
		size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789._-");

		if (len == 0 || len > PLATFORM_WORD_MAX)
			return false;
		if (text[len] != '/')
			return text[len] == '\0' && words > 1;
		text += len + 1;
	}
	return false;
}

/*
 * The OCI image specification refers to Go's GOOS and GOARCH values. WebAssembly images also
 * use "wasi", "wasip2" and "wasm32".
 */
static const char SYSTEMS[] =
	" aix android darwin dragonfly freebsd hurd illumos ios js linux "
	"nacl netbsd openbsd plan9 solaris wasi wasip1 wasip2 windows zos ";
static const char ARCHITECTURES[] =
	" 386 amd64 amd64p32 arm arm64 arm64be armbe loong64 mips mips64 mips64le mips64p32 "
	"mips64p32le mipsle ppc ppc64 ppc64le riscv riscv64 s390 s390x sparc sparc64 wasm "
	"wasm32 ";

static int check_platform(struct form *f, size_t i, const char *text)
{
	struct arena *arena = f->rq->arena;
	const char *os, *arch, *hint = "Use a GOARCH value such as amd64 or arm64";

	if (!platform_valid(text))
		return REJECT(f, "prefetch",
			      "[platform_invalid] prefetch[%zu] must be one lowercase "
			      "platform such as linux/amd64 or linux/arm/v7",
			      i);
	os = arena_printf(arena, "%.*s", (int)strcspn(text, "/"), text);
	text += strlen(os) + 1;
	arch = arena_printf(arena, "%.*s", (int)strcspn(text, "/"), text);
	if (strstr(SYSTEMS, arena_printf(arena, " %s ", os)) == NULL)
		return REJECT(f, "prefetch",
			      "[platform_invalid] prefetch[%zu] has the unknown operating "
			      "system %s. Use a GOOS value such as linux or windows",
			      i, os);
	if (strstr(ARCHITECTURES, arena_printf(arena, " %s ", arch)) != NULL)
		return 0;
	if (strcmp(arch, "x86_64") == 0)
		hint = "Did you mean amd64?";
	else if (strcmp(arch, "aarch64") == 0)
		hint = "Did you mean arm64?";
	return REJECT(f, "prefetch",
		      "[platform_invalid] prefetch[%zu] has the unknown architecture %s. %s", i,
		      arch, hint);
}

static void drop_duplicates(json_t *list)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		for (size_t k = json_array_size(list) - 1; k > i; k--)
			if (json_equal(json_array_get(list, i), json_array_get(list, k)))
				json_array_remove(list, k);
}

static int read_prefetch(struct form *f)
{
	json_t *list = json_object_get(f->body, "prefetch"), *one;
	int status;
	size_t i;

	json_array_foreach(list, i, one)
		if ((status = check_platform(f, i, json_string_value(one))) != 0)
			return status;
	drop_duplicates(list);
	return 0;
}

static int read_default_path(struct form *f)
{
	const char *path = text_of(f, "default_path");

	if (path != NULL && !repository_valid(path, strlen(path)))
		return REJECT(f, "default_path",
			      "[package_name_invalid] must be a lowercase path such as "
			      "library, or null");
	return 0;
}

/*
 * The caller becomes the creator by changing the destination or the login, or by activating a
 * remote whose creator lost the permission.
 */
static int check_permissions(struct form *f)
{
	static const char private[] = "allow_private_network";
	bool only_stops = json_object_size(f->body) == 1 &&
			  json_is_false(json_object_get(f->body, "active"));

	f->change->take_over = destination_changed(f) || changed(f, "username") ||
			       f->change->password != NULL ||
			       (json_is_true(json_object_get(f->current, "disabled")) &&
				json_is_true(json_object_get(f->body, "active"))) ||
			       (changed(f, private) && json_is_true(value_of(f, private)));
	if (json_is_true(value_of(f, private)) && !auth_site_admin(f->rq) &&
	    (f->change->take_over || changed(f, "packages") || changed(f, "default_path")))
		return reply_api_error(f->rq, 403,
				       "[private_network_admin_required] Only a site "
				       "administrator with the site_admin scope can set "
				       "allow_private_network. While it is set, only such an "
				       "administrator can change the remote's URLs, "
				       "credentials, packages or default_path");
	/* Otherwise an owner could serve any image under the mirrored host's names. */
	if (json_array_size(json_object_get(f->current, "mirrors")) > 0 &&
	    !auth_site_admin(f->rq) &&
	    (changed(f, "url") || changed(f, "api_prefix") || changed(f, "default_path") ||
	     text_of(f, "ca_certificate") != NULL))
		return reply_api_error(f->rq, 403,
				       "[mirror_admin_required] Only a site administrator "
				       "with the site_admin scope can change the url, "
				       "api_prefix, default_path or ca_certificate of a "
				       "cache that a mirror uses");
	/* A demoted admin's flag shows as false. It must not return with a new creator. */
	if (f->change->take_over)
		json_object_set_new(f->body, private,
				    json_boolean(json_is_true(value_of(f, private))));
	return json_is_true(value_of(f, "prune")) && !only_stops
		       ? auth_require_scopes(f->rq, SCOPE_DELETE_PACKAGES)
		       : 0;
}

int await_api_remote_fields(struct request *rq, json_t *current, struct remote_change *change,
			    struct pattern_setting *patterns)
{
	static const char *const optional[] = {"username",	 "password",	 "token_url",
					       "ca_certificate", "default_path", "team"};
	struct form f = {.rq = rq, .current = current, .change = change};
	int status = await_api_json(rq, &f.body);

	if (status != 0)
		return status;
	/* Forms send an empty string for a field that was left blank. */
	for (size_t i = 0; i < countof(optional); i++)
		if (json_is_string(json_object_get(f.body, optional[i])) &&
		    *text_of(&f, optional[i]) == '\0')
			set_text(&f, optional[i], NULL);
	if ((status = read_mode(&f)) != 0 || (status = read_organization(&f)) != 0 ||
	    (status = read_urls(&f)) != 0 || (status = read_api_prefix(&f)) != 0 ||
	    (status = read_ca_certificate(&f)) != 0 || (status = read_login(&f)) != 0 ||
	    (status = read_default_path(&f)) != 0 || (status = read_prefetch(&f)) != 0 ||
	    (status = await_read_patterns(&f, patterns)) != 0 ||
	    (status = check_permissions(&f)) != 0)
		return status;
	if (change->password != NULL)
		change->password = arena_strdup(rq->arena, change->password);
	json_object_del(f.body, "password");
	change->fields = f.body;
	return 0;
}
