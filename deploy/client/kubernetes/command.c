/*
 * `packhouse kubernetes`: the clusters whose pods pull with their service account tokens. A
 * cluster is an issuer with robot rules, and its audience serves as its name.
 */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

#define ISSUERS		"admin/issuers"
#define NAMESPACE	"/kubernetes.io/namespace"
#define SERVICE_ACCOUNT "/kubernetes.io/serviceaccount/name"

/* Reads a document from the API server of kubectl's current context. */
static json_t *kubectl_get(const char *path)
{
	const char *command = format("kubectl get --request-timeout=30s --raw %s", path);
	FILE *output = popen(command, "r"); /* NOLINT(cert-env33-c): the command is constant */
	json_t *json = output != NULL ? json_loadf(output, 0, NULL) : NULL;

	if (output == NULL || pclose(output) != 0 || json == NULL)
		fail("`%s` failed; without kubectl, give --issuer and --keys", command);
	return owned(json);
}

/* The issuer with the audience in the first operand, and with this URL unless it is NULL. */
static json_t *find_cluster(const char *url)
{
	json_t *issuers = get_all(ISSUERS), *issuer, *found = NULL;
	size_t i;

	json_array_foreach(issuers, i, issuer) {
		if (!equal(string_at(issuer, "audience"), operand(0)) ||
		    (url != NULL && !equal(string_at(issuer, "issuer"), url)))
			continue;
		if (found != NULL)
			fail("several issuers have the audience %s; select one with --issuer",
			     operand(0));
		found = issuer;
	}
	return found;
}

static const char *issuer_path(const json_t *issuer)
{
	return format(ISSUERS "/%s", text_at(issuer, "id"));
}

/* `list` can also be a single value. */
static bool contains(const json_t *list, const json_t *value)
{
	json_t *element;
	size_t i;

	json_array_foreach(list, i, element) {
		if (json_equal(element, value))
			return true;
	}
	return json_equal(list, value);
}

/* Key rotation keeps the old key for a while, so different keys suggest another cluster. */
static bool is_other_cluster(const json_t *old_keys, const json_t *new_keys)
{
	json_t *key;
	size_t i;

	json_array_foreach(member(old_keys, "keys"), i, key) {
		if (contains(member(new_keys, "keys"), key))
			return false;
	}
	return json_is_object(old_keys);
}

static json_t *condition(const json_t *rule, const char *claim)
{
	return json_object_get(member(rule, "match"), claim);
}

/* Rejects names that no token can contain. */
static json_t *name_patterns(const char *name)
{
	json_t *patterns = option_list(name), *pattern;
	size_t i;

	json_array_foreach(patterns, i, pattern) {
		const char *text = json_string_value(pattern);

		if (text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-*")] != '\0')
			usage_error(
				"%s %s: expected one lower-case name, in which * matches any "
				"text; repeat the option for more",
				name, text);
	}
	return patterns;
}

static json_t *rule_from_options(void)
{
	json_t *namespaces = name_patterns("--namespace");
	json_t *accounts = name_patterns("--service-account");

	if (option("--robot") == NULL && namespaces == NULL && accounts == NULL)
		return NULL;
	if (option("--robot") == NULL || namespaces == NULL)
		usage_error("a rule needs both --robot and --namespace");
	return pack("{s:{s:O, s:O*}, s:s}", "match", NAMESPACE, namespaces, SERVICE_ACCOUNT,
		    accounts, "robot", option("--robot"));
}

/* A missing condition matches any name. */
static json_t *patterns_of(const json_t *rule, const char *claim)
{
	json_t *names = condition(rule, claim);

	return json_is_array(names) ? names : pack("[s]", names != NULL ? as_text(names) : "*");
}

/* The patterns of `rule` for `claim` that `other` matches completely, or else the rest. */
static json_t *covered(const json_t *rule, const json_t *other, const char *claim, bool wanted)
{
	json_t *names = patterns_of(rule, claim), *patterns = patterns_of(other, claim);
	json_t *result = pack("[]"), *name, *pattern;
	size_t i, j;

	json_array_foreach(names, i, name) {
		bool found = false;

		json_array_foreach(patterns, j, pattern)
			found |= fnmatch(as_text(pattern), as_text(name), 0) == 0;
		if (found == wanted)
			json_array_append(result, name);
	}
	return result;
}

static void confirm_replacement(const json_t *old, const json_t *rule)
{
	json_t *lost = covered(old, rule, NAMESPACE, false);

	if (json_array_size(lost) > 0)
		confirm(old, "The rule for %s will omit these namespaces: %s.",
			string_at(rule, "robot"), as_enumeration(lost));
	if (condition(old, SERVICE_ACCOUNT) != NULL && condition(rule, SERVICE_ACCOUNT) == NULL)
		confirm(old, "The rule for %s will apply to all service accounts, not only %s.",
			string_at(rule, "robot"),
			as_enumeration(patterns_of(old, SERVICE_ACCOUNT)));
}

static void warn_if_shadowed(const json_t *rule, const json_t *earlier)
{
	json_t *names = covered(rule, earlier, NAMESPACE, true);

	if (member(earlier, "robot") != NULL && condition(earlier, NAMESPACE) != NULL &&
	    json_array_size(names) > 0 &&
	    json_array_size(covered(rule, earlier, SERVICE_ACCOUNT, false)) == 0)
		notice("pods in %s still pull as %s, because the first matching rule applies",
		       as_enumeration(names), text_at(earlier, "robot"));
}

/* Puts `rule` in place of its robot's rules. */
static json_t *with_rule(const json_t *old_rules, json_t *rule)
{
	json_t *rules = pack("[]"), *old;
	bool placed = false;
	size_t i;

	json_array_foreach(old_rules, i, old) {
		if (strcasecmp(text_at(old, "robot"), string_at(rule, "robot")) != 0) {
			if (!placed)
				warn_if_shadowed(rule, old);
			json_array_append(rules, old);
			continue;
		}
		confirm_replacement(old, rule);
		if (!placed)
			json_array_append(rules, rule);
		placed = true;
	}
	if (!placed)
		json_array_append(rules, rule);
	return rules;
}

static void update_cluster(const json_t *cluster, json_t *keys, json_t *rule)
{
	json_t *body = pack("{s:O*}", "jwks", keys);

	if (keys != NULL && is_other_cluster(member(cluster, "jwks"), keys))
		confirm(cluster,
			"The cluster that is registered as %s has other keys, and its pods "
			"will lose access. To add another cluster, use another audience.",
			operand(0));
	if (rule != NULL)
		json_object_set(body, "rules", with_rule(member(cluster, "rules"), rule));
	show_result(request("PATCH", issuer_path(cluster), body), "updated the cluster %s",
		    operand(0));
}

/* A cluster with the same audience suggests that kubectl has the wrong context. */
static void confirm_shared_audience(const char *url)
{
	json_t *issuers = get_all(ISSUERS), *issuer, *rule;
	size_t i, j;

	json_array_foreach(issuers, i, issuer) {
		if (!equal(string_at(issuer, "audience"), operand(0)))
			continue;
		json_array_foreach(member(issuer, "rules"), j, rule) {
			if (member(rule, "robot") == NULL)
				continue;
			confirm(issuer,
				"The cluster %s has the issuer %s. A second cluster, with the "
				"issuer %s, will get access.",
				operand(0), text_at(issuer, "issuer"), url);
			return;
		}
	}
}

static void register_cluster(const char *url, json_t *keys, json_t *rule)
{
	if (rule == NULL)
		fail("the cluster %s with the issuer %s is not registered; to register it, "
		     "give --robot and --namespace",
		     operand(0), url);
	confirm_shared_audience(url);
	show_result(request("POST", ISSUERS,
			    pack("{s:s, s:s, s:O*, s:[O]}", "issuer", url, "audience",
				 operand(0), "jwks", keys, "rules", rule)),
		    "registered the cluster %s with the issuer %s", operand(0), url);
}

void kubernetes_set(void)
{
	const char *url = option("--issuer"), *file = option("--keys");
	json_t *rule = rule_from_options(), *cluster;
	json_t *keys = file != NULL ? parse_json(read_input(file), file) : NULL;

	if (url == NULL)
		url = text_at(kubectl_get("/.well-known/openid-configuration"), "issuer");
	label_field("issuer", "--issuer");
	label_field("jwks", "--keys");
	cluster = find_cluster(url);
	if (keys == NULL && option("--issuer") == NULL) {
		/* Stored keys would become outdated when the provider rotates them. */
		if (cluster != NULL && rule != NULL && !json_is_object(member(cluster, "jwks")))
			notice("the registry still fetches the keys from %s; to store them, "
			       "run `packhouse kubernetes set %s`",
			       url, operand(0));
		else
			keys = kubectl_get("/openid/v1/jwks");
	}
	if (cluster != NULL)
		update_cluster(cluster, keys, rule);
	else
		register_cluster(url, keys, rule);
}

void kubernetes_list(void)
{
	json_t *issuers = get_all(ISSUERS), *rows = pack("[]"), *issuer, *rule;
	size_t i, j;

	json_array_foreach(issuers, i, issuer) {
		json_array_foreach(member(issuer, "rules"), j, rule) {
			if (member(rule, "robot") == NULL)
				continue;
			json_array_append(rows,
					  pack("{s:O, s:O, s:O, s:O, s:O?, s:O?}", "audience",
					       member(issuer, "audience"), "issuer",
					       member(issuer, "issuer"), "enabled",
					       member(issuer, "enabled"), "robot",
					       member(rule, "robot"), "namespaces",
					       condition(rule, NAMESPACE), "service_accounts",
					       condition(rule, SERVICE_ACCOUNT)));
		}
	}
	show_list(rows, COLUMNS(COLUMN("AUDIENCE", "audience"), COLUMN("ISSUER", "issuer"),
				COLUMN("ENABLED", "enabled"), COLUMN("ROBOT", "robot"),
				COLUMN("NAMESPACES", "namespaces"),
				COLUMN("SERVICE-ACCOUNTS", "service_accounts")));
}

void kubernetes_remove(void)
{
	json_t *cluster = find_cluster(option("--issuer")), *rule;
	size_t i;

	if (cluster == NULL)
		fail("no cluster has the audience %s; see `packhouse kubernetes list`",
		     operand(0));
	json_array_foreach(member(cluster, "rules"), i, rule) {
		if (member(rule, "robot") == NULL)
			fail("the issuer %s also has rules for CI jobs; edit it at %s",
			     text_at(cluster, "issuer"), issuer_path(cluster));
	}
	if (try_get(format("%s/sign-in", issuer_path(cluster))) != NULL)
		fail("users sign in through the issuer %s; edit it at %s",
		     text_at(cluster, "issuer"), issuer_path(cluster));
	show_result(
		confirmed_request(
			"DELETE", issuer_path(cluster), NULL, ASK_ALWAYS, cluster,
			"The issuer %s with the audience %s will be deleted. Nodes that still "
			"send its tokens can no longer pull any image, even a public one.",
			text_at(cluster, "issuer"), operand(0)),
		"removed the cluster %s", operand(0));
}
