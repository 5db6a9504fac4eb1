/* `packhouse webhook`. */
#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *hooks_path(void)
{
	return format("%s/hooks", target_path(operand(0)));
}

static const char *hook_path(void)
{
	const char *path = format("%s/%s", hooks_path(), encoded(operand(1)));

	return depends_on(path, format("the webhook %s of %s", operand(1), operand(0)));
}

void webhook_list(void)
{
	show_list(get_all(hooks_path()),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("URL", "config.url"),
			  COLUMN("EVENTS", "events"), COLUMN("ACTIVE", "active")));
}

void webhook_show(void)
{
	show_fields(get(hook_path()),
		    COLUMNS(COLUMN("ID", "id"), COLUMN("URL", "config.url"),
			    COLUMN("Events", "events"), COLUMN("Active", "active"),
			    COLUMN("Content type", "config.content_type"),
			    COLUMN("Secret", "config.secret"),
			    COLUMN("Updated", "updated_at")));
}

void webhook_add(void)
{
	const char *file = option("--secret-file");
	const char *secret = file != NULL ? read_secret(file, "Secret: ") : NULL;
	const json_t *hook;

	if (equal(secret, ""))
		fail("the secret in %s is empty", file);
	hook = request("POST", hooks_path(),
		       pack("{sO* s{ss ss ss*}}", "events", option_list("--event"), "config",
			    "url", operand(1), "content_type", "json", "secret", secret));
	show_result(hook, "created the webhook %s of %s", text_at(hook, "id"), operand(0));
}

void webhook_set(void)
{
	static const struct option_field settings[] = {
		{"--url", "url", FIELD_TEXT},
		{"--secret-file", "secret", FIELD_SECRET_OR_NONE},
		{"--event", "events", FIELD_LIST},
		{"--active", "active", FIELD_ON_OR_OFF},
		{0},
	};
	json_t *config = changed_fields(settings);
	json_t *rest = pack("{sO* sO*}", "events", member(config, "events"), "active",
			    member(config, "active"));
	const char *path = hook_path();

	if (equal(string_at(config, "secret"), ""))
		fail("the secret in %s is empty", option("--secret-file"));
	if (option("--url") != NULL && option("--secret-file") == NULL &&
	    string_at(get(path), "config.secret") != NULL)
		fail("a new URL removes the webhook's secret; "
		     "add --secret-file FILE, or --secret-file none");
	if (json_is_null(member(config, "secret")))
		json_object_set(config, "secret", pack("s", ""));
	json_object_del(config, "events");
	json_object_del(config, "active");
	/* Only this route keeps the omitted members of the configuration. */
	if (json_object_size(config) > 0) {
		request("PATCH", format("%s/config", path), config);
		record_change("changed the URL or the secret");
	}
	show_result(json_object_size(rest) > 0 ? request("PATCH", path, rest) : get(path),
		    "updated the webhook %s of %s", operand(1), operand(0));
}

void webhook_ping(void)
{
	show_result(request("POST", format("%s/pings", hook_path()), NULL),
		    "queued a ping for the webhook %s", operand(1));
}

void webhook_deliveries(void)
{
	show_list(get_all(format("%s/deliveries", hook_path())),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("TIME", "delivered_at"),
			  COLUMN("EVENT", "event"), COLUMN("ACTION", "action"),
			  COLUMN("CODE", "status_code"), COLUMN("STATUS", "status")));
}

void webhook_remove(void)
{
	const char *path = hook_path();
	const json_t *hook = get(path);

	rehearse("DELETE", path, NULL);
	confirm(hook, "The webhook %s to %s will be deleted.", operand(1),
		text_at(hook, "config.url"));
	show_result(request("DELETE", path, NULL), "deleted the webhook %s", operand(1));
}
