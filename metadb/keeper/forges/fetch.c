/*
 * An HTTP client for forge APIs. Each page is parsed, reduced to the fields that the readers
 * use, and cached in that form with its ETag.
 */
#include "metadb/keeper/forges/fetch.h"

#include <curl/curl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "metadb/keeper/forges/json_repair.h"
#include "proto/base/curl_trust.h"
#include "proto/json/json_arena.h"

#define CONNECT_SECONDS	 10L
#define RESPONSE_SECONDS 60L
#define REDIRECTS	 3L
#define TRIES		 4
#define KEPT_READINGS	 5 /* including reads that failed partway */
#define LINK_MAX	 4096
#define ETAG_MAX	 256

/* Times in seconds. */
#define WAIT_MAX	 60 /* the keeper reschedules the sync instead of waiting longer */
#define COMMAND_WAIT_MAX (15 * 60)
#define RESET_WAIT_MAX	 (65 * 60)   /* of a command, for the reset of an hourly limit */
#define PAUSE_MAX	 (24 * 3600) /* bounds what a server may request */
#define BACKOFF		 60L	     /* GitHub's minimum after a secondary rate limit */

/* The status and headers of a response. */
struct response {
	char next[LINK_MAX]; /* URL of the next page, "" for none */
	char etag[ETAG_MAX];
	long wait;    /* Retry-After in seconds; −1: absent */
	long total;   /* elements on all pages; −1: absent */
	long reset;   /* when the rate limit resets, in Unix time; 0: absent */
	bool spent;   /* no requests remain until then */
	bool partial; /* results that need SSO authorization were omitted */
	bool has_scopes, repo_scope;
	bool limited; /* it is a rate limit error */
	long status;  /* 0: no response */
};

struct fetch {
	CURL *curl;
	struct curl_slist *headers;
	struct cidr_list allowed;
	struct curl_reach reach;
	atomic_bool stopping;
	char *url;
	char why[512];
	json_t *pages; /* cache by URL: etag, next, total, body, reading; may be NULL */
	json_int_t reading;
	size_t elements;
	size_t page_size; /* the smallest one requested, or seen on a page that has a next one
			   */
	int limits;	  /* rate limit errors since the last success */
	bool command;	  /* fetch_wait_for_limits() */
	bool restricted;  /* fetch_token_restricted() */
	/* The current response: */
	struct response response;
	char *body;
	size_t len;
	bool too_long;
};

static int fail(struct fetch *f, int rc, const char *fmt, ...) PRINTF_LIKE(3, 4);
static int fail(struct fetch *f, int rc, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	vsnprintf(f->why, sizeof(f->why), fmt, args);
	va_end(args);
	return rc;
}

static size_t on_body(char *data, size_t size, size_t count, void *arg)
{
	struct fetch *f = arg;
	size_t len = size * count;

	if (len > FETCH_BYTES_MAX - f->len) {
		f->too_long = true;
		return 0;
	}
	f->body = xrealloc(f->body, f->len + len + 1);
	memcpy(f->body + f->len, data, len);
	f->len += len;
	return len;
}

/* Link: <URL>; rel="prev", <URL>; rel="next" */
static void parse_link(struct response *s, const char *value)
{
	for (const char *open = strchr(value, '<'); open != NULL; open = strchr(open, '<')) {
		const char *close = strchr(open, '>');
		size_t rest;

		if (close == NULL)
			return;
		rest = strcspn(close, ",<");
		if (memmem(close, rest, "rel=\"next\"", 10) != NULL &&
		    (size_t)(close - open) <= sizeof(s->next))
			snprintf(s->next, sizeof(s->next), "%.*s", (int)(close - open - 1),
				 open + 1);
		open = close;
	}
}

static void reset_response(struct response *s)
{
	*s = (struct response){.wait = -1, .total = -1};
}

/* Returns the header's value, or NULL if the line is a different header. */
static const char *value_of(const char *line, const char *name)
{
	size_t len = strlen(name);

	if (strncasecmp(line, name, len) != 0 || line[len] != ':')
		return NULL;
	return line + len + 1 + strspn(line + len + 1, " \t");
}

/* Retry-After is a number of seconds or a date. -1: it is neither. */
static long parse_retry_after(const char *value)
{
	time_t now = time(NULL), date;

	if (*value >= '0' && *value <= '9')
		return strtol(value, NULL, 10);
	date = curl_getdate(value, NULL);
	return date < 0 ? -1 : date > now ? (long)(date - now) : 0;
}

/* X-OAuth-Scopes: read:org, repo. Only classic tokens have any. */
static void parse_scopes(struct response *s, const char *scopes)
{
	for (size_t len; *scopes != '\0'; scopes += len + strspn(scopes + len, ", ")) {
		len = strcspn(scopes, ", ");
		s->has_scopes = true;
		s->repo_scope = s->repo_scope || (len == 4 && strncmp(scopes, "repo", 4) == 0);
	}
}

static void parse_header(struct response *s, const char *line)
{
	const char *value;

	if (strncasecmp(line, "HTTP/", 5) == 0) /* a new response, after a redirect */
		reset_response(s);
	else if ((value = value_of(line, "Link")) != NULL)
		parse_link(s, value);
	else if ((value = value_of(line, "Retry-After")) != NULL)
		s->wait = parse_retry_after(value);
	else if ((value = value_of(line, "ETag")) != NULL && strlen(value) < sizeof(s->etag))
		memcpy(s->etag, value, strlen(value) + 1);
	else if ((value = value_of(line, "X-Total-Count")) != NULL || /* Gitea's */
		 (value = value_of(line, "X-Total")) != NULL)	      /* GitLab's */
		s->total = strtol(value, NULL, 10);
	else if ((value = value_of(line, "X-RateLimit-Remaining")) != NULL)
		s->spent = strcmp(value, "0") == 0;
	else if ((value = value_of(line, "X-RateLimit-Reset")) != NULL)
		s->reset = strtol(value, NULL, 10);
	else if ((value = value_of(line, "X-GitHub-SSO")) != NULL)
		s->partial = strncmp(value, "partial-results", 15) == 0;
	else if ((value = value_of(line, "X-OAuth-Scopes")) != NULL)
		parse_scopes(s, value);
}

static size_t on_header(char *data, size_t size, size_t count, void *arg)
{
	struct fetch *f = arg;
	size_t len = size * count;
	char line[LINK_MAX + 64];

	if (len >= sizeof(line))
		return len;
	memcpy(line, data, len);
	line[len] = '\0';
	line[strcspn(line, "\r\n")] = '\0';
	parse_header(&f->response, line);
	return len;
}

/* libcurl calls this at least once per second. A nonzero result aborts the request. */
static int on_progress(void *arg, curl_off_t all __attribute__((unused)),
		       curl_off_t got __attribute__((unused)),
		       curl_off_t send __attribute__((unused)),
		       curl_off_t sent __attribute__((unused)))
{
	struct fetch *f = arg;

	return atomic_load(&f->stopping);
}

static void set_curl_options(struct fetch *f)
{
	CURL *c = f->curl;

	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(c, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L);
	curl_easy_setopt(c, CURLOPT_MAXREDIRS, REDIRECTS);
	curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT, CONNECT_SECONDS);
	curl_easy_setopt(c, CURLOPT_TIMEOUT, RESPONSE_SECONDS);
	curl_easy_setopt(c, CURLOPT_ACCEPT_ENCODING, "");
	curl_easy_setopt(c, CURLOPT_USERAGENT, "packhouse-metadb/" PACKHOUSE_VERSION);
	curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(c, CURLOPT_WRITEDATA, f);
	curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, on_header);
	curl_easy_setopt(c, CURLOPT_HEADERDATA, f);
	curl_easy_setopt(c, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(c, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(c, CURLOPT_XFERINFODATA, f);
}

static void add_header(struct fetch *f, const char *line)
{
	struct curl_slist *more = curl_slist_append(f->headers, line);

	if (more == NULL)
		fatal("cannot allocate an HTTP header");
	f->headers = more;
}

int fetch_trust(struct fetch *f, const char *path)
{
	struct arena *a = arena_new();
	const char *why = "";
	int rc = *path == '\0' ? 0 : curl_trust_only(a, f->curl, path, &why);

	if (rc < 0)
		(void)fail(f, rc, "gateway.outgoing_ca = %s: %s", path, why);
	arena_free(a);
	return rc;
}

int fetch_restrict_addresses(struct fetch *f, const struct cidr_list *allowed)
{
	f->allowed = *allowed;
	return curl_reach_only(f->curl, &f->reach, &f->allowed);
}

struct fetch *fetch_open(const char *url, const char *token)
{
	struct fetch *f = xcalloc(1, sizeof(*f));
	char line[1024];

	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		fatal("cannot initialize libcurl");
	f->curl = curl_easy_init();
	if (f->curl == NULL)
		fatal("cannot initialize libcurl");
	f->url = xstrdup(url);
	f->page_size = SIZE_MAX;
	for (size_t len = strlen(url); len > 0 && url[len - 1] == '/'; len--)
		f->url[len - 1] = '\0';
	add_header(f, "Accept: application/vnd.github+json");
	add_header(f, "X-GitHub-Api-Version: 2022-11-28");
	if (token != NULL) {
		snprintf(line, sizeof(line), "Authorization: Bearer %s", token);
		add_header(f, line);
		f->restricted = strncmp(token, "github_pat_", 11) == 0 ||
				strncmp(token, "ghs_", 4) == 0 ||
				strncmp(token, "ghu_", 4) == 0;
	}
	set_curl_options(f);
	return f;
}

void fetch_close(struct fetch *f)
{
	curl_slist_free_all(f->headers);
	curl_easy_cleanup(f->curl);
	curl_global_cleanup();
	json_decref(f->pages);
	free(f->url);
	free(f->body);
	free(f);
}

void fetch_begin(struct fetch *f)
{
	const char *url;
	json_t *page;
	void *next;

	if (f->pages == NULL)
		f->pages = json_object();
	json_object_foreach_safe(f->pages, next, url, page)
	{
		if (json_integer_value(json_object_get(page, "reading")) <
		    f->reading - KEPT_READINGS)
			json_object_del(f->pages, url);
	}
	f->reading++;
	f->elements = 0;
}

void fetch_wait_for_limits(struct fetch *f)
{
	f->command = true;
}

void fetch_stop(struct fetch *f)
{
	atomic_store(&f->stopping, true);
}

const char *fetch_error(const struct fetch *f)
{
	return f->why;
}

int fetch_reject(struct fetch *f, const char *why)
{
	return fail(f, ERR_PROTOCOL, "%s", why);
}

long fetch_pause(const struct fetch *f)
{
	long now = (long)time(NULL), pause = 0;

	if (f->response.wait >= 0)
		pause = f->response.wait;
	else if (f->response.spent && f->response.reset >= now)
		pause = f->response.reset - now + 1;
	else if (f->response.limited)
		pause = BACKOFF << (f->limits < 6 ? f->limits - 1 : 5);
	return pause < PAUSE_MAX ? pause : PAUSE_MAX;
}

static bool body_contains(const struct fetch *f, const char *text)
{
	return f->len > 0 && memmem(f->body, f->len, text, strlen(text)) != NULL;
}

/* Gitea and GitLab report this in the message, as Gitea does for a public-only token. */
static bool lacks_scope(const struct fetch *f)
{
	return f->response.status == 403 && body_contains(f, "scope");
}

long fetch_status(const struct fetch *f)
{
	return f->response.limited || f->response.status == 401 || lacks_scope(f)
		       ? 0
		       : f->response.status;
}

bool fetch_token_restricted(const struct fetch *f)
{
	return f->restricted;
}

/* For status 403. GitHub's secondary limit may show only in the message. */
static bool is_rate_limit(const struct fetch *f)
{
	return f->response.wait >= 0 || f->response.spent || body_contains(f, "rate limit") ||
	       body_contains(f, "abuse detection");
}

/*
 * Sends one request and returns its status or an error. `etag` is that of the cached page, or
 * "".
 */
static long get_once(struct fetch *f, const char *url, const char *etag)
{
	char line[ETAG_MAX + 32];
	struct curl_slist match = {.data = line, .next = f->headers};
	long status = 0;
	CURLcode rc;

	f->len = 0;
	f->too_long = false;
	f->reach.refused[0] = '\0';
	reset_response(&f->response);
	snprintf(line, sizeof(line), "If-None-Match: %s", etag);
	curl_easy_setopt(f->curl, CURLOPT_HTTPHEADER, *etag == '\0' ? f->headers : &match);
	curl_easy_setopt(f->curl, CURLOPT_URL, url);
	rc = curl_easy_perform(f->curl);
	if (f->too_long) {
		f->response.status = 200;
		return fail(f, ERR_LIMIT, "%s: the response is larger than %d bytes", url,
			    FETCH_BYTES_MAX);
	}
	if (f->reach.refused[0] != '\0')
		return fail(f, ERR_DENIED,
			    "%s: %.64s is a private address; add it to keeper.forge_networks "
			    "to allow it",
			    url, f->reach.refused);
	if (rc != CURLE_OK)
		return fail(f, ERR_UNAVAILABLE, "%s: %s", url, curl_easy_strerror(rc));
	curl_easy_getinfo(f->curl, CURLINFO_RESPONSE_CODE, &status);
	f->response.status = status;
	if (f->response.has_scopes)
		f->restricted = !f->response.repo_scope;
	f->response.limited = status == 429 || (status == 403 && is_rate_limit(f));
	f->limits = f->response.limited ? f->limits + 1 : 0;
	return status;
}

/* Sleeps before a retry. Returns false if the server requests too long a pause, or after
 * fetch_stop(). */
static bool wait_to_retry(struct fetch *f)
{
	long seconds = fetch_pause(f) > 0 ? fetch_pause(f) : 1;

	if (seconds > (!f->command	   ? WAIT_MAX
		       : f->response.spent ? RESET_WAIT_MAX
					   : COMMAND_WAIT_MAX))
		return false;
	if (f->command && seconds >= BACKOFF)
		fprintf(stderr, "packhouse-metadb: sync: %s; retrying in %ld seconds\n", f->why,
			seconds);
	for (long i = 0; i < 10 * seconds && !atomic_load(&f->stopping); i++)
		usleep(100000);
	return !atomic_load(&f->stopping);
}

/* Sends a request, with retries. Returns 200, 304 or an error. */
static int get_with_retries(struct fetch *f, const char *url, const char *etag)
{
	for (int i = 1;; i++) {
		long status = get_once(f, url, etag);

		if (status < 0 || status == 200 || (status == 304 && *etag != '\0'))
			return (int)status;
		fail(f, 0, "%s: status %ld%s", url, status,
		     status == 401	   ? ": the token is invalid or has expired"
		     : f->response.limited ? ": rate limit exceeded"
		     : lacks_scope(f)	   ? ": the token's scopes are insufficient"
					   : "");
		if (status == 404)
			return ERR_NOT_FOUND;
		if (!f->response.limited && status != 502 && status != 503)
			return status == 401 || status == 403 ? ERR_DENIED : ERR_PROTOCOL;
		if (i == TRIES || !wait_to_retry(f))
			return ERR_UNAVAILABLE;
	}
}

/*
 * The fields that github.c, gitea.c and gitlab.c use. Dropping the fifty or so others saves
 * memory in long lists.
 */
static const char *const read_members[] = {"access_level",
					   "active",
					   "default_repository_permission",
					   "description",
					   "expires_at",
					   "full_path",
					   "homepage",
					   "html_url",
					   "id",
					   "includes_all_repositories",
					   "internal",
					   "is_admin",
					   "is_owner",
					   "login",
					   "membership_state",
					   "name",
					   "namespace",
					   "parent",
					   "path_with_namespace",
					   "permission",
					   "permissions",
					   "privacy",
					   "private",
					   "prohibit_login",
					   "public_repos",
					   "role",
					   "shared_with_groups",
					   "slug",
					   "source_url",
					   "state",
					   "total_private_repos",
					   "units_map",
					   "username",
					   "visibility",
					   "web_url",
					   "website"};
#define READ_MEMBERS (sizeof(read_members) / sizeof(read_members[0]))

static void drop_unused_fields(json_t *object)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(object, next, key, value)
	{
		size_t i = 0;

		while (i < READ_MEMBERS && strcmp(read_members[i], key) != 0)
			i++;
		if (i == READ_MEMBERS)
			json_object_del(object, key);
	}
}

/* Parses the body. Returns NULL if it is not JSON; fetch_error() then has the reason. */
static json_t *parse_body(struct fetch *f, const char *url)
{
	json_error_t error;
	size_t len = json_repair(f->body, f->len);
	json_t *body = json_loadb(f->body, len, JSON_REJECT_DUPLICATES, &error), *each;
	size_t i;

	if (body == NULL)
		fail(f, 0, "%s: line %d: %s", url, error.line, error.text);
	drop_unused_fields(body);
	json_array_foreach(body, i, each)
		drop_unused_fields(each);
	return body;
}

/* Caches a response for the next read, if it has an ETag. */
static void cache_page(struct fetch *f, const char *url, json_t *body)
{
	if (f->pages != NULL && f->response.etag[0] != '\0')
		json_object_set_new(f->pages, url,
				    json_pack("{s:s, s:s, s:I, s:O, s:I}", "etag",
					      f->response.etag, "next", f->response.next,
					      "total", (json_int_t)f->response.total, "body",
					      body, "reading", f->reading));
}

/*
 * The ETag to send for a cached page, or "". An ETag covers only the body, so a full last page
 * still matches after the list has grown by another page.
 */
static const char *etag_of(const struct fetch *f, const json_t *kept)
{
	if (kept == NULL || (json_string_length(json_object_get(kept, "next")) == 0 &&
			     json_array_size(json_object_get(kept, "body")) >= f->page_size))
		return "";
	return json_string_value(json_object_get(kept, "etag"));
}

/*
 * Returns the body of a URL, fresh or cached, and sets f->response as if it were fresh. The
 * caller frees the body.
 */
static int get_json(struct fetch *f, const char *url, json_t **out)
{
	json_t *kept = json_object_get(f->pages, url);
	int rc = get_with_retries(f, url, etag_of(f, kept));

	if (rc < 0)
		return rc;
	if (f->response.partial)
		return fail(f, ERR_DENIED,
			    "%s: the list is incomplete; authorize the token for the "
			    "organization's single sign-on",
			    url);
	if (rc == 304) {
		*out = json_incref(json_object_get(kept, "body"));
		if (f->response.next[0] == '\0')
			snprintf(f->response.next, sizeof(f->response.next), "%s",
				 json_string_value(json_object_get(kept, "next")));
		if (f->response.total < 0)
			f->response.total =
				(long)json_integer_value(json_object_get(kept, "total"));
		json_object_set_new(kept, "reading", json_integer(f->reading));
		return 0;
	}
	*out = parse_body(f, url);
	if (*out == NULL)
		return ERR_PROTOCOL;
	cache_page(f, url, *out);
	return 0;
}

int fetch_object(struct fetch *f, struct arena *a, const char *path, json_t **out)
{
	const char *url = arena_printf(a, "%s/%s", f->url, path);
	int rc = get_json(f, url, out);

	if (rc < 0)
		return rc;
	arena_own_json(a, *out);
	return json_is_object(*out) ? 0
				    : fail(f, ERR_PROTOCOL, "%s: expected a JSON object", url);
}

static void note_page_size(struct fetch *f, size_t size)
{
	if (size > 0 && size < f->page_size)
		f->page_size = size;
}

static int add_page(struct fetch *f, const char *url, json_t *list)
{
	json_t *page;
	int rc = get_json(f, url, &page);

	if (rc < 0)
		return rc;
	f->elements += json_array_size(page);
	if (!json_is_array(page) || json_array_extend(list, page) < 0)
		rc = fail(f, ERR_PROTOCOL, "%s: expected a JSON array", url);
	else if (json_array_size(page) == 0 && f->response.total > (long)json_array_size(list))
		rc = fail(f, ERR_PROTOCOL, "%s: received only %zu of %ld entries", url,
			  json_array_size(list), f->response.total);
	else if (f->response.next[0] != '\0' || f->response.total > (long)json_array_size(list))
		note_page_size(f, json_array_size(page));
	json_decref(page);
	if (f->pages != NULL && f->elements > FETCH_ELEMENTS_MAX) {
		f->response.status = 0; /* not the fault of this list */
		rc = fail(f, ERR_LIMIT, "%s: the lists have more than %d entries in total", url,
			  FETCH_ELEMENTS_MAX);
	}
	return rc;
}

/* The next page must be on the same host, because the token is sent with it. NULL: it is
 * elsewhere. */
static const char *next_url(struct fetch *f, struct arena *a)
{
	const char *host = strstr(f->url, "://"), *next = f->response.next;
	size_t origin = 0;

	if (host != NULL)
		origin = (size_t)(host + 3 - f->url) + strcspn(host + 3, "/");
	if (next[0] == '/' && next[1] != '/')
		return arena_printf(a, "%.*s%s", (int)origin, f->url, next);
	if (strncmp(next, f->url, origin) == 0 && next[origin] == '/')
		return arena_strdup(a, next);
	return NULL;
}

int fetch_list(struct fetch *f, struct arena *a, const char *path, json_t **out)
{
	const char *first = arena_printf(a, "%s/%s", f->url, path), *url = first;
	json_t *list = json_array();

	arena_own_json(a, list);
	note_page_size(f, strtoul(strrchr(path, '=') + 1, NULL, 10));
	for (int pages = 1; pages <= FETCH_PAGES_MAX; pages++) {
		int rc = add_page(f, url, list);

		if (rc < 0)
			return rc;
		if (f->response.next[0] != '\0') {
			url = next_url(f, a);
		} else if (f->response.total > (long)json_array_size(list)) {
			/* Some Gitea lists have a total count but no link to the next page. */
			url = arena_printf(a, "%s%spage=%d", first,
					   strchr(first, '?') == NULL ? "?" : "&", pages + 1);
		} else {
			*out = list;
			return 0;
		}
		if (url == NULL)
			return fail(
				f, ERR_PROTOCOL,
				"cannot fetch the next page, because its link would send the "
				"token outside the API's URL: %.200s",
				f->response.next);
	}
	return fail(f, ERR_LIMIT, "%s: more than %d pages", path, FETCH_PAGES_MAX);
}
