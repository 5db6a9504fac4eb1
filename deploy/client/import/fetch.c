/*
 * Requests to the management API of GitHub, Docker Hub or Harbor. This connection is separate
 * from the registry's, so that neither server receives the other's credentials. libcurl drops
 * the Authorization header when a redirect leaves the origin.
 */
#include <unistd.h>

#include "deploy/client/import/import.h"
#include "proto/http/headers.h"
#include "proto/http/transfer.h"
#include "proto/model/base64.h"

constexpr long CONNECT_TIMEOUT_S = 30L;
constexpr long PROBE_TIMEOUT_S = 30L;
constexpr long REQUEST_TIMEOUT_S = 300L;
constexpr long REDIRECTS_MAX = 10L;
constexpr long PAGE_BYTES_MAX = 64L << 20;
constexpr int ELEMENTS_MAX = 1000000;
constexpr int HUB_RENEWAL_S = 300; /* a token of Docker Hub is valid for ten minutes */

static CURL *connection;
static struct curl_slist *api_headers;
static time_t logged_in_at;

const char *source_ca_file(void)
{
	const char *path = or_else(environment("CURL_CA_BUNDLE"), environment("SSL_CERT_FILE"));

	return path != NULL && access(path, R_OK) == 0 ? path : NULL;
}

static int poll_session(void *)
{
	keep_session();
	return 0;
}

static void open_source_connection(void)
{
	const char *ca;

	if ((connection = curl_easy_init()) == NULL)
		fail("cannot initialize libcurl");
	curl_easy_setopt(connection, CURLOPT_USERAGENT,
			 "packhouse/" PACKHOUSE_VERSION " libcurl");
	curl_easy_setopt(connection, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(connection, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
	curl_easy_setopt(connection, CURLOPT_CONNECTTIMEOUT, CONNECT_TIMEOUT_S);
	if ((ca = or_else(source_ca_file(), http_bundled_cas(connection))) != NULL)
		curl_easy_setopt(connection, CURLOPT_CAINFO, ca);
	if (environment("SSL_CERT_DIR") != NULL)
		curl_easy_setopt(connection, CURLOPT_CAPATH, environment("SSL_CERT_DIR"));
}

/* GETs the URL, or POSTs `body`. */
static struct transfer_result send_to_source(const char *url, const char *body, long timeout)
{
	const struct transfer_request request = {.url = url,
						 .body = body,
						 .headers = api_headers,
						 .response_max = PAGE_BYTES_MAX,
						 .poll = poll_session};

	if (connection == NULL)
		open_source_connection();
	/* A redirect would take along the body, which contains the password. */
	curl_easy_setopt(connection, CURLOPT_FOLLOWLOCATION, (long)(body == NULL));
	curl_easy_setopt(connection, CURLOPT_TIMEOUT, timeout);
	return transfer_run(invocation.arena, connection, &request);
}

bool source_is_harbor(void)
{
	struct transfer_result t = send_to_source(
		format("%s/api/v2.0/ping", source.address.origin), NULL, PROBE_TIMEOUT_S);

	if (t.status == 0)
		source.probe_error = t.error;
	return t.error == NULL && (equal(t.body.data, "Pong") || equal(t.body.data, "Pong\n"));
}

static const char *find_header(const char *name)
{
	return transfer_header(invocation.arena, connection, name);
}

/* Pauses and returns true after a rate limit or a temporary failure. */
static bool wait_for_source(const struct reply *reply, int tries)
{
	const char *after = or_else(find_header("Retry-After"), find_header("X-Retry-After"));
	long status = reply->status;
	int seconds = 1 << tries;

	if (after == NULL && equal(find_header("X-RateLimit-Remaining"), "0"))
		after = or_else(find_header("X-RateLimit-Reset"), "");
	if (status == 429 || ((status == 403 || status == 503) && after != NULL))
		seconds = parse_delay(or_else(after, ""), time(NULL));
	else if (status != 0 && status != 408 && status < 500)
		return false;
	if (tries == SOURCE_RETRIES)
		return false;
	pause_for_source(seconds >= 0 ? seconds : MIN(60 << 2 * tries, BACKOFF_MAX_S),
			 reply->error);
	return true;
}

static struct reply fetch_once(const char *url, const char *body)
{
	struct transfer_result t = send_to_source(url, body, REQUEST_TIMEOUT_S);
	struct reply r = {.status = t.status};
	const char *text = t.error != NULL ? escaped(t.error) : t.body.data;

	if (r.status == 0)
		return (struct reply){.error = format("%s (no response)", text)};
	r.body = owned(json_loads(text, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL));
	if (r.status != 200) {
		text = or_else(string_at(r.body, "detail"),
			       text_at(json_array_get(member(r.body, "errors"), 0), "message"));
		r.error = format("%s (%ld)", or_else(string_at(r.body, "message"), text),
				 r.status);
	} else if (r.body == NULL) {
		r.error = "the response is not JSON: check --kind and --api";
	}
	r.next_page =
		or_else(link_parse_next(invocation.arena, or_else(find_header("Link"), "")),
			string_at(r.body, "next"));
	return r;
}

static void reset_headers(const char *first)
{
	curl_slist_free_all(api_headers);
	api_headers = curl_slist_append(NULL, first);
}

static const char *fetch_hub_token(void)
{
	const char *body = as_json(
		pack("{ss ss}", "identifier", source.username, "secret", source.password));
	struct reply reply;
	int tries = 0;

	reset_headers("Content-Type: application/json");
	do
		reply = fetch_once(format("%s/v2/auth/token", source.api), body);
	while (wait_for_source(&reply, tries++));
	if (reply.status / 100 == 4)
		hint_at_padded_login();
	if (reply.error != NULL)
		fail("%s %s the credentials: %s", source.address.host,
		     reply.status / 100 == 4 ? "rejected" : "could not verify", reply.error);
	return text_at(reply.body, "access_token");
}

void log_in_to_source(void)
{
	static const char *const schemes[] = {
		[KIND_GITHUB] = "token", [KIND_HUB] = "Bearer", [KIND_HARBOR] = "Basic"};
	const char *secret = source.password;

	if (secret != NULL && source.kind == KIND_HUB) {
		secret = fetch_hub_token();
	} else if (secret != NULL && source.kind == KIND_HARBOR) {
		secret = format("%s:%s", source.username, secret);
		secret = base64_encode(invocation.arena, BASE64_STANDARD, secret,
				       strlen(secret));
	}
	/* Harbor would otherwise take a numeric project name for an ID. */
	reset_headers(source.kind == KIND_HARBOR ? "X-Is-Resource-Name: true" : "Accept: */*");
	if (secret != NULL)
		api_headers = curl_slist_append(
			api_headers, format("Authorization: %s %.*s", schemes[source.kind],
					    (int)strcspn(secret, "\r\n"), secret));
	logged_in_at = time(NULL);
}

static struct reply fetch_page(const char *url)
{
	for (int tries = 0;; tries++) {
		struct reply reply;

		if (source.kind == KIND_HUB && time(NULL) - logged_in_at >= HUB_RENEWAL_S)
			log_in_to_source();
		reply = fetch_once(url, NULL);
		if (!wait_for_source(&reply, tries))
			return reply;
	}
}

struct reply fetch_object(const char *path)
{
	return fetch_page(format("%s/%s", source.api, path));
}

/* Docker Hub wraps its lists, and Harbor may return null for an empty one. */
static const char *append_page(json_t *all, json_t *page, const char *fields)
{
	json_t *list = json_is_object(page) ? member(page, "results") : page, *element, *value;
	const char *key;
	size_t i;

	if (!json_is_array(list) && !json_is_null(list))
		return "the response is not a list: check --kind and --api";
	json_array_foreach(list, i, element) {
		json_t *kept = pack("{}");

		json_object_foreach(element, key, value)
			if (fields == NULL || has_word(fields, key))
				json_object_set(kept, key, value);
		json_array_append(all, kept);
	}
	return json_array_size(all) > ELEMENTS_MAX ? "the list has over a million entries"
						   : NULL;
}

/* The size of the whole list, if the response has it. */
static json_int_t declared_total(const json_t *page)
{
	const char *header = find_header("X-Total-Count");

	return header != NULL ? strtoll(header, NULL, 10) : integer_at(page, "count");
}

struct reply fetch_list(const char *path, const char *fields)
{
	const char *url = format("%s/%s", source.api, path);
	struct reply all = {.body = pack("[]")};
	json_int_t total = 0;

	for (size_t pages = 0; url != NULL; count_page(&pages)) {
		struct arena *outer = begin_scope();
		struct reply page = fetch_page(url);

		all.status = page.status;
		url = NULL;
		total = MAX(total, declared_total(page.body));
		if (page.error == NULL)
			page.error = append_page(all.body, page.body, fields);
		if (page.error != NULL) {
			all.error = arena_strdup(outer, page.error);
		} else if (*or_else(page.next_page, "") != '\0') {
			url = resolve_link(outer, source.api,
					   arena_strdup(outer, page.next_page));
			if (url == NULL)
				fail("%s returned a next-page link to another host: %s",
				     source.api_name, page.next_page);
		}
		end_scope(outer);
	}
	if (is_verification() && all.error == NULL &&
	    total > (json_int_t)json_array_size(all.body))
		report_unchecked(
			format("%.*s", (int)strcspn(path, "?"), path), NULL,
			"the source counts %lld entries in this list, but returned %zu", total,
			json_array_size(all.body));
	return all;
}
