/* Rules are checked when they are stored, so that applying them has few errors left. */
#include "gateway/identity/oidc_rules.h"

#include <string.h>

#include "proto/json/strict_json.h"
#include "proto/model/name.h"

constexpr int REPOSITORY_NAME_MAX = 100;

const struct oidc_platform OIDC_PLATFORMS[] = {
	{"repository", "repository_id", "repository_owner_id"}, /* GitHub */
	{"project_path", "project_id", "namespace_id"},		/* GitLab */
	/* In a merge request from a fork, the row above describes the fork. */
	{"job_project_path", "job_project_id", "job_namespace_id"},
	{},
};

bool oidc_pattern_matches(const char *pattern, const char *text)
{
	const char *star = NULL, *again = NULL;

	while (*text != '\0') {
		if (*pattern == '*') {
			star = pattern++;
			again = text;
		} else if (*pattern == *text) {
			pattern++;
			text++;
		} else if (star != NULL) {
			pattern = star + 1;
			text = ++again;
		} else {
			return false;
		}
	}
	while (*pattern == '*')
		pattern++;
	return *pattern == '\0';
}

/* Does the text match the pattern, or one of a list? */
static bool text_fits(const json_t *wanted, const char *text)
{
	size_t i;
	json_t *one;

	if (text == NULL)
		return false;
	if (json_is_string(wanted))
		return oidc_pattern_matches(json_string_value(wanted), text);
	json_array_foreach(wanted, i, one) {
		if (oidc_pattern_matches(json_string_value(one), text))
			return true;
	}
	return false;
}

static bool claim_fits(struct arena *a, const json_t *wanted, const json_t *claim)
{
	size_t i;
	json_t *one;

	if (!json_is_array(claim))
		return text_fits(wanted, oidc_value_text(a, claim));
	json_array_foreach(claim, i, one) {
		if (text_fits(wanted, oidc_value_text(a, one)))
			return true;
	}
	return false;
}

bool oidc_match_fits(struct arena *a, const json_t *match, const json_t *claims)
{
	const char *name;
	json_t *wanted;

	json_object_foreach((json_t *)match, name, wanted) {
		if (!claim_fits(a, wanted, oidc_claim(a, claims, name)))
			return false;
	}
	return json_object_size(match) > 0;
}

const char *oidc_filled_in(struct arena *a, const char *template, const json_t *claims)
{
	const char *made = "";

	while (*template != '\0') {
		size_t len = strcspn(template, "{");
		const char *end = strchr(template + len, '}'), *text = "";

		made = arena_printf(a, "%s%.*s", made, (int)len, template);
		template += len;
		if (*template == '{') {
			const char *name =
				arena_memdup(a, template + 1, (size_t)(end - template) - 1);

			text = oidc_claim_text(a, claims, name);
			template = end + 1;
		}
		if (text == NULL || strlen(made) + strlen(text) > OIDC_TEXT_MAX)
			return NULL;
		made = arena_printf(a, "%s%s", made, text);
	}
	return made;
}

/* The names that the table of repositories allows. */
static bool repository_name_fine(const char *name)
{
	size_t len = strlen(name);

	return len > 0 && len <= REPOSITORY_NAME_MAX && strcmp(name, ".") != 0 &&
	       strcmp(name, "..") != 0 &&
	       strspn(name,
		      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") ==
		       len;
}

/* OWNER/NAME taken apart. */
static int read_repository(struct arena *a, const char *text, struct oidc_grant *out)
{
	const char *slash = strchr(text, '/');

	if (slash == NULL)
		return ERR_SYNTAX;
	out->owner = login_fold(a, text, (size_t)(slash - text));
	out->repository = slash + 1;
	return organization_name_valid(out->owner, strlen(out->owner)) &&
			       repository_name_fine(out->repository)
		       ? 0
		       : ERR_SYNTAX;
}

int oidc_rules_apply(struct arena *a, const json_t *rules, const json_t *claims,
		     struct oidc_grant *out)
{
	size_t i;
	json_t *rule;

	json_array_foreach(rules, i, rule) {
		const char *text;

		if (json_object_get(rule, "robot") != NULL ||
		    !oidc_match_fits(a, json_object_get(rule, "match"), claims))
			continue;
		text = oidc_filled_in(a, strict_json_text(rule, "repository"), claims);
		out->rule = rule;
		out->write = strcmp(strict_json_text(rule, "packages"), "write") == 0;
		return text == NULL ? ERR_SYNTAX : read_repository(a, text, out);
	}
	return ERR_NOT_FOUND;
}

static bool short_text(const json_t *value)
{
	return json_is_string(value) && json_string_length(value) > 0 &&
	       json_string_length(value) <= OIDC_TEXT_MAX;
}

static bool condition_fine(const json_t *wanted)
{
	size_t i;
	json_t *one;

	if (!json_is_array(wanted))
		return short_text(wanted);
	json_array_foreach(wanted, i, one) {
		if (!short_text(one))
			return false;
	}
	return i > 0 && i <= OIDC_VALUES_MAX;
}

bool oidc_match_valid(const json_t *match)
{
	const char *name;
	json_t *wanted;

	if (!json_is_object(match) || json_object_size(match) == 0 ||
	    json_object_size(match) > OIDC_CONDITIONS_MAX)
		return false;
	json_object_foreach((json_t *)match, name, wanted) {
		if (*name == '\0' || strlen(name) > OIDC_TEXT_MAX || !condition_fine(wanted))
			return false;
	}
	return true;
}

bool oidc_template_valid(const char *template)
{
	while (*template != '\0') {
		const char *end = *template == '{' ? strchr(template, '}') : NULL;

		if (*template == '}' ||
		    (*template == '{' && (end == NULL || end == template + 1)))
			return false;
		template = end == NULL ? template + 1 : end + 1;
	}
	return true;
}

/* Is it an OWNER/NAME, with a letter in place of each {claim}? */
static bool template_fine(struct arena *a, const json_t *value)
{
	const char *text = json_string_value(value);
	struct oidc_grant grant;
	char *plain, *to;
	bool whole = false;

	if (!short_text(value) || !oidc_template_valid(text))
		return false;
	to = plain = arena_alloc(a, strlen(text) + 4);
	while (*text != '\0') {
		const char *end = *text == '{' ? strchr(text, '}') : NULL;

		*to++ = end == NULL ? *text : 'x';
		whole = end != NULL && to == plain + 1 && end[1] == '\0';
		text = end == NULL ? text + 1 : end + 1;
	}
	*to = '\0';
	/* A single claim may stand for all of it, such as GitHub's `repository`. */
	return whole || read_repository(a, plain, &grant) == 0;
}

static bool is_number(const char *pattern)
{
	return pattern[strspn(pattern, "0123456789")] == '\0';
}

static bool has_literal_owner(const char *pattern)
{
	return pattern[strcspn(pattern, "*/")] == '/';
}

/* Does the condition exist, and does each of its patterns pass the test? */
static bool all_patterns(const json_t *wanted, bool (*test)(const char *))
{
	size_t i;
	json_t *one;

	if (!json_is_array(wanted))
		return wanted != NULL && test(json_string_value(wanted));
	json_array_foreach(wanted, i, one) {
		if (!test(json_string_value(one)))
			return false;
	}
	return true;
}

/*
 * A rule that registers repositories must fix the owner's ID, which excludes strangers, and the
 * owner's name, or that owner could rename itself to enter another account here.
 */
static bool register_valid(struct arena *a, const json_t *rule)
{
	const json_t *option = json_object_get(rule, "register");
	const json_t *match = json_object_get(rule, "match");

	if (!json_is_true(option))
		return option == NULL || json_is_false(option);
	for (const struct oidc_platform *p = OIDC_PLATFORMS; p->path != NULL; p++)
		if (strcmp(strict_json_text(rule, "repository"),
			   arena_printf(a, "{%s}", p->path)) == 0)
			return all_patterns(json_object_get(match, p->owner_id), is_number) &&
			       all_patterns(json_object_get(match, p->path), has_literal_owner);
	return false;
}

static bool keys_fine(const json_t *rule)
{
	const char *name;
	json_t *value;

	if (json_object_get(rule, "robot") != NULL)
		return json_object_size(rule) == 2;
	json_object_foreach((json_t *)rule, name, value) {
		if (strcmp(name, "match") != 0 && strcmp(name, "repository") != 0 &&
		    strcmp(name, "packages") != 0 && strcmp(name, "register") != 0)
			return false;
	}
	return json_is_object(rule);
}

int oidc_rules_check(struct arena *a, const json_t *rules, const char **field, const char **why)
{
	size_t i;
	json_t *rule;

	*field = "rules";
	*why = arena_printf(a, "[issuer_rules_invalid] must be a list of at most %d rules",
			    OIDC_RULES_MAX);
	if (!json_is_array(rules) || json_array_size(rules) > OIDC_RULES_MAX)
		return ERR_SYNTAX;
	json_array_foreach(rules, i, rule) {
		const char *packages = strict_json_text(rule, "packages"), *member = "";

		if (!keys_fine(rule)) {
			*why = "[issuer_rules_invalid] must be an object with the fields "
			       "match, repository, packages and optionally register, or with "
			       "match and robot";
		} else if (!oidc_match_valid(json_object_get(rule, "match"))) {
			member = ".match";
			*why = "[claims_invalid] must map 1 to 16 claims to a string or a "
			       "list of strings; write numbers and booleans in quotes";
		} else if (json_object_get(rule, "robot") != NULL) {
			if (short_text(json_object_get(rule, "robot")))
				continue;
			member = ".robot";
			*why = "[robot_not_found] must be the username of a robot, ORG+NAME";
		} else if (!template_fine(a, json_object_get(rule, "repository"))) {
			member = ".repository";
			*why = "[repository_name_invalid] must be OWNER/NAME, which may "
			       "contain {claim}";
		} else if (packages == NULL ||
			   (strcmp(packages, "read") != 0 && strcmp(packages, "write") != 0)) {
			member = ".packages";
			*why = "[issuer_rules_invalid] must be read or write";
		} else if (!register_valid(a, rule)) {
			member = ".register";
			*why = "[issuer_register_invalid] can be true only if repository is "
			       "{repository} and match has both the numeric "
			       "repository_owner_id and a repository such as acme/*; on "
			       "GitLab, use project_path and namespace_id";
		} else {
			continue;
		}
		*field = arena_printf(a, "rules[%zu]%s", i, member);
		return ERR_SYNTAX;
	}
	return 0;
}
