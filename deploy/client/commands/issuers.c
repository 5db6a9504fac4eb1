/* `packhouse issuer`: the OpenID Connect providers of users, CI jobs and pods. */
#include "deploy/client/effect.h"
#include "deploy/client/fields.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

#define ISSUERS "admin/issuers"

static const struct option_field SETTINGS[] = {
	{"--issuer", "issuer", FIELD_TEXT},
	{"--audience", "audience", FIELD_TEXT},
	{"--rules", "rules", FIELD_JSON_FILE_OR_NONE},
	{"--keys", "jwks", FIELD_JSON_FILE_OR_NONE},
	{"--enabled", "enabled", FIELD_ON_OR_OFF},
	{},
};

static const char *issuer_path(void)
{
	return depends_on(format(ISSUERS "/%s", encoded(operand(0))),
			  format("the issuer with the ID %s", operand(0)));
}

static const char *as_count(const json_t *list)
{
	return format("%zu", json_array_size(list));
}

static const char *as_key_source(const json_t *keys)
{
	return json_is_object(keys) ? "stored" : "fetched from the issuer";
}

/* The API takes an empty list instead of null. */
static json_t *with_rule_list(json_t *body)
{
	if (json_is_null(member(body, "rules")))
		json_object_set(body, "rules", pack("[]"));
	return body;
}

static json_t *warn_of_hidden_rules(json_t *issuer)
{
	json_t *one;
	size_t i;

	json_array_foreach(member(issuer, "hidden_rules"), i, one)
		notice("packhouse: warning: rule %s is hidden by rule %s, because the first "
		       "matching rule applies",
		       text_at(one, "rule"), text_at(one, "hidden_by"));
	return issuer;
}

/* A provider may be registered before it runs, so a failed test does not fail the command. */
static json_t *warn_if_test_fails(json_t *issuer)
{
	struct response r =
		http_try("POST", ISSUERS "/test", pack("{sO}", "id", member(issuer, "id")), 0);

	if (r.status == 422)
		notice("packhouse: warning: %s Use `packhouse issuer set %s --issuer URL` to "
		       "correct the URL.",
		       error_message(&r), text_at(issuer, "id"));
	return issuer;
}

void issuer_list(void)
{
	show_list(get_all(ISSUERS),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("ISSUER", "issuer"),
			  COLUMN("AUDIENCE", "audience"), COLUMN("ENABLED", "enabled"),
			  {"RULES", "rules", as_count}));
}

void issuer_show(void)
{
	json_t *issuer = warn_of_hidden_rules(get(issuer_path()));
	struct response r = http_send("GET", format("%s/sign-in", issuer_path()), NULL, NULL);

	json_object_set(issuer, "sign_in", r.status == 404 ? json_null() : http_result(&r));
	show_fields(issuer,
		    COLUMNS(COLUMN("Issuer", "issuer"), COLUMN("Audience", "audience"),
			    COLUMN("Enabled", "enabled"), {"Keys", "jwks", as_key_source},
			    {"Rules", "rules", as_json},
			    COLUMN("Sign-in client", "sign_in.client_id"),
			    COLUMN("Redirect URI", "sign_in.callback_url")));
}

void issuer_add(void)
{
	json_t *body = with_rule_list(fields_from_options(SETTINGS)), *issuer;

	json_object_set(body, "issuer", pack("s", operand(0)));
	label_field("issuer", "URL");
	issuer = warn_if_test_fails(warn_of_hidden_rules(request("POST", ISSUERS, body)));
	show_result(issuer, "added the issuer %s", text_at(issuer, "id"));
}

/* `revocation` is "disabled" or "deleted", or NULL for any other change. */
static json_t *change_issuer(const char *method, const json_t *body, const char *revocation)
{
	const json_t *issuer = get(issuer_path());

	return confirmed_request(
		method, issuer_path(), body, revocation != NULL ? ASK_ALWAYS : ASK_IF_LOSS,
		issuer, "The issuer %s will be %s%s.", text_at(issuer, "issuer"),
		or_else(revocation, "changed"),
		revocation != NULL ? ", which revokes the tokens and sessions that "
				     "were obtained through it"
				   : "");
}

void issuer_set(void)
{
	json_t *body = with_rule_list(changed_fields(SETTINGS));
	const char *revocation = json_is_false(member(body, "enabled")) ? "disabled" : NULL;
	json_t *issuer = warn_of_hidden_rules(change_issuer("PATCH", body, revocation));

	if (option("--issuer") != NULL || option("--keys") != NULL)
		warn_if_test_fails(issuer);
	show_result(issuer, "updated the issuer %s", operand(0));
}

void issuer_test(void)
{
	json_t *issuer = get(issuer_path());

	request("POST", ISSUERS "/test", pack("{sO}", "id", member(issuer, "id")));
	show_result(issuer, "ok: the issuer %s passed the test", text_at(issuer, "issuer"));
}

void issuer_remove(void)
{
	show_result(change_issuer("DELETE", NULL, "deleted"), "deleted the issuer %s",
		    operand(0));
}
