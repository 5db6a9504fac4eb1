/* `packhouse webhook`. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/effect.h"
#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int PING_WAIT_S = 30;

static const char *hooks_path(void)
{
	if (equal(operand(0), "admin")) /* `Admin` selects an organization of that name */
		return "admin/hooks";
	return format("%s/hooks", target_path(operand(0)));
}

static const char *hook_path(void)
{
	const char *path = format("%s/%s", hooks_path(), encoded(operand(1)));

	return depends_on(path, format("the webhook %s of %s", operand(1), operand(0)));
}

static const char *as_events(const json_t *hook)
{
	return equal(string_at(hook, "config.format"), "heartbeat") ? "heartbeat"
								    : text_at(hook, "events");
}

/* Fetches the result of the newest attempt. Some tokens can list only the webhooks. */
static const char *as_last_delivery(const json_t *id)
{
	json_t *recent =
		try_get(format("%s/%s/deliveries?per_page=100", hooks_path(), as_text(id)));
	json_t *one, *last = NULL;
	size_t i;

	/* A message that has waited is sent after newer ones. */
	json_array_foreach(recent, i, one)
		if (!equal(string_at(one, "status"), "pending") &&
		    (last == NULL ||
		     strcmp(text_at(one, "delivered_at"), text_at(last, "delivered_at")) > 0))
			last = one;
	return last != NULL ? text_at(last, "status") : i > 0 ? "pending" : "";
}

void webhook_list(void)
{
	show_list(get_all(hooks_path()),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("URL", "config.url"),
			  {"EVENTS", "", as_events}, COLUMN("ACTIVE", "active"),
			  {"LAST DELIVERY", "id", as_last_delivery}));
}

void webhook_show(void)
{
	show_fields(get(hook_path()),
		    COLUMNS(COLUMN("ID", "id"), COLUMN("URL", "config.url"),
			    {"Events", "", as_events}, COLUMN("Active", "active"),
			    COLUMN("Format", "config.format"),
			    COLUMN("Language", "config.language"),
			    COLUMN("Content type", "config.content_type"),
			    COLUMN("Secret", "config.secret"), COLUMN("Updated", "updated_at"),
			    {"Last delivery", "id", as_last_delivery}));
}

/* Waits for the result of the newest ping, and fails unless it was delivered. */
static void wait_for_ping(const json_t *hook)
{
	const char *path = format("%s/%s/deliveries", hooks_path(), text_at(hook, "id"));

	for (int attempt = 0; attempt < PING_WAIT_S; attempt++, sleep(1)) {
		json_t *deliveries = get(path), *one;
		size_t i;

		json_array_foreach(deliveries, i, one) {
			const char *status = text_at(one, "status");

			if (!equal(string_at(one, "event"), "ping"))
				continue;
			if (equal(status, "OK"))
				return;
			if (equal(status, "pending"))
				break;
			fail("the test message failed: %s",
			     or_else(string_at(one, "error"), status));
		}
	}
	fail("the test message is still pending; see `packhouse webhook deliveries %s %s`",
	     operand(0), text_at(hook, "id"));
}

static const char *read_url(const char *argument)
{
	return equal(argument, "-") ? read_secret("-", "URL: ") : argument;
}

void webhook_add(void)
{
	const char *url = read_url(operand(1)), *created;
	const char *file = option("--secret-file");
	const char *secret = file != NULL ? read_secret(file, "Secret: ") : NULL;
	const json_t *hook, *events = option_list("--event");

	if (equal(secret, ""))
		fail("the secret in %s is empty", file);
	/* A package has no event `problem`. */
	if (events == NULL && strchr(operand(0), '/') == NULL &&
	    !has_word("github harbor heartbeat", or_else(option("--format"), "github")))
		events = pack("[ss]", "package", "problem");
	hook = request("POST", hooks_path(),
		       pack("{sO* s{ss ss ss* ss* ss*}}", "events", events, "config", "url",
			    url, "content_type", "json", "secret", secret, "format",
			    option("--format"), "language", option("--language")));
	created = format("created the webhook %s of %s (events: %s)", text_at(hook, "id"),
			 operand(0), as_events(hook));
	if (is_service_hook(hook)) {
		record_change(created);
		wait_for_ping(hook);
		created = format("%s, and delivered a test message", created);
	}
	show_result(hook, "%s", created);
}

void webhook_set(void)
{
	static const struct option_field settings[] = {
		{"--url", "url", FIELD_TEXT},
		{"--format", "format", FIELD_TEXT},
		{"--language", "language", FIELD_TEXT},
		{"--secret-file", "secret", FIELD_SECRET_OR_NONE},
		{"--event", "events", FIELD_LIST},
		{"--active", "active", FIELD_ON_OR_OFF},
		{},
	};
	json_t *config = changed_fields(settings);
	json_t *rest = pack("{sO* sO*}", "events", member(config, "events"), "active",
			    member(config, "active"));
	const char *path = hook_path();

	if (equal(string_at(config, "secret"), ""))
		fail("the secret in %s is empty", option("--secret-file"));
	if (or_else(option("--url"), option("--format")) != NULL &&
	    option("--secret-file") == NULL && string_at(get(path), "config.secret") != NULL)
		fail("a new URL or format removes the webhook's secret; "
		     "add --secret-file FILE, or --secret-file none");
	if (option("--url") != NULL)
		json_object_set(config, "url", pack("s", read_url(option("--url"))));
	if (json_is_null(member(config, "secret")))
		json_object_set(config, "secret", pack("s", ""));
	json_object_del(config, "events");
	json_object_del(config, "active");
	/* Only this route keeps the omitted members of the configuration. */
	if (json_object_size(config) > 0) {
		request("PATCH", format("%s/config", path), config);
		record_change("changed the configuration");
	}
	show_result(json_object_size(rest) > 0 ? request("PATCH", path, rest) : get(path),
		    "updated the webhook %s of %s", operand(1), operand(0));
}

void webhook_ping(void)
{
	const json_t *result = request("POST", format("%s/pings", hook_path()), NULL);
	const json_t *hook = get(hook_path());

	if (is_service_hook(hook))
		wait_for_ping(hook);
	show_result(result, "%s a ping for the webhook %s",
		    is_service_hook(hook) ? "delivered" : "queued", operand(1));
}

static const char *as_attempt(const json_t *delivery)
{
	return json_is_true(member(delivery, "redelivery")) ? "redelivery"
							    : text_at(delivery, "attempts");
}

void webhook_deliveries(void)
{
	const char *path = format("%s/deliveries", hook_path());

	path = with_query(path, "status", option("--status"));
	path = with_query(path, "event", option("--event"));
	show_list(get_all(with_query(path, "guid", option("--guid"))),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("TIME", "delivered_at"),
			  COLUMN("EVENT", "event"), COLUMN("ACTION", "action"),
			  {"ATTEMPT", "", as_attempt}, COLUMN("CODE", "status_code"),
			  COLUMN("STATUS", "status"), COLUMN("NEXT ATTEMPT", "next_attempt_at"),
			  COLUMN("ERROR", "error")));
}

void webhook_redeliver(void)
{
	const char *path = format("%s/deliveries/%s", hook_path(), encoded(operand(2)));

	depends_on(path, format("the delivery %s of the webhook %s", operand(2), operand(1)));
	show_result(request("POST", format("%s/attempts", path), NULL),
		    "queued a redelivery of %s", operand(2));
}

void webhook_remove(void)
{
	const char *path = hook_path();
	const json_t *hook = get(path);

	show_result(confirmed_request("DELETE", path, NULL, ASK_ALWAYS, hook,
				      "The webhook %s to %s will be deleted.", operand(1),
				      text_at(hook, "config.url")),
		    "deleted the webhook %s", operand(1));
}
