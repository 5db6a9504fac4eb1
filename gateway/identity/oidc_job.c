/* Extracts what a CI token states about its job and its repository. */
#include "gateway/identity/oidc_job.h"

#include <string.h>

#include "gateway/identity/oidc_rules.h"
#include "gateway/text/json_print.h"
#include "metadb/credentials/ci_identities.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

/* The name here, and the claim. */
static const struct {
	const char *name, *claim;
} KNOWN[] = {
	{"issuer", "iss"},
	{"sub", "sub"},
	/* GitHub */
	{"repository", "repository"},
	{"repository_id", "repository_id"},
	{"repository_owner_id", "repository_owner_id"},
	{"ref", "ref"},
	{"sha", "sha"},
	{"run_id", "run_id"},
	{"run_attempt", "run_attempt"},
	{"workflow_ref", "workflow_ref"},
	{"job_workflow_ref", "job_workflow_ref"},
	{"environment", "environment"},
	{"event_name", "event_name"},
	{"actor", "actor"},
	/* GitLab */
	{"project_path", "project_path"},
	{"project_id", "project_id"},
	{"namespace_id", "namespace_id"},
	{"pipeline_id", "pipeline_id"},
	{"job_id", "job_id"},
	{"user_login", "user_login"},
	{"ci_config_ref_uri", "ci_config_ref_uri"},
	{"ref_type", "ref_type"}, /* GitHub has these two as well */
	{"ref_protected", "ref_protected"},
	/* Kubernetes */
	{"namespace", "/kubernetes.io/namespace"},
	{"pod", "/kubernetes.io/pod/name"},
	{"service_account", "/kubernetes.io/serviceaccount/name"},
};

const char *const *oidc_job_names(struct arena *a)
{
	const size_t count = countof(KNOWN);
	const char **names = arena_alloc(a, (count + 1) * sizeof(*names));

	for (size_t i = 0; i < count; i++)
		names[i] = KNOWN[i].name;
	return names;
}

const char *oidc_cut(struct arena *a, const char *text, size_t max)
{
	size_t len = strlen(text);

	if (len > max)
		for (len = max; len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80;)
			len--;
	return arena_memdup(a, text, len);
}

const char *oidc_job(struct arena *a, const json_t *claims)
{
	json_t *job = json_object();
	const char *text;

	for (size_t i = 0; i < countof(KNOWN); i++) {
		const char *value = oidc_claim_text(a, claims, KNOWN[i].claim);

		if (value != NULL && *value != '\0')
			json_object_set_new(job, KNOWN[i].name,
					    json_string(oidc_cut(a, value, OIDC_JOB_TEXT_MAX)));
	}
	text = json_print(a, job);
	json_decref(job);
	return text != NULL ? text : "{}";
}

static bool rule_uses(struct arena *a, const json_t *rule, const char *claim)
{
	return json_object_get(json_object_get(rule, "match"), claim) != NULL ||
	       strstr(strict_json_text(rule, "repository"), arena_printf(a, "{%s}", claim)) !=
		       NULL;
}

static void add_name(struct arena *a, json_t *names, const char *kind, const char *name,
		     const char *id)
{
	json_array_append_new(names,
			      json_pack("{s:s, s:s, s:s?}", "kind", kind, "name",
					oidc_cut(a, name, CI_IDENTITY_TEXT_MAX), "id",
					id == NULL || *id == '\0'
						? NULL
						: oidc_cut(a, id, CI_IDENTITY_TEXT_MAX)));
}

const json_t *oidc_job_identities(struct arena *a, const json_t *claims, const json_t *rule)
{
	const struct oidc_platform *p = NULL;
	const char *path, *slash;
	json_t *names;

	for (size_t i = 0; OIDC_PLATFORMS[i].path != NULL; i++)
		if (strict_json_text(claims, OIDC_PLATFORMS[i].path) != NULL &&
		    (p == NULL || rule_uses(a, rule, OIDC_PLATFORMS[i].path)))
			p = &OIDC_PLATFORMS[i];
	if (p == NULL)
		return NULL;
	path = strict_json_text(claims, p->path);
	slash = strrchr(path, '/');
	names = arena_own_json(a, json_array());
	if (slash != NULL)
		add_name(a, names, "owner", arena_memdup(a, path, (size_t)(slash - path)),
			 oidc_claim_text(a, claims, p->owner_id));
	/* The last three claims contain the path. */
	if (rule_uses(a, rule, p->path) || rule_uses(a, rule, "sub") ||
	    rule_uses(a, rule, "workflow_ref") || rule_uses(a, rule, "ci_config_ref_uri"))
		add_name(a, names, "repository", path, oidc_claim_text(a, claims, p->id));
	if (json_is_true(json_object_get(rule, "register")))
		json_object_set(json_array_get(names, json_array_size(names) - 1), "register",
				json_true());
	return names;
}
