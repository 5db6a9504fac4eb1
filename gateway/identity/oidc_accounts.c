/* Checks when the setting is stored, and the same again for each person. */
#include "gateway/identity/oidc_accounts.h"

#include <string.h>

#include "gateway/identity/oidc_rules.h"
#include "gateway/identity/username.h"
#include "proto/json/strict_json.h"
#include "proto/model/name.h"

/* The limits of gateway/request/json.h. */
constexpr int NAME_MAX_BYTES = 255;
constexpr int EMAIL_MAX_BYTES = 254;

static bool keys_fine(const json_t *creates)
{
	const char *key;
	json_t *value;

	json_object_foreach((json_t *)creates, key, value) {
		if (strcmp(key, "match") != 0 && strcmp(key, "login") != 0 &&
		    strcmp(key, "name") != 0 && strcmp(key, "email") != 0)
			return false;
	}
	return json_is_object(creates);
}

static bool text_fine(const json_t *creates, const char *key, bool required)
{
	const json_t *value = json_object_get(creates, key);

	if (value == NULL)
		return !required;
	return json_is_string(value) && json_string_length(value) > 0 &&
	       json_string_length(value) <= OIDC_TEXT_MAX &&
	       oidc_template_valid(json_string_value(value));
}

int oidc_accounts_check(struct arena *a, const json_t *creates, const char **field,
			const char **why)
{
	static const char *const texts[] = {"login", "name", "email"};
	const char *login;

	if (json_is_null(creates))
		return 0;
	*field = "creates";
	*why = "[creation_rule_invalid] must be null or an object with the fields match, "
	       "login, name and email";
	if (!keys_fine(creates))
		return ERR_SYNTAX;
	*field = "creates.match";
	*why = "[claims_invalid] must map 1 to 16 claims to a string or a list of strings; "
	       "write numbers and booleans in quotes";
	if (!oidc_match_valid(json_object_get(creates, "match")))
		return ERR_SYNTAX;
	*why = "[creation_rule_invalid] login, name and email must be strings, in which "
	       "{claim} stands for the value of a claim";
	for (size_t i = 0; i < countof(texts); i++) {
		*field = arena_printf(a, "creates.%s", texts[i]);
		if (!text_fine(creates, texts[i], i == 0))
			return ERR_SYNTAX;
	}
	*field = "creates.login";
	*why = "[creation_rule_invalid] login must contain a {claim}, or every user would "
	       "get the same username";
	login = strict_json_text(creates, "login");
	return strchr(login, '{') != NULL ? 0 : ERR_SYNTAX;
}

/* An optional text; one that is too long is left out. */
static const char *extra(struct arena *a, const json_t *creates, const char *key,
			 const json_t *claims, size_t max)
{
	const char *template = strict_json_text(creates, key), *text;

	if (template == NULL)
		return "";
	text = oidc_filled_in(a, template, claims);
	return text == NULL || strlen(text) > max ? "" : text;
}

int oidc_accounts_apply(struct arena *a, const json_t *creates, const json_t *claims,
			struct oidc_person *out, const char **why)
{
	const char *text;

	*why = "no account is linked to your identity, and the issuer's rules do not create "
	       "one for you";
	if (!json_is_object(creates) ||
	    !oidc_match_fits(a, json_object_get(creates, "match"), claims))
		return ERR_NOT_FOUND;
	*why = arena_printf(a,
			    "the ID token lacks a claim that is needed to build your "
			    "username from %s",
			    strict_json_text(creates, "login"));
	text = oidc_filled_in(a, strict_json_text(creates, "login"), claims);
	if (text == NULL)
		return ERR_SYNTAX;
	out->outside = login_fold(a, text, strlen(text));
	out->name = extra(a, creates, "name", claims, NAME_MAX_BYTES);
	out->email = extra(a, creates, "email", claims, EMAIL_MAX_BYTES);
	out->login = username_derive(a, text, out->email);
	return 0;
}
