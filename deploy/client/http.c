/* The libcurl connection, paging, and the messages for error responses. */
#include "deploy/client/http.h"

#include <dlfcn.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/output.h"
#include "deploy/client/url.h"
#include "proto/base/pem.h"
#include "proto/base/prefix.h"
#include "proto/base/uri_escape.h"
#include "proto/http/timeouts.h"
#include "proto/http/transfer.h"
#include "proto/settings/deployment.h"

constexpr long REQUEST_TIMEOUT_S = 60L;
constexpr long STREAM_TIMEOUT_S = 3600L;
constexpr long RESPONSE_MAX = 256L << 20;
constexpr int PAGES_MAX = 100000;
constexpr int PAGE_SIZE = 100;
constexpr int RETRIES_MAX = 10;
constexpr int RETRY_AFTER_MAX_S = 120;
#define PEM_END "-----END CERTIFICATE-----"

static CURL *connection;
static bool retries, rehearses, tolerates_outages, posts_form;
static http_retry_policy *retry_policy;
static json_t *dependencies; /* description by path, in the order of depends_on() */
static json_t *field_labels; /* argument by field */

/*
 * An operator's certificate is issued for the public name, possibly by a CA that this host does
 * not know. Trusting that one certificate, without its chain, replaces the check of the name.
 */
static void pin_certificate(const char *path)
{
	const char *why = "it contains no certificate", *end;
	struct slice pem;

	if (pem_file(invocation.arena, path, &pem, &why) < 0 ||
	    (end = strstr(pem.data, PEM_END)) == NULL)
		fail("cannot use %s: %s", path, why);
	pem.data = format("%.*s" PEM_END "\n", (int)(end - pem.data), pem.data);
	pem.len = strlen(pem.data);
	if (transfer_trust_only(connection, pem))
		curl_easy_setopt(connection, CURLOPT_SSL_VERIFYHOST, 0L);
}

/* Trusts the CAs in a PEM file, and no others. */
static void trust_only(const char *path)
{
	struct curl_blob blob = {.flags = CURL_BLOB_COPY};
	struct slice text;
	const char *why;

	if (pem_file(invocation.arena, path, &text, &why) < 0)
		fail("cannot use the CA file %s: %s", path, why);
	blob.data = (void *)text.data;
	blob.len = text.len;
	if (!transfer_trust_only(connection, text) ||
	    curl_easy_setopt(connection, CURLOPT_PROXY_CAINFO_BLOB, &blob) != CURLE_OK ||
	    curl_easy_setopt(connection, CURLOPT_PROXY_CAPATH, NULL) != CURLE_OK)
		fail("cannot use the CA file %s: libcurl cannot load certificates from memory",
		     path);
}

const char *http_bundled_cas(void *curl)
{
	const char *system_cas = NULL, *slash, *path;
	Dl_info library;

	curl_easy_getinfo(curl, CURLINFO_CAINFO, &system_cas);
	if (system_cas == NULL || access(system_cas, F_OK) == 0 ||
	    dladdr(curl_version(), &library) == 0 ||
	    (slash = strrchr(library.dli_fname, '/')) == NULL)
		return NULL;
	path = format("%.*s/ca-certificates.crt", (int)(slash - library.dli_fname),
		      library.dli_fname);
	return access(path, F_OK) == 0 ? path : NULL;
}

static void open_connection(const struct credentials *c)
{
	bool is_local = c->dir != NULL || url_is_loopback(invocation.arena, c->origin);
	bool sends_token = !posts_form && !c->is_anonymous;
	const char *ca;

	if (c->token == NULL && c->is_second_site)
		fail("this host belongs to a second site: run this command at the first site");
	if (c->token == NULL && c->is_local_admin)
		fail("this host has no administrator token: run this command on the host with "
		     "the registry's database");
	if (sends_token &&
	    (c->token == NULL || *c->token == '\0' || !is_visible_ascii(c->token)))
		fail("the token is empty, or contains white space or control characters");
	if (sends_token && !is_local && strncmp(c->origin, "http:", strlen("http:")) == 0)
		notice("packhouse: warning: sending the token to %s without encryption",
		       c->origin);
	if ((connection = curl_easy_init()) == NULL)
		fail("cannot initialize libcurl");
	curl_easy_setopt(connection, CURLOPT_USERAGENT, "packhouse/" PACKHOUSE_VERSION);
	curl_easy_setopt(connection, CURLOPT_PATH_AS_IS, 1L);
	curl_easy_setopt(connection, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_TIMEOUT_MS);
	curl_easy_setopt(connection, CURLOPT_TIMEOUT, REQUEST_TIMEOUT_S);
	curl_easy_setopt(connection, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
	if (is_local)
		curl_easy_setopt(connection, CURLOPT_NOPROXY, "*");
	if ((ca = or_else(c->ca, http_bundled_cas(connection))) != NULL)
		trust_only(ca);
	if (c->certificate != NULL)
		pin_certificate(c->certificate);
}

/* Lets the registry group the deletions of this command, for `version restore --run`. */
static const char *run_header(void)
{
	static struct timespec start;

	if (start.tv_sec == 0)
		clock_gettime(CLOCK_REALTIME, &start);
	return format("X-Packhouse-Run: %llx%08lx", (long long)start.tv_sec, start.tv_nsec);
}

static struct curl_slist *request_headers(const struct credentials *c, const json_t *extra,
					  bool has_body)
{
	const char *public_host = c->certificate != NULL ? strstr(c->public_url, "://") : NULL;
	struct curl_slist *list = curl_slist_append(NULL, run_header());

	if (!c->is_anonymous)
		list = curl_slist_append(list, format("Authorization: token %s", c->token));
	for (size_t i = 0; i < json_array_size(extra); i++) {
		const char *line = json_string_value(json_array_get(extra, i));

		has_body &= strncasecmp(line, "Content-Type:", strlen("Content-Type:")) != 0;
		list = curl_slist_append(list, line);
	}
	/* The gateway derives links from this header, such as those in a webhook's messages. */
	if (public_host != NULL)
		list = curl_slist_append(list, format("Host: %s", public_host + strlen("://")));
	return has_body ? curl_slist_append(list, "Content-Type: application/json") : list;
}

static const char *response_header(const char *name)
{
	return or_else(transfer_header(invocation.arena, connection, name), "");
}

[[noreturn]] static void fail_without_response(const struct credentials *c, CURLcode code,
					       const char *why)
{
	if (code == CURLE_WRITE_ERROR)
		fail("the response exceeds %ld MiB", RESPONSE_MAX >> 20);
	if (c->dir != NULL) {
		set_hint(why);
		fail("the registry is not responding: run `packhouse status`");
	}
	if (code == CURLE_PEER_FAILED_VERIFICATION)
		set_hint("For a private CA, use `packhouse login URL --ca FILE` or "
			 "PACKHOUSE_CA.");
	else if (code == CURLE_SSL_CONNECT_ERROR)
		set_hint("If the registry does not use TLS, start its URL with http://.");
	fail("cannot reach %s: %s", c->origin, why);
}

/* A reverse proxy would resolve these, and DELETE orgs/ORG/members/.. would delete ORG. */
static void reject_dot_segments(const char *path)
{
	const char *segments = format("/%.*s/", (int)strcspn(path, "?"), path);

	if (strstr(segments, "/./") != NULL || strstr(segments, "/../") != NULL)
		fail("\".\" and \"..\" are not valid names");
}

/* Omits headers and bodies, which can contain secrets. */
static void log_request(const char *method, CURLcode code)
{
	const char *url = "";
	double seconds = 0;
	long status = 0;

	curl_easy_getinfo(connection, CURLINFO_EFFECTIVE_URL, &url);
	curl_easy_getinfo(connection, CURLINFO_RESPONSE_CODE, &status);
	curl_easy_getinfo(connection, CURLINFO_TOTAL_TIME, &seconds);
	notice("debug: %s %s: %s, %.0f ms, request ID %s", method, url,
	       code == CURLE_OK ? format("%ld", status) : curl_easy_strerror(code),
	       seconds * 1000, response_header("X-Request-Id"));
}

static struct response send_once(const char *method, const char *path, const char *body,
				 const json_t *headers)
{
	const struct credentials *c = credentials();
	struct transfer_request request = {
		.method = method, .body = body, .response_max = RESPONSE_MAX};
	struct transfer_result t;
	struct curl_slist *list;
	curl_off_t retry_after = 0;

	reject_dot_segments(path);
	if (rehearses && strncmp(path, "dry-run/", strlen("dry-run/")) != 0)
		path = format("dry-run/%s", path);
	invocation.may_have_changed |= !equal(method, "GET") && !is_dry_run() &&
				       !equal(path, "dry-runs") && !has_prefix(path, "effect/");
	flush_output(); /* the process may be interrupted while it waits */
	if (connection == NULL)
		open_connection(c);
	request.headers = list = posts_form ? NULL : request_headers(c, headers, body != NULL);
	request.url = format("%s%s%s", c->origin, posts_form ? "" : API_PREFIX, path);
	if (body == NULL && !equal(method, "GET") && !equal(method, "DELETE"))
		request.body = "";
	t = transfer_run(invocation.arena, connection, &request);
	if (option("--debug") != NULL)
		log_request(method, t.code);
	curl_slist_free_all(list);
	if (t.error != NULL && t.code != CURLE_WRITE_ERROR && tolerates_outages)
		return (struct response){.error = t.error};
	if (t.error != NULL)
		fail_without_response(c, t.code, t.error);
	curl_easy_getinfo(connection, CURLINFO_RETRY_AFTER, &retry_after);
	return (struct response){
		.status = t.status,
		.retry_after = (long)retry_after,
		.head = t.head,
		.body = t.body,
		.next_page = url_next_page(invocation.arena, response_header("Link")),
		.scopes = response_header("X-OAuth-Scopes"),
		.accepted_scopes = response_header("X-Accepted-OAuth-Scopes"),
		.deletion = response_header("X-Packhouse-Deletion"),
		.location = response_header("Location")};
}

struct response http_try(const char *method, const char *path, const json_t *body,
			 long timeout_ms)
{
	bool tolerated = tolerates_outages;
	struct response r;

	if (connection == NULL)
		open_connection(credentials());
	if (timeout_ms > 0)
		curl_easy_setopt(connection, CURLOPT_TIMEOUT_MS, timeout_ms);
	tolerates_outages = true;
	r = send_once(method, path, body != NULL ? as_json(body) : NULL, NULL);
	tolerates_outages = tolerated;
	curl_easy_setopt(connection, CURLOPT_TIMEOUT, REQUEST_TIMEOUT_S);
	return r;
}

/* Each form has its own connection, because `logout` visits registries with different CAs. */
struct response http_post_form(const char *path, const char *form, bool may_fail)
{
	CURL *saved = connection;
	struct response r;

	connection = NULL;
	posts_form = true;
	tolerates_outages = may_fail;
	r = send_once("POST", path, form, NULL);
	posts_form = tolerates_outages = false;
	curl_easy_cleanup(connection);
	connection = saved;
	return r;
}

void http_wait_while_receiving(void)
{
	if (connection == NULL)
		open_connection(credentials());
	curl_easy_setopt(connection, CURLOPT_TIMEOUT, STREAM_TIMEOUT_S);
	curl_easy_setopt(connection, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(connection, CURLOPT_LOW_SPEED_TIME, REQUEST_TIMEOUT_S);
}

void http_rehearse_all(bool on)
{
	rehearses = on;
}

void http_tolerate_outages(void)
{
	tolerates_outages = true;
}

void http_retry_when_busy(void)
{
	retries = true;
}

http_retry_policy *http_set_retry_policy(http_retry_policy *policy)
{
	http_retry_policy *previous = retry_policy;

	retry_policy = policy;
	return previous;
}

struct response http_send(const char *method, const char *path, const char *body,
			  const json_t *headers)
{
	for (int attempt = 0;; attempt++) {
		struct response r = send_once(method, path, body, headers);
		long wait = r.retry_after;

		/* A POST that got 503 may have been carried out. */
		if (retries && attempt < RETRIES_MAX && wait > 0 && wait <= RETRY_AFTER_MAX_S &&
		    (r.status == 429 || (r.status == 503 && !equal(method, "POST"))))
			sleep((unsigned)wait);
		else if (retry_policy == NULL || !retry_policy(attempt, r.status, method, path))
			return r;
	}
}

const char *depends_on(const char *path, const char *what)
{
	if (dependencies == NULL)
		dependencies = pack("{}");
	json_object_set(dependencies, path, pack("s", what));
	return path;
}

/* "acme/a/b" for …/api/v3/orgs/acme/packages/container/a%2Fb, and likewise for other resources.
 */
static const char *name_in_location(const char *location)
{
	static const char infix[] = "packages/container/";
	const char *path = strstr(location, API_PREFIX), *name, *package;
	char *decoded;

	if (path == NULL || (name = strchr(path + strlen(API_PREFIX), '/')) == NULL)
		return location;
	name++;
	if ((package = strstr(name, format("/%s", infix))) != NULL)
		name = format("%.*s%s", (int)(package + 1 - name), name,
			      package + sizeof(infix));
	for (int pass = 0; pass < 2; pass++) { /* a slash may be %252F */
		decoded = curl_easy_unescape(NULL, name, 0, NULL);
		name = format("%s", or_else(decoded, name));
		curl_free(decoded);
	}
	return name;
}

/* Fails if something that the command depends on does not exist, or has a new name. */
static void check_dependencies(void)
{
	const char *path;
	json_t *what;

	json_object_foreach(dependencies, path, what) {
		struct response r = http_send("GET", path, NULL, NULL);

		if (r.status == 404)
			fail("%s was not found (404)", as_text(what));
		if (r.status == 301)
			fail("%s was renamed to %s (301)", as_text(what),
			     name_in_location(r.location));
	}
}

void label_field(const char *field, const char *argument)
{
	if (field_labels == NULL)
		field_labels = pack("{}");
	json_object_set(field_labels, field, pack("s", argument));
}

/* Explains the code of a field error that has no message. Scripts may look for the code. */
static const char *describe_code(const char *code)
{
	if (equal(code, "already_exists"))
		return "already_exists: this value is in use; choose another";
	return equal(code, "missing_field") ? "missing_field: a value is required" : code;
}

static const char *field_error(const json_t *error)
{
	const char *field = or_else(string_at(error, "field"), text_at(error, "resource"));
	const char *message =
		or_else(string_at(error, "message"), describe_code(text_at(error, "code")));
	const char *label = json_string_value(json_object_get(field_labels, field));
	/* This skips the path of a list element, as in "protect[1] must be". */
	const char *requirement = strstr(message, "must be ");

	if (label == NULL && option(format("--%s", field)) != NULL)
		label = format("--%s", field);
	if (label != NULL && requirement != NULL &&
	    requirement <= message + strcspn(message, " ") + 1)
		return format("%s %s", label, requirement);
	return format("%s: %s", or_else(label, field), message);
}

const char *error_message(const struct response *r)
{
	const json_t *body = owned(json_loadb(r->body.data, r->body.len, 0, NULL));
	const char *text = NULL;
	json_t *error;
	size_t i;

	json_array_foreach(member(body, "errors"), i, error)
		text = format("%s%s%s", or_else(text, ""), i > 0 ? "; " : "",
			      field_error(error));
	return or_else(
		text, or_else(string_at(body, "message"), "the registry rejected the request"));
}

/* A new login replaces the stored one, so the command repeats its CA. */
static const char *login_command(const struct credentials *c)
{
	return format("packhouse login %s%s", c->origin,
		      c->ca != NULL ? format(" --ca '%s'", c->ca) : "");
}

/* Suggests a login with the token's scopes and those that the error message names. */
static void suggest_scopes(const struct response *r)
{
	char *words = format("%s", error_message(r)), *held = format("%s", r->scopes), *word;
	const char *command = login_command(credentials()), *previous = "", *list;
	json_t *scopes = pack("[]");
	size_t count;

	while ((word = strsep(&held, ", ")) != NULL)
		if (*word != '\0')
			json_array_append(scopes, pack("s", word));
	count = json_array_size(scopes);
	for (; (word = strsep(&words, ",. ")) != NULL; previous = word) {
		bool is_scope = fnmatch("[a-z]*:[a-z]*", word, FNM_PATHNAME) == 0 ||
				equal(word, "site_admin") ||
				(equal(previous, "scope") &&
				 (equal(word, "repo") || equal(word, "user")));

		if (is_scope &&
		    strstr(format(",%s,", as_text(scopes)), format(",%s,", word)) == NULL)
			json_array_append(scopes, pack("s", word));
	}
	if (count == 0 || json_array_size(scopes) == count)
		return;
	list = as_text(scopes);
	/* A browser login cannot grant these. */
	if (strstr(list, "site_admin") != NULL || strstr(list, "config") != NULL)
		set_hint(format("Run `%s --with-token` with a token that has the scopes %s.",
				command, as_enumeration(scopes)));
	else
		set_hint(format("To add the scope, run `%s --scope %s`.", command, list));
}

/* Has a hold, or a protected or immutable tag, refused a deletion? */
static bool is_protected(const struct response *r)
{
	const json_t *body = owned(json_loadb(r->body.data, r->body.len, 0, NULL));

	return fnmatch("deletion_*", text_at(body, "message_code"), 0) == 0;
}

void http_check(const struct response *r)
{
	const struct credentials *c = credentials();

	if (r->status / 100 == 2)
		return;
	if (r->status == 0)
		fail(NOT_RESPONDING);
	if (r->status == 404 || r->status / 100 == 3)
		check_dependencies();
	if (r->status / 100 == 3 && *r->location != '\0')
		fail("the request was redirected to %s, and redirects are not followed (%ld)",
		     r->location, r->status);
	if (r->status == 401 && c->is_local_admin && !deployment_in_container())
		set_hint(format("If the token in %s/packhouse.env was revoked, run `packhouse "
				"up` to replace it.",
				c->dir));
	if (r->status == 401 && !c->is_local_admin && environment("PACKHOUSE_TOKEN") == NULL &&
	    strstr(error_message(r), "same token") == NULL)
		set_hint(format("Run `%s` to log in again.", login_command(c)));
	if (r->status == 403 && !c->is_local_admin && environment("PACKHOUSE_TOKEN") == NULL &&
	    strstr(error_message(r), " scope ") != NULL)
		suggest_scopes(r);
	/* The site administrator's token cannot help where a package scope is required. */
	if (r->status == 403 && c->dir != NULL && !c->is_local_admin && !is_protected(r) &&
	    strstr(r->accepted_scopes, ":packages") == NULL)
		set_hint("To act as the site administrator, run the command with --as-admin.");
	fail("%s (%ld)", error_message(r), r->status);
}

json_t *http_result(const struct response *r)
{
	http_check(r);
	if (r->body.len == 0)
		return NULL;
	return parse_json(r->body.data, format("the response from %s", credentials()->origin));
}

json_t *request(const char *method, const char *path, const json_t *body)
{
	struct response r = http_send(method, path, body != NULL ? as_json(body) : NULL, NULL);

	return http_result(&r);
}

void rehearse(const char *method, const char *path, const json_t *body)
{
	struct response r;

	if (!is_dry_run())
		return;
	r = http_send(method, format("dry-run/%s", path), body != NULL ? as_json(body) : NULL,
		      NULL);
	if (r.status == 404 && http_send("GET", "dry-run/user", NULL, NULL).status == 404)
		notice("packhouse: warning: the registry is older than this client, "
		       "so the dry run cannot check whether it would accept the change");
	else
		http_check(&r);
}

json_t *result_if_unchanged(const struct response *r, const char *what)
{
	if (r->status == 409) {
		set_hint("Check the current state, and run the command again.");
		fail("another client has just changed %s, so your change was not saved (409)",
		     what);
	}
	return http_result(r);
}

json_t *request_if_unchanged(const char *method, const char *path, const json_t *body,
			     const char *what)
{
	struct response r = http_send(method, path, body != NULL ? as_json(body) : NULL, NULL);

	return result_if_unchanged(&r, what);
}

json_t *get(const char *path)
{
	return request("GET", path, NULL);
}

json_t *try_get(const char *path)
{
	struct response r = http_send("GET", path, NULL, NULL);

	return r.status == 200 ? http_result(&r) : NULL;
}

void count_page(size_t *pages)
{
	if (++*pages > PAGES_MAX)
		fail("the list has more than %d pages", PAGES_MAX);
}

/* Returns the page at *path, and advances *path to the next page or to NULL. */
static json_t *next_page(const char **path, size_t *pages)
{
	struct response r = http_send("GET", *path, NULL, NULL);
	json_t *page = http_result(&r);

	if (!json_is_array(page))
		fail("the response from %s is not a list", credentials()->origin);
	count_page(pages);
	*path = r.next_page;
	return page;
}

struct pager pager_open(const char *path)
{
	const json_t *count = option_count("--limit", 1);
	size_t limit = count != NULL ? (size_t)json_integer_value(count) : SIZE_MAX;

	/* The connection and the credentials must outlive the scope of a page. */
	if (connection == NULL)
		open_connection(credentials());
	path = with_query(path, "per_page",
			  format("%zu", limit < PAGE_SIZE ? limit : PAGE_SIZE));
	return (struct pager){.path = path, .remaining = limit};
}

json_t *pager_next(struct pager *p)
{
	json_t *page = next_page(&p->path, &p->pages);

	while (json_array_size(page) > p->remaining)
		json_array_remove(page, json_array_size(page) - 1);
	p->remaining -= json_array_size(page);
	if (p->remaining == 0)
		p->path = NULL;
	return page;
}

json_t *get_all(const char *path)
{
	json_t *all = pack("[]");

	for (struct pager p = pager_open(path); p.path != NULL;)
		json_array_extend(all, pager_next(&p));
	return all;
}

json_t *find_first(const char *path,
		   bool (*matches)(const json_t *element, const void *context),
		   const void *context)
{
	size_t pages = 0, i;

	path = with_query(path, "per_page", format("%d", PAGE_SIZE));
	while (path != NULL) {
		json_t *page = next_page(&path, &pages), *element;

		json_array_foreach(page, i, element)
			if (matches(element, context))
				return element;
	}
	return NULL;
}

const char *encoded(const char *text)
{
	return uri_escape(invocation.arena, text, "");
}

const char *with_query(const char *path, const char *name, const char *value)
{
	if (value == NULL)
		return path;
	return format("%s%c%s=%s", path, strchr(path, '?') != NULL ? '&' : '?', encoded(name),
		      encoded(value));
}

const char *with_force(const char *path)
{
	return with_query(path, "force", option("--force") != NULL ? "true" : NULL);
}
