/*
 * Handlers of …/retention, which read and set the retention rules of a package, an organization
 * or a user.
 */
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/packages/settings.h"
#include "gateway/api/retention/document.h"
#include "gateway/api/retention/scope.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "metadb/retention/stored.h"

static int await_reply_rules(struct request *rq, const struct retention_owner *of)
{
	const char *document;
	int rc = await_retention(rq->worker->metadb, rq->arena, of, &document);

	return rc < 0 ? reply_failure(rq, rc, "looking up retention rules")
		      : api_json_reply_text(rq, 200, document, strlen(document));
}

/* Serializes the fields that PostgreSQL stores without interpreting them. */
static const char *serialize_rules(struct request *rq, const json_t *body)
{
	json_t *rest = retention_rules_to_store(body);
	const char *text = json_print(rq->arena, rest);

	json_decref(rest);
	return text;
}

/*
 * Moves the precondition from the body to *out. Omitted fields are taken from it, because it
 * must equal the stored document for the write to succeed. Returns 0, or the status of an error
 * response.
 */
static int take_base(struct request *rq, json_t *body, const char **out)
{
	json_t *base = json_object_get(body, "base");

	if (json_unpack_ex(base, NULL, JSON_VALIDATE_ONLY, "{so so so so}", "fixed_tags",
			   "protect", "minimum_age", "rules") < 0)
		return api_json_wrong(rq, "Retention", "base",
				      "must be the complete settings, as GET returns them");
	*out = json_print(rq->arena, base);
	json_object_update_missing(body, base);
	json_object_del(body, "base");
	return 0;
}

int api_retention_put(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct retention_owner of;
	struct retention_rules rules;
	const char *base = NULL;
	json_t *body;
	int rc, status = await_api_owner(rq, &of);
	struct pattern_setting setting = {.of = of, .kind = "retention"};

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = json_object_get(body, "base") != NULL
				 ? take_base(rq, body, &base)
				 : await_api_retention_fill_omitted(rq, &of, body);
	if (status == 0)
		status = await_api_retention_read(rq, &setting, body, &rules);
	if (status == 0)
		status = await_api_retention_may_set(rq, &of, &rules);
	if (status != 0)
		return status;
	rc = await_retention_set(rq->worker->metadb, &who, &of, &rules.fixed,
				 serialize_rules(rq, body), base);
	if (rc == ERR_PRECONDITION)
		status = reply_api_error(rq, 409,
					 "[edit_conflict] The retention settings have "
					 "changed: they no longer match base.");
	else if (of.package_id != 0)
		status = await_settings_end(
			rq, rc, &(struct settings_change){.doing = "setting retention rules"});
	else if (rc == ERR_CONFLICT)
		status = api_json_wrong(
			rq, "Retention", "rules",
			"[rule_drops_packages] a rule without package patterns replaces "
			"one that has them; "
			"to apply it to all packages, give it the package pattern *");
	else if (rc == ERR_NOT_FOUND)
		status = reply_api_error(rq, 404, "Not Found");
	else if (rc < 0)
		status = reply_failure(rq, rc, "setting retention rules");
	if (status == 0)
		status = await_api_patterns_saved(rq, &setting);
	return status != 0 ? status : await_reply_rules(rq, &of);
}

int api_retention_get(struct request *rq)
{
	struct retention_owner of;
	int status = await_api_owner(rq, &of);

	return status != 0 ? status : await_reply_rules(rq, &of);
}
