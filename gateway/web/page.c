/*
 * Serves the HTML of the web UI. Each page is only a head that loads a script, which then calls
 * /api/v3. Pages have no permissions or data of their own. The status is 200 even if the
 * resource does not exist, so a URL never reveals what exists.
 *
 * The head preloads the first API requests of the script, so that scripts and data load in
 * parallel. The language and the theme are cookies, because a script would apply them too late.
 */
#include <string.h>

#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/web/asset.h"
#include "gateway/web/message.h"
#include "proto/model/name.h"

constexpr int LANGUAGE_MAX = 8;
constexpr int REFERENCE_MAX = 136; /* @ and a SHA-512 digest */
#define POLICY                                                                              \
	"default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "   \
	"connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; " \
	"require-trusted-types-for 'script'; trusted-types 'none'"

#define ICON                                                                            \
	"data:image/svg+xml,%%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 "   \
	"16 16'%%3E%%3Cpath fill='%%230b6e6e' d='M8 0l7 4v8l-7 4-7-4V4z'/%%3E%%3Cpath " \
	"fill='none' stroke='%%23fff' stroke-width='1.4' d='M1.5 4.4L8 8l6.5-3.6M8 "    \
	"8v7.4'/%%3E%%3C/svg%%3E"

/* A preload must match the fetch() exactly, or the browser sends the request twice. */
#define PRELOAD(path)                                                                       \
	"<link rel=\"preload\" as=\"fetch\" crossorigin=\"anonymous\" href=\"/api/v3/" path \
	"\">\n"

/* The value of a cookie that our scripts set, if it is one word; "" otherwise. */
static const char *preference_cookie(struct request *rq, const char *name)
{
	const char *list = request_header(rq, "Cookie"), *at;
	size_t len;

	at = list == NULL ? NULL : strstr(list, name);
	if (at == NULL || at[strlen(name)] != '=')
		return "";
	at += strlen(name) + 1;
	len = strspn(at, "abcdefghijklmnopqrstuvwxyz");
	return len > LANGUAGE_MAX ? "" : arena_memdup(rq->arena, at, len);
}

/* Returns the first supported language; browsers sort their list by preference. */
const char *web_language(struct request *rq)
{
	const char *word = preference_cookie(rq, "packhouse-language");
	const char *list = request_header(rq, "Accept-Language");

	if (*word != '\0' && web_language_known(word, strlen(word)))
		return word;
	while (list != NULL && *list != '\0') {
		size_t len = strcspn(list, "-;, ");

		if (len > 0 && web_language_known(list, len))
			return arena_memdup(rq->arena, list, len);
		list += strcspn(list, ",");
		list += strspn(list, ", ");
	}
	return "en";
}

/*
 * `data`: a path below /api/v3, escaped for URL and HTML; "" for none. A page with a query
 * string preloads no data, because only its script knows which request it will send. The query
 * of a version page does not affect its first request.
 */
static const char *preload(struct request *rq, const char *script, const char *data)
{
	return (rq->query.count > 0 && strcmp(script, "version") != 0) || *data == '\0'
		       ? ""
		       : arena_printf(rq->arena, PRELOAD("%s"), data);
}

/* clang-format off */
/* language, colours, style sheet, shared script, preload(), the page's script */
#define PAGE                                                                       \
	"<!doctype html>\n"                                                        \
	"<html lang=\"%s\" data-colours=\"%s\">\n"                                 \
	"<head>\n"                                                                 \
	"<meta charset=\"utf-8\">\n"                                               \
	"<title>Packhouse</title>\n"                                               \
	"<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n" \
	"<link rel=\"icon\" href=\"" ICON "\">\n"                                  \
	"<link rel=\"stylesheet\" href=\"%s/style.css\">\n"                        \
	"<link rel=\"modulepreload\" href=\"%s/core.js\">\n"                       \
	PRELOAD("session")                                                         \
	"%s"                                                                       \
	"<script type=\"module\" src=\"%s/%s.js\"></script>\n"                     \
	"</head>\n"                                                                \
	"<body>\n"                                                                 \
	"<noscript>These pages need JavaScript. docker and the REST API do not.</noscript>\n" \
	"</body>\n"                                                                \
	"</html>\n"
/* clang-format on */

const char *web_page_html(struct request *rq, const char *script, const char *head)
{
	const char *language = web_language(rq),
		   *colours = preference_cookie(rq, "packhouse-colours");
	const char *assets = web_assets_path(rq, language);
	const char *text = arena_printf(rq->arena, PAGE, language, colours, assets, assets,
					head, assets, script);

	reply_header(rq, "Content-Security-Policy", POLICY);
	reply_header(rq, "Referrer-Policy", "same-origin");
	if (strncmp(request_base_url(rq), "https://", 8) == 0)
		reply_header(rq, "Cross-Origin-Opener-Policy", "same-origin");
	reply_header(rq, "Vary", "Accept-Language, Cookie");
	return text;
}

/* `data`: the script's first API requests, in the format of preload(). */
static int reply_html(struct request *rq, int status, const char *script, const char *data)
{
	const char *text = web_page_html(rq, script, preload(rq, script, data));

	reply_allow_caching(rq, CACHING_PRIVATE);
	return reply_bytes(rq, status, "text/html; charset=utf-8", text, strlen(text));
}

static int reply_page(struct request *rq, const char *script, const char *data)
{
	return reply_html(rq, 200, script, data);
}

/* For a URL that cannot name anything. Only browsers get a page. */
static int reply_not_found(struct request *rq)
{
	const char *accept = request_header(rq, "Accept");

	return accept != NULL && strstr(accept, "text/html") != NULL
		       ? reply_html(rq, 404, "not_found", "")
		       : reply_error_by_kind(rq, NOT_FOUND, NULL);
}

int web_manual_get(struct request *rq)
{
	const char *name = request_param_maybe(rq, "name");
	const struct web_asset *asset;

	if (name == NULL || web_asset_find(manual_assets, arena_printf(rq->arena, "%s.md.json",
								       name)) != NULL) {
		reply_header(rq, "Location", "/docs/%s.md", name ?: "README");
		return reply_bytes(rq, 303, "text/html; charset=utf-8", "", 0);
	}
	if (strstr(name, ".md") != NULL &&
	    web_asset_find(manual_assets, arena_printf(rq->arena, "%s.json", name)) != NULL)
		return reply_page(rq, "manual", "");
	asset = web_asset_find(manual_assets, name);
	return asset != NULL ? web_reply_manual_asset(rq, asset) : reply_not_found(rq);
}

int web_owner_get(struct request *rq)
{
	const char *login = request_param(rq, "login");

	login = login_fold(rq->arena, login, strlen(login));
	if (!login_valid(login, strlen(login)) || login_reserved(login))
		return reply_not_found(rq);
	return reply_page(rq, "packages", "");
}

/*
 * Returns the REST path of the package NAME with these parts, or "" for an invalid name. The
 * name is escaped twice, as the scripts do, for proxies that decode paths.
 */
static const char *package_path(struct request *rq, const char *name, const char *parts)
{
	const char *org = request_param_maybe(rq, "org");
	const char *login = org != NULL ? org : request_param(rq, "username");

	login = login_fold(rq->arena, login, strlen(login));
	if (!organization_name_valid(login, strlen(login)) ||
	    !repository_valid(name, strlen(name)))
		return "";
	return arena_printf(rq->arena, "%s/%s/packages/container/%s%s",
			    org != NULL ? "orgs" : "users", login,
			    uri_escape(rq->arena, uri_escape(rq->arena, name, ""), ""), parts);
}

static int reply_package(struct request *rq, const char *name)
{
	return reply_page(
		rq, "package",
		package_path(rq, name,
			     "?include=viewer,tags,readme,downloads,default_tag,releases,"
			     "source,tagged,trust"));
}

int web_package_get(struct request *rq)
{
	return reply_package(rq, request_param(rq, "name"));
}

static bool is_number(const char *text)
{
	return strspn(text, "0123456789") == strlen(text);
}

static const struct web_page {
	const char *pattern, *script, *preload;
} pages[] = {
#undef ROUTE_PAGE
#define ROUTE_PAGE(pattern, access, script, preload) {pattern, script, preload},
#define ROUTE(...)
#include "gateway/request/route_table.h"
};

/* Replaces each {parameter} of a row's request with its escaped value, and & with &amp;. */
static const char *expand(struct request *rq, const char *text)
{
	int len = (int)strcspn(text, "{&");
	const char *rest = text + len, *value = "&amp;";

	if (*rest == '\0')
		return text;
	if (*rest == '{') {
		const char *name = arena_memdup(rq->arena, rest + 1, strcspn(rest + 1, "}"));

		value = request_param(rq, name);
		if (strcmp(name, "org") == 0)
			value = login_fold(rq->arena, value, strlen(value));
		value = uri_escape(rq->arena, value, "");
		rest = strchr(rest, '}');
	}
	return arena_printf(rq->arena, "%.*s%s%s", len, text, value, expand(rq, rest + 1));
}

/* Below package/, the last segment can also be the end of the package's name. */
static int reply_package_subpage(struct request *rq, const struct web_page *page)
{
	const char *name = request_param(rq, "name"), *id = request_param_maybe(rq, "id");
	bool valid = id == NULL || is_number(id);

	if (strstr(page->pattern, "/package/") != NULL &&
	    !(valid && package_address_is_long(name)))
		return reply_package(rq, arena_printf(rq->arena, "%s/%s", name,
						      id ?: strrchr(page->pattern, '/') + 1));
	if (!valid)
		return reply_not_found(rq);
	return reply_page(
		rq, page->script,
		package_path(rq, name, expand(rq, page->preload + strlen("{package}"))));
}

/* Serves every ROUTE_PAGE row of the route table. */
int web_page_get(struct request *rq)
{
	const char *org = request_param_maybe(rq, "org");
	const struct web_page *page = pages;

	while (strcmp(page->pattern, rq->match.route->pattern) != 0)
		page++;
	if (request_param_maybe(rq, "name") != NULL)
		return reply_package_subpage(rq, page);
	if (org != NULL &&
	    !organization_name_valid(login_fold(rq->arena, org, strlen(org)), strlen(org)))
		return reply_not_found(rq);
	return reply_page(rq, page->script, expand(rq, page->preload));
}

/*
 * Redirects GitHub's package URLs. The target is below /users/, which also resolves packages of
 * organizations; the page then moves to its canonical URL.
 */
int web_github_get(struct request *rq)
{
	const char *owner = request_param(rq, "owner"), *name = request_param(rq, "name");
	const char *id = request_param_maybe(rq, "id"), *version = "";

	owner = login_fold(rq->arena, owner, strlen(owner));
	if (id != NULL && is_number(id))
		version = arena_printf(rq->arena, "/%s", id);
	else if (id != NULL)
		name = arena_printf(rq->arena, "%s/%s", name, id);
	if (!organization_name_valid(owner, strlen(owner)) ||
	    !repository_valid(name, strlen(name)))
		return reply_not_found(rq);
	reply_header(rq, "Location", "/users/%s/packages/container/%s%s%s", owner,
		     *version == '\0' || package_address_is_long(name) ? "package/" : "",
		     uri_escape(rq->arena, name, ""), version);
	return reply_bytes(rq, 303, "text/html; charset=utf-8", "", 0);
}

/*
 * Redirects an image reference to its package, whose page then opens the version. The response
 * depends only on the syntax, so it reveals nothing.
 */
int web_reference_get(struct request *rq)
{
	const char *path = request_param(rq, "name");
	size_t owner_len = strcspn(path, "/");
	const char *owner = login_fold(rq->arena, path, owner_len);
	const char *name = path + owner_len + (path[owner_len] == '/');
	size_t len = strcspn(name, ":@");
	const char *version = strchr(name, '@') != NULL ? strchr(name, '@') : name + len;
	const char *package = login_fold(rq->arena, name, len); /* tags keep their case */

	if (!organization_name_valid(owner, owner_len) || login_reserved(owner) ||
	    (*name != '\0' && !repository_valid(package, len)) ||
	    strlen(version) > REFERENCE_MAX)
		return reply_not_found(rq);
	if (*name == '\0')
		reply_header(rq, "Location", "%s", account_page_path(rq->arena, owner));
	else
		reply_header(rq, "Location", "/users/%s/packages/container/package/%s%s%s",
			     owner, uri_escape(rq->arena, package, ""),
			     *version != '\0' ? "?version=" : "",
			     uri_escape(rq->arena, version + (*version != '\0'), ""));
	return reply_bytes(rq, 303, "text/html; charset=utf-8", "", 0);
}
