/* Handlers of …/policy, which read, replace and delete the pull policy of an owner or package.
 */
#include <stdio.h>
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/packages/settings.h"
#include "gateway/api/patterns.h"
#include "gateway/api/tokens/issuer.h"
#include "gateway/api/trust/policy_document.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/schema_constants.h"
#include "metadb/trust/policies.h"

/* An auditor sees the policy as its owner does. */
static int await_reply_policy(struct request *rq, const struct retention_owner *of)
{
	const struct actor who =
		auth_audits(rq) ? (struct actor){.account_id = of->account_id} : auth_actor(rq);
	const struct policy_reader reader = {
		.who = &who,
		.member = rq->org != NULL && rq->org->role != MEMBERSHIP_OWNER,
		.reads_packages = auth_has_scopes(rq, SCOPE_READ_PACKAGES),
	};
	const char *text;
	int rc = await_policy_document(rq->worker->metadb, rq->arena, of, &reader, &text);

	return rc < 0 ? reply_failure(rq, rc, "reading the pull policy")
		      : await_api_json_reply_text(rq, 200, (struct slice){text, strlen(text)});
}

/* `rc` is the result of a change. Returns 0, or the status of an error response. */
static int await_end_change(struct request *rq, const struct retention_owner *of, int rc,
			    const struct settings_change *change)
{
	if (of->package_id != 0)
		return await_settings_end(rq, rc, change);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, change->doing) : 0;
}

static int reject_reference(struct request *rq, const struct policy_fault *fault)
{
	const char *text = fault->message;

	switch (fault->code) {
	case POLICY_NO_SCANNER:
		reply_constant(rq, "[scanner_missing] ");
		break;
	case POLICY_UNKNOWN_ACCOUNT:
		reply_message(rq, "[policy_account_not_found login] %s", fault->unknown);
		break;
	case POLICY_UNKNOWN_SIGNER:
		reply_constant(rq, "[signer_not_found] ");
		break;
	case POLICY_UNKNOWN_REPOSITORY:
		reply_constant(rq, "[workflow_repository_not_found] ");
		break;
	default:
		break;
	}
	return api_json_wrong(rq, "Policy", fault->field, "%s", text);
}

/* Returns 0, or the status of an error response. */
static int await_replace(struct request *rq, const struct retention_owner *of,
			 const char *document)
{
	static const struct settings_change change = {.doing = "storing the pull policy"};
	const struct actor who = auth_actor(rq);
	struct policy_fault fault;
	int rc =
		await_policy_replace(rq->worker->metadb, rq->arena, &who, of, document, &fault);

	if (rc == 0 && *fault.field != '\0')
		return reject_reference(rq, &fault);
	return await_end_change(rq, of, rc, &change);
}

int api_policy_get(struct request *rq)
{
	struct retention_owner of;
	int status = await_api_owner(rq, &of);

	return status != 0 ? status : await_reply_policy(rq, &of);
}

int api_policy_put(struct request *rq)
{
	struct retention_owner of;
	struct policy_fault fault;
	const char *document;
	json_t *body;
	int status = await_api_owner(rq, &of);
	struct pattern_setting setting = {.of = of, .kind = "policy"};

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	api_patterns_read(rq, &setting, body);
	if (policy_document_read(rq->arena, body, of.package_id != 0, &document, &fault) < 0)
		return api_json_wrong(rq, "Policy", fault.field, "%s",
				      reply_constant(rq, fault.message));
	status = await_refuse_claim_exclusions(
		rq, body, "Policy", "workflows",
		(struct claim_rules_owner){.account_id = of.account_id,
					   .package_id = of.package_id});
	if (status == 0)
		status = await_api_patterns_check(rq, "Policy", &setting);
	if (status == 0)
		status = await_replace(rq, &of, document);
	if (status == 0)
		status = await_api_patterns_saved(rq, &setting);
	return status != 0 ? status : await_reply_policy(rq, &of);
}

static bool is_cursor(const char *text)
{
	int end = 0;

	sscanf(text, "%*18[0-9].%*18[0-9]%n", &end);
	return end > 0 && text[end] == '\0';
}

int api_policy_preview(struct request *rq)
{
	const struct actor who = auth_actor(rq);
	const char *document, *cursor, *text;
	struct retention_owner of;
	struct policy_fault fault;
	json_t *body, *policy;
	int rc, status = await_api_owner(rq, &of);
	struct pattern_setting setting = {.of = of, .kind = "policy"};

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	policy = json_object_get(body, "policy");
	cursor = json_string_value(json_object_get(body, "cursor"));
	if (!json_is_object(policy))
		return api_json_invalid(rq, "Policy", "policy", "missing_field");
	if (cursor != NULL && !is_cursor(cursor))
		return api_json_invalid(rq, "Policy", "cursor", "invalid");
	api_patterns_read(rq, &setting, policy);
	if (policy_document_read(rq->arena, policy, of.package_id != 0, &document, &fault) < 0)
		return api_json_wrong(rq, "Policy",
				      arena_printf(rq->arena, "policy.%s", fault.field), "%s",
				      reply_constant(rq, fault.message));
	if ((status = await_api_patterns_check(rq, "Policy", &setting)) != 0)
		return status;
	rc = await_policy_preview(rq->worker->metadb, rq->arena, &who, &of, document, cursor,
				  &text);
	return rc < 0 ? reply_failure(rq, rc, "previewing the pull policy")
		      : await_api_json_reply_text(rq, 200, (struct slice){text, strlen(text)});
}

int api_policy_delete(struct request *rq)
{
	struct retention_owner of;
	int status = await_api_owner(rq, &of);

	if (status == 0)
		status = await_replace(rq, &of, NULL);
	return status != 0 ? status : reply(rq, 204);
}
