/* `packhouse github`: the connection to GitHub, through a GitHub App. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

#define GITHUB "admin/github"

static const struct option_field SETTINGS[] = {
	{"--url", "url", FIELD_TEXT},
	{"--client-id", "client_id", FIELD_TEXT},
	{"--client-secret", "client_secret", FIELD_SECRET_OR_NONE},
	{"--private-key", "private_key", FIELD_FILE_OR_NONE},
	{"--enterprise", "enterprise", FIELD_TEXT_OR_NONE},
	{"--max-age", "renewal_limit", FIELD_TEXT},
	{},
};

void github_link(void)
{
	const char *path = with_query(GITHUB "/registration", "organization", operand(0));
	json_t *link = get(with_query(path, "url", option("--url")));

	show_result(link, "%s", text_at(link, "url"));
	notice("Open this link as an owner of %s, and create the App. In its settings, "
	       "generate a client secret and a private key, and install it on all "
	       "repositories. Then run `packhouse github connect`.",
	       operand(0));
}

static const char *as_names(const json_t *organizations)
{
	json_t *names = pack("[]"), *one;
	size_t i;

	json_array_foreach(organizations, i, one)
		json_array_append(names, member(one, "name"));
	return as_enumeration(names);
}

static const char *as_ci(const json_t *names)
{
	return json_array_size(names) == 0 ? "none; see `packhouse issuer list`"
					   : as_enumeration(names);
}

static const char *as_local_names(const json_t *logins)
{
	json_t *names = pack("[]"), *login;
	const char *name;

	json_object_foreach((json_t *)logins, name, login)
		json_array_append(names, pack("s", strcasecmp(name, as_text(login)) == 0
							   ? name
							   : format("%s (%s here)", name,
								    as_text(login))));
	return as_enumeration(names);
}

static void show_connection(const json_t *connection)
{
	show_fields(connection,
		    COLUMNS(COLUMN("url", "url"), COLUMN("App ID", "app_id"),
			    COLUMN("client ID", "client_id"),
			    {"organizations", "local_names", as_local_names},
			    {"jobs register repositories of", "ci_organizations", as_ci},
			    COLUMN("enterprise", "enterprise"),
			    COLUMN("renewal limit seconds", "renewal_limit"),
			    COLUMN("callback URL", "callback_url"),
			    COLUMN("sign in at", "login_url")));
}

void github_show(void)
{
	show_connection(get(GITHUB));
}

/* Returns only if the test passes. */
static json_t *run_test(const json_t *settings, const char *consequence)
{
	json_t *result = request("POST", GITHUB "/test", settings), *problem;
	size_t i;

	json_array_foreach(member(result, "notes"), i, problem)
		notice("%s", as_text(problem));
	if (json_is_true(member(result, "ok")))
		return result;
	if (option("--json") != NULL)
		print_json(result);
	json_array_foreach(member(result, "problems"), i, problem)
		notice("%s", as_text(problem));
	fail("the test failed%s", consequence);
}

void github_test(void)
{
	json_t *result;

	get(GITHUB);
	result = run_test(pack("{}"), "");
	show_result(
		result,
		"ok: GitHub accepts the credentials, and the App is installed in %s; only a "
		"sign-in checks that the App's callback URL is %s",
		as_names(member(result, "organizations")), text_at(result, "callback_url"));
}

static void confirm_warnings(const json_t *warnings)
{
	const char *text = "";
	json_t *one;
	size_t i;

	json_array_foreach(warnings, i, one)
		text = format("%s %s", text, as_text(one));
	if (*text != '\0')
		confirm(warnings, "%s", text + 1);
}

static json_t *read_settings(void)
{
	const char *file = option("--client-secret");
	json_t *body;

	/* The usual error would print the secret if it was given in place of a file. */
	if (file != NULL && !has_word("- none", file) && access(file, R_OK) != 0)
		usage_error("--client-secret: expected a readable file with the secret, or `-` "
			    "to be asked for it");
	body = fields_from_options(SETTINGS);
	if (strstr(or_else(string_at(body, "client_secret"), ""), "PRIVATE KEY") != NULL)
		usage_error("--client-secret: this is a private key; use --private-key for it");
	return body;
}

void github_connect(void)
{
	json_t *body = read_settings(), *names = pack("[]"), *result;

	label_field("app_id", "--app-id");
	label_field("organizations", "ORG");
	json_object_update(body, pack("{sO*}", "app_id", option_count("--app-id", 1)));
	for (size_t i = 0; operand(i) != NULL; i++)
		json_array_append(names, pack("{ss}", "name", operand(i)));
	if (operand(0) != NULL)
		json_object_set(body, "organizations", names);
	result = run_test(body, ", so nothing was changed");
	json_object_set(body, "organizations", member(result, "organizations"));
	confirm_warnings(member(result, "warnings"));
	/* Replacing a secret must not bring back rules that an administrator has deleted. */
	json_object_set(body, "ci",
			json_boolean((operand(0) != NULL || option("--enterprise") != NULL) &&
				     option("--no-ci") == NULL));
	result = request("PUT", GITHUB, body);
	show_connection(result);
	if (option("--no-ci") != NULL &&
	    json_array_size(member(result, "ci_organizations")) > 0)
		notice("--no-ci deletes no rule, so the workflows of %s can still push. To "
		       "stop that, find the issuer with `packhouse issuer list`, and delete "
		       "the rule with `packhouse issuer set ID --rules FILE`.",
		       as_enumeration(member(result, "ci_organizations")));
}

void github_disconnect(void)
{
	const json_t *connection = get(GITHUB);

	rehearse("DELETE", GITHUB, NULL);
	confirm(connection,
		"The users from %s will be signed out. Their accounts, tokens and roles "
		"remain, also when they leave the organization. The rules for CI jobs that "
		"connecting added will be deleted; those that you added or changed remain.",
		text_at(connection, "url"));
	show_result(request("DELETE", GITHUB, NULL), "disconnected %s",
		    text_at(connection, "url"));
}
