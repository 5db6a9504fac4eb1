/* `packhouse audit`. */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int POLL_S = 2;
constexpr int BACKOFF_MAX_S = 30;
constexpr int WAIT_MAX_S = 3600;
constexpr int ID_DIGITS_MAX = 17;

static const char *as_time(const json_t *ms)
{
	return format_time((time_t)(json_integer_value(ms) / 1000));
}

static bool is_duration(const char *key, const json_t *value)
{
	return json_is_integer(value) &&
	       strstr(" delay interval max_age max_sign_in_age max_token_lifetime "
		      "renewal_limit seconds sync_interval ",
		      format(" %s ", key)) != NULL;
}

/* The entry's `data` as KEY=VALUE pairs, with names in place of IDs. */
static const char *as_details(const json_t *entry)
{
	const char *text = "", *key;
	json_t *value;

	json_object_foreach(member(entry, "data"), key, value) {
		const json_t *name = equal(key, "team")
					     ? member(entry, "data.slug")
					     : json_object_get(member(entry, "names"), key);
		const char *shown = equal(key, "digest")      ? as_short_digest(value)
				    : is_duration(key, value) ? as_duration(value)
				    : json_is_object(value)
					    ? as_json(value)
					    : as_text(name != NULL ? name : value);

		if (*shown != '\0' && !equal(key, "slug"))
			text = format("%s%s%s=%s", text, *text != '\0' ? " " : "", key, shown);
	}
	return text;
}

static long long event_id(const json_t *event)
{
	return strtoll(text_at(event, "_document_id"), NULL, 10);
}

/* Returns the ID after which a follower starts, or 0 for the whole log. */
static long long starting_id(const char *log, const char *search)
{
	const char *after = or_else(option("--after"), "0");
	const json_t *events;
	long long id = strtoll(after, NULL, 10);

	if (strlen(after) > ID_DIGITS_MAX || after[strspn(after, "0123456789")] != '\0')
		usage_error("--after %s: expected the ID of an event", after);
	if (option("--limit") != NULL) {
		if (id != 0)
			usage_error("give either --after or --limit");
		events = get_all(search);
		return event_id(json_array_get(events, json_array_size(events) - 1)) - 1;
	}
	events = get(format("%s?per_page=1&after=%lld", log, id + 1));
	if (event_id(json_array_get(events, 0)) != id && id != 0)
		notice("packhouse: warning: this log has no event %lld, so later events "
		       "may be missing too; it may have expired, or the database was "
		       "restored",
		       id);
	return id;
}

/* Sleeps, but ends the process as soon as the reader of a pipe has gone. */
static void pause_output(long seconds)
{
	if (poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, (int)seconds * 1000) > 0) {
		raise(SIGPIPE);
		fail("cannot write to standard output: it was closed");
	}
}

static void print_event(const json_t *e)
{
	const char *package = string_at(e, "package");

	show_result(e, "%lld  %s  %s  %s  %s%s%s  %s", event_id(e),
		    as_time(member(e, "@timestamp")), or_else(string_at(e, "actor"), "-"),
		    text_at(e, "action"),
		    or_else(string_at(e, "org"), or_else(string_at(e, "user"), "-")),
		    package != NULL ? "/" : "", or_else(package, ""), as_details(e));
	flush_output();
}

/* Prints the page after *id, and advances *id. Returns whether there is another page. */
static bool print_page(const struct response *r, long long *id)
{
	const char *next = r->next_page != NULL ? strstr(r->next_page, "&after=") : NULL;
	json_t *events = http_result(r), *event;
	long long start = *id;
	size_t i;

	if (!json_is_array(events))
		fail("the registry's response is not a list");
	json_array_foreach(events, i, event) {
		print_event(event);
		*id = event_id(event);
	}
	/* A search may have examined events beyond its last match. */
	if (next != NULL)
		*id = strtoll(next + strlen("&after="), NULL, 10);
	return next != NULL && *id > start;
}

[[noreturn]] static void follow(const char *search, long long id)
{
	const char *pages = with_query(with_query(search, "order", "asc"), "per_page", "100");

	http_tolerate_outages();
	for (long backoff = 1;;) {
		struct arena *outer = begin_scope();
		struct response r = http_send(
			"GET", id > 0 ? format("%s&after=%lld", pages, id) : pages, NULL, NULL);
		long seconds;

		if (r.status == 0 || r.status == 429 || r.status >= 500) {
			seconds = MAX(backoff, MIN(r.retry_after, WAIT_MAX_S));
			backoff = MIN(2 * backoff, BACKOFF_MAX_S);
			notice("packhouse: warning: %s; retrying in %ld s",
			       or_else(r.error,
				       format("%s (%ld)", error_message(&r), r.status)),
			       seconds);
		} else {
			seconds = print_page(&r, &id) ? 0 : POLL_S;
			backoff = 1;
		}
		end_scope(outer);
		pause_output(seconds);
	}
}

void audit_list(void)
{
	const char *scope = reads_site() ? "admin" : "user";
	const char *log =
		format("%s/audit-log", operand(0) != NULL ? org_path(operand(0)) : scope);
	const char *search = with_query(log, "phrase", option("--search"));

	if (option("--follow") != NULL)
		follow(search, starting_id(log, search));
	if (option("--after") != NULL)
		usage_error("--after requires --follow");
	show_list(get_all(search),
		  COLUMNS({"TIME", "@timestamp", as_time}, COLUMN("ACTOR", "actor"),
			  COLUMN("ACTION", "action"), COLUMN("ORGANIZATION", "org"),
			  COLUMN("USER", "user"), COLUMN("PACKAGE", "package"),
			  {"DETAILS", "", as_details}));
}
