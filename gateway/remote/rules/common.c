/* Helpers that both sides of a rule share. */
#include <stdlib.h>
#include <sys/param.h>

#include "gateway/remote/rules/rule_private.h"

constexpr int DELAY_MAX = 3600;

int rule_fail(struct rule *r, int rc, const char *fmt, ...)
{
	va_list args;

	if (r->failure.message != NULL)
		return rc;
	va_start(args, fmt);
	r->failure.message = arena_vprintf(r->run->arena, fmt, args);
	va_end(args);
	r->failure.temporary |= rc == ERR_UNAVAILABLE || rc == ERR_UNKNOWN_OUTCOME;
	r->failure.widespread |= r->failure.temporary;
	return rc;
}

int rule_fail_response(struct rule *r, int rc, struct upstream_response *response)
{
	int status = response->status;
	const char *delay = status == 503 ? upstream_header(response, "Retry-After") : NULL;

	if (rc == -ECANCELED)
		return rc;
	if (rc != ERR_UPSTREAM)
		rc = upstream_reject(response, NULL);
	if (r->failure.message == NULL)
		r->failure = (struct rule_failure){
			.widespread = status == 401 || status == 403 ||
				      response->state == REMOTE_REFUSED,
			.temporary = response->state != REMOTE_REFUSED &&
				     (status == 0 || status == 408 || status == 429 ||
				      status >= 500),
			.limited = response->state == REMOTE_LIMITED,
			.retry_after =
				response->state == REMOTE_LIMITED ? response->retry_after
				: delay != NULL
					? (int)MIN(MAX(strtol(delay, NULL, 10), 1), DELAY_MAX)
					: 0,
			.status = status,
		};
	return rule_fail(r, rc, "%s", response->message);
}

bool rule_can_continue(const struct rule *r, int rc)
{
	return rc != -ECANCELED && rc != ERR_LIMIT && !r->failure.limited;
}

int await_side_has(struct rule *r, struct arena *a, const struct side *side,
		   const struct digest *d)
{
	struct digest found;
	int rc = side->await_resolve(r, a, &(struct reference){.is_digest = true, .digest = *d},
				     &found);

	return rc == 0 ? 1 : rc == ERR_NOT_FOUND ? 0 : rc;
}

int await_rule_parse(struct rule *r, struct arena *a, const char *media_type,
		     struct manifest_body *m)
{
	int rc = await_manifest_parse(a, media_type, m->digest.algorithm, m);

	if (rc == 0 && m->parse_error < 0)
		return rule_fail(r, m->parse_error, "cannot parse the manifest %s: %s",
				 digest_str(a, &m->digest), m->parsed.complaint);
	return rc;
}

int await_rule_check_admin(struct rule *r)
{
	int rc = r->admin_id == 0 ? 1 : await_rule_import_permitted(r->db, r->admin_id);

	if (rc == 0)
		return rule_fail(r, ERR_DENIED,
				 "the user who started the import is no longer an active site "
				 "administrator");
	return rc < 0 ? rc : 0;
}
