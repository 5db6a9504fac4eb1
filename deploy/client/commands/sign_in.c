/* `packhouse sign-in`: the site's sign-in policy and the renewal of sign-ins. `org limits` is
 * the same policy's counterpart in an organization. */
#include "deploy/client/effect.h"
#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

#define PATH "admin/sign-in-policy"

static const char *as_state(const json_t *on)
{
	return json_is_true(on) ? "on" : "off";
}

static const char *as_limit(const json_t *value)
{
	long long seconds = json_integer_value(value);

	if (seconds == 0)
		return "none";
	if (seconds % 86400 == 0)
		return format("%lldd", seconds / 86400);
	return seconds % 3600 == 0 ? format("%lldh", seconds / 3600) : format("%llds", seconds);
}

static void show_policy(const json_t *policy)
{
	show_fields(policy,
		    COLUMNS({"Passwords", "password_sign_in", as_state},
			    {"Strong passwords", "strong_passwords", as_state},
			    COLUMN("Emergency accounts", "emergency_accounts"),
			    COLUMN("Two-factor sign-in", "two_factor"),
			    {"Invitations", "owner_invitations", as_state},
			    {"Device login", "device_login", as_state},
			    {"Maximum sign-in age", "max_sign_in_age", as_limit},
			    {"Maximum token lifetime", "max_token_lifetime", as_limit}));
}

void sign_in_show(void)
{
	show_policy(get(PATH));
}

void sign_in_set(void)
{
	static const struct option_field settings[] = {
		{"--passwords", "password_sign_in", FIELD_ON_OR_OFF},
		{"--strong-passwords", "strong_passwords", FIELD_ON_OR_OFF},
		{"--emergency", "emergency_accounts", FIELD_LIST},
		{"--two-factor", "two_factor", FIELD_TEXT},
		{"--invitations", "owner_invitations", FIELD_ON_OR_OFF},
		{"--device-login", "device_login", FIELD_ON_OR_OFF},
		{"--max-sign-in-age", "max_sign_in_age", FIELD_TEXT_OR_NONE},
		{"--max-token-lifetime", "max_token_lifetime", FIELD_TEXT_OR_NONE},
		{},
	};
	json_t *changes = changed_fields(settings);

	if (equal(option("--emergency"), "none"))
		json_array_clear(member(changes, "emergency_accounts"));
	show_policy(confirmed_request("PATCH", PATH, changes, ASK_ON_TERMINAL | NO_EFFECT, NULL,
				      "The sign-in policy will be changed."));
}

void org_limits(void)
{
	static const struct option_field limits[] = {
		{"--max-sign-in-age", "max_sign_in_age", FIELD_TEXT_OR_NONE},
		{"--max-token-lifetime", "max_token_lifetime", FIELD_TEXT_OR_NONE},
		{},
	};
	const char *path = org_path(operand(0));
	json_t *changes = fields_from_options(limits), *org;

	org = json_object_size(changes) == 0
		      ? get(path)
		      : confirmed_request("PATCH", path, changes, ASK_ON_TERMINAL, NULL,
					  "The limits of %s will be changed, which "
					  "can stop members' tokens.",
					  operand(0));
	if (json_object_get(org, "max_sign_in_age") == NULL)
		fail("only members of %s with the scope read:org can see its limits",
		     operand(0));
	show_fields(org, COLUMNS({"Single sign-on required", "sso_required", as_state},
				 {"Maximum sign-in age", "max_sign_in_age", as_limit},
				 {"Maximum token lifetime", "max_token_lifetime", as_limit}));
}

/* Several issuers can have this URL, but users sign in through at most one of them. */
static const char *sign_in_path(const char *url)
{
	json_t *issuers = get_all("admin/issuers"), *issuer;
	size_t i;

	json_array_foreach(issuers, i, issuer) {
		const char *path = format("admin/issuers/%s/sign-in", text_at(issuer, "id"));

		if (equal(string_at(issuer, "issuer"), url) && try_get(path) != NULL)
			return path;
	}
	fail("users do not sign in through an OpenID Connect issuer with the URL %s", url);
}

void sign_in_secret(void)
{
	const char *path = format("%s/settings", sign_in_path(operand(0)));
	const char *secret = read_secret(operand(1), "Client secret: ");

	if (*secret == '\0')
		usage_error("the client secret is empty");
	show_result(request("PATCH", path, pack("{ss}", "client_secret", secret)),
		    "changed the client secret for %s", operand(0));
}

/* A command that changes the timing of active renewal keeps the settings that it omits. */
static void turn_on_renewal(json_t *settings)
{
	bool keeps = json_is_true(member(settings, "renewal")) &&
		     (option("--interval") != NULL || option("--max-age") != NULL);
	json_t *scopes = pack("[]"), *scope;
	size_t i;

	json_array_foreach(json_object_get(settings, "scopes"), i, scope)
		if (!equal(json_string_value(scope), "offline_access"))
			json_array_append(scopes, scope);
	if (option("--no-offline-scope") == NULL)
		json_array_append(scopes, pack("s", "offline_access"));
	if (!keeps || option("--no-offline-scope") != NULL)
		json_object_set(settings, "scopes", scopes);
	if (!keeps || option("--consent") != NULL)
		json_object_set(settings, "renewal_consent",
				json_boolean(option("--consent") != NULL));
}

void sign_in_renewal(void)
{
	static const char *const read_only[] = {"issuer", "has_client_secret", "login_url",
						"callback_url", "updated_at"};
	static const struct option_field timing[] = {
		{"--interval", "renewal_interval", FIELD_TEXT},
		{"--max-age", "renewal_limit", FIELD_TEXT},
		{},
	};
	const char *state = operand(1), *path;
	json_t *settings;

	if (!equal(state, "on") && !equal(state, "off"))
		usage_error("%s: expected on or off", state);
	if (equal(option("--interval"), "none") || equal(option("--max-age"), "none"))
		usage_error("--interval and --max-age need a duration");
	path = sign_in_path(operand(0));
	settings = get(path);
	for (size_t i = 0; i < countof(read_only); i++)
		json_object_del(settings, read_only[i]);
	if (equal(state, "on"))
		turn_on_renewal(settings);
	json_object_set(settings, "renewal", json_boolean(equal(state, "on")));
	json_object_update(settings, fields_from_options(timing));
	show_fields(request("PUT", path, settings),
		    COLUMNS({"Renewal", "renewal", as_state}, COLUMN("Scopes", "scopes"),
			    {"Consent prompt", "renewal_consent", as_state},
			    {"Interval", "renewal_interval", as_limit},
			    {"Limit", "renewal_limit", as_limit}));
}
