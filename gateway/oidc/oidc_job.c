/* A table of the names here and the claims that they come from. */
#include "gateway/oidc/oidc_job.h"

#include <string.h>

#include "gateway/oidc/oidc_rules.h"
#include "gateway/text/json_print.h"

/* The name here, and the claim. */
static const struct {
	const char *name, *claim;
} KNOWN[] = {
	{"issuer", "iss"},
	{"sub", "sub"},
	/* GitHub */
	{"repository", "repository"},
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
	const size_t count = sizeof(KNOWN) / sizeof(KNOWN[0]);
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

	for (size_t i = 0; i < sizeof(KNOWN) / sizeof(KNOWN[0]); i++) {
		const char *value = oidc_claim_text(a, claims, KNOWN[i].claim);

		if (value != NULL && *value != '\0')
			json_object_set_new(job, KNOWN[i].name,
					    json_string(oidc_cut(a, value, OIDC_JOB_TEXT_MAX)));
	}
	text = json_print(a, job);
	json_decref(job);
	return text != NULL ? text : "{}";
}
