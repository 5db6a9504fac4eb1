/* `packhouse directory`: LDAP directories, through which users sign in. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

#define DIRECTORIES "admin/directories"
constexpr int WAIT_SECONDS = 900;

static const char *directory_path(void)
{
	return depends_on(format(DIRECTORIES "/%s", encoded(operand(0))),
			  format("the directory %s", operand(0)));
}

static const char *as_state(const json_t *directory)
{
	if (!json_is_true(member(directory, "enabled")))
		return "disabled";
	if (json_is_true(member(directory, "sync.pending")))
		return "pending";
	if (string_at(directory, "sync.error") != NULL)
		return "failing";
	if (json_integer_value(member(directory, "sync.held")) > 0)
		return "held";
	return json_array_size(member(directory, "sync.warnings")) > 0 ? "incomplete" : "ok";
}

static void print_lines(const char *label, const json_t *lines)
{
	for (size_t i = 0; i < json_array_size(lines) && option("--json") == NULL; i++)
		print_line("%s: %s", label, as_text(json_array_get(lines, i)));
}

void directory_list(void)
{
	show_list(get_all(DIRECTORIES),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("URL", "url"), {"STATE", "", as_state},
			  COLUMN("USERS", "sync.users"),
			  {"LAST-SYNC", "sync.completed_at", as_time_or_never}));
}

void directory_show(void)
{
	const json_t *directory = get(directory_path());

	show_fields(directory,
		    COLUMNS(COLUMN("url", "url"), COLUMN("kind", "kind"),
			    COLUMN("bind DN", "bind_dn"), COLUMN("base DN", "base_dn"),
			    COLUMN("user filter", "user_filter"),
			    COLUMN("login attribute", "login_attribute"),
			    COLUMN("group base DN", "group_base_dn"),
			    COLUMN("group filter", "group_filter"),
			    COLUMN("link by username", "link_by_username"),
			    COLUMN("sync seconds", "sync_interval"),
			    COLUMN("renewal limit seconds", "renewal_limit"),
			    {"state", "", as_state},
			    {"last sync", "sync.completed_at", as_time_or_never},
			    COLUMN("error", "sync.error"),
			    COLUMN("held removals", "sync.held")));
	print_lines("held", member(directory, "sync.removals"));
	print_lines("warning", member(directory, "sync.warnings"));
}

static const struct option_field SETTINGS[] = {
	{"--url", "url", FIELD_TEXT_OR_NONE},
	{"--kind", "kind", FIELD_TEXT_OR_NONE},
	{"--base-dn", "base_dn", FIELD_TEXT_OR_NONE},
	{"--bind-dn", "bind_dn", FIELD_TEXT_OR_NONE},
	{"--bind-password", "bind_password", FIELD_SECRET_OR_NONE},
	{"--ca", "ca_certificate", FIELD_FILE_OR_NONE},
	{"--user-filter", "user_filter", FIELD_TEXT_OR_NONE},
	{"--login-attribute", "login_attribute", FIELD_TEXT_OR_NONE},
	{"--group-base-dn", "group_base_dn", FIELD_TEXT_OR_NONE},
	{"--group-filter", "group_filter", FIELD_TEXT_OR_NONE},
	{"--sync-interval", "sync_interval", FIELD_TEXT_OR_NONE},
	{"--renewal-limit", "renewal_limit", FIELD_TEXT_OR_NONE},
	{"--link-by-username", "link_by_username", FIELD_ON_OR_OFF},
	{"--enabled", "enabled", FIELD_ON_OR_OFF},
	{},
};

void directory_add(void)
{
	json_t *body = fields_from_options(SETTINGS), *directory;

	json_object_set(body, "url", pack("s", operand(0)));
	label_field("url", "URL");
	directory = request("POST", DIRECTORIES, body);
	show_result(directory,
		    "added the directory %s; check it with `packhouse directory test %s`",
		    text_at(directory, "id"), text_at(directory, "id"));
}

void directory_update(void)
{
	json_t *body = changed_fields(SETTINGS);

	show_result(request("PATCH", directory_path(), body), "updated the directory %s",
		    operand(0));
}

static const char *as_role(const json_t *role)
{
	const char *organization = string_at(role, "organization"),
		   *team = string_at(role, "team");

	if (organization == NULL)
		return equal(string_at(role, "role"), "auditor") ? "auditor"
								 : "site administrator";
	return format("%s of %s%s%s",
		      equal(string_at(role, "role"), "admin") ? "owner" : text_at(role, "role"),
		      organization, team != NULL ? "/" : "", or_else(team, ""));
}

static const char *as_sign_in(const json_t *user)
{
	const char *code = text_at(user, "sign_in");

	if (equal(code, "username_taken") && json_is_true(member(user, "username_reused")))
		return format("refused: the username belongs to the account of a removed or "
			      "disabled entry; run `packhouse user release %s`, or link that "
			      "account to the subject if this is the same person",
			      text_at(user, "account"));
	if (equal(code, "username_taken"))
		return "refused: the username belongs to another account; if it is the same "
		       "person's, link it to the subject, or see --link-by-username; anyone "
		       "else can create a separate account when signing in";
	if (equal(code, "username_invalid"))
		return "refused: the username is reserved or invalid; create an account, and "
		       "link it to the subject";
	return code;
}

void directory_test(void)
{
	json_t *result = request("POST", format("%s/test", directory_path()),
				 pack("{ss*}", "username", operand(1)));
	json_t *user = member(result, "user"), *role;
	size_t i;

	if (option("--json") != NULL) {
		print_json(result);
	} else if (json_is_object(user)) {
		show_fields(user,
			    COLUMNS(COLUMN("dn", "dn"), COLUMN("subject", "subject"),
				    COLUMN("name", "name"), COLUMN("email", "email"),
				    COLUMN("status", "status"), COLUMN("account", "account"),
				    {"sign-in", "", as_sign_in}));
		print_lines("group", member(user, "groups"));
		json_array_foreach(member(user, "roles"), i, role)
			print_line("role: %s", as_role(role));
	} else if (json_is_true(member(result, "ok"))) {
		print_line(
			"ok: connected, and found the base DNs; `packhouse directory sync %s` "
			"checks that all entries can be read",
			operand(0));
	}
	if (!json_is_true(member(result, "ok")))
		fail("the test failed: %s", text_at(result, "message"));
}

void directory_sync(void)
{
	const char *path = directory_path();
	json_t *directory = request("POST", format("%s/sync", path),
				    pack("{sO*}", "removals", option_count("--removals", 0)));

	for (time_t end = time(NULL) + WAIT_SECONDS; equal(as_state(directory), "pending");
	     directory = get(path)) {
		if (time(NULL) > end)
			fail("the sync has not ended yet; check that a keeper is running");
		usleep(500000);
	}
	if (string_at(directory, "sync.error") != NULL)
		fail("the sync failed: %s", text_at(directory, "sync.error"));
	if (equal(as_state(directory), "disabled"))
		fail("the directory was disabled during the sync");
	print_lines("held", member(directory, "sync.removals"));
	print_lines("warning", member(directory, "sync.warnings"));
	if (equal(as_state(directory), "held"))
		fail("%s removals need confirmation; to apply them, run "
		     "`packhouse directory sync %s --removals %s`",
		     text_at(directory, "sync.held"), operand(0),
		     text_at(directory, "sync.held"));
	show_result(
		directory, "synced %s",
		counted((size_t)json_integer_value(member(directory, "sync.users")), "user"));
}

void directory_remove(void)
{
	const char *path = directory_path();
	const json_t *directory = get(path);

	rehearse("DELETE", path, NULL);
	confirm(directory,
		"The users of %s will be signed out and lose their mapped roles. Their "
		"accounts and tokens remain, and are no longer suspended when they leave. "
		"Organizations that require this directory reject their members' tokens.",
		text_at(directory, "url"));
	show_result(request("DELETE", path, NULL), "deleted the directory %s", operand(0));
}
