/* Guards an administrative change with what authorization has found. */
#include <string.h>

#include "gateway/auth/auth_private.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/audit_log.h"
#include "metadb/accounts/repositories.h"
#include "metadb/core/change_guard.h"
#include "proto/async/task.h"

static bool is_administrative(const struct request *rq)
{
	return rq->api_kind == API_REST && rq->caller != NULL && !rq->dry_run &&
	       route_changes(rq->match.route, rq->head->method) &&
	       (rq->match.route->flags & UNGUARDED) == 0;
}

bool auth_revokes(const struct request *rq)
{
	return rq->match.route != NULL && (rq->match.route->flags & REVOKES) != 0 &&
	       !rq->dry_run && !rq->in_sequence;
}

void auth_guard_repository(const struct repository *r, enum repository_role role)
{
	struct change_guard *g = task_caller()->guard;

	if (g != NULL)
		g->repository = (struct guarded_object){r->id, r->owner.login, r->name, role};
	change_guard_add(r->owner.login);
}

void auth_guard_changes(struct request *rq)
{
	static const char *const account_params[] = {"org", "owner", "username", "member"};
	struct change_guard *g;

	if (!is_administrative(rq))
		return;
	task_caller()->guard = g = arena_alloc(rq->arena, sizeof(*g));
	g->account_id = rq->caller->account_id;
	g->token_id = rq->caller->token_id;
	g->site_admin = auth_site_admin(rq);
	g->locks = (rq->match.route->flags & UNLOCKED) == 0;
	g->revokes = auth_revokes(rq);
	for (size_t i = 0; i < countof(account_params); i++) {
		const char *login = request_param_maybe(rq, account_params[i]);

		if (login != NULL)
			change_guard_add(login_fold(rq->arena, login, strlen(login)));
	}
	if (rq->org != NULL) {
		g->organization = (struct guarded_object){
			.id = rq->org->account.id,
			.owner = rq->org->account.login,
			.role = rq->org->site ? MEMBERSHIP_NONE : rq->org->role};
		change_guard_add(rq->org->account.login);
	}
	if (rq->repository != NULL)
		auth_guard_repository(rq->repository, rq->repository->role);
	if (rq->package_id != 0)
		g->package = (struct guarded_object){rq->package_id, rq->repo.namespace,
						     rq->repo.name, rq->permissions.role};
}

void await_auth_guard_confirm(struct request *rq)
{
	static const char made[] =
		"{\"message\":\"The change was made, but a concurrent request has since "
		"removed or renamed the object, or your access to it\"}";
	const struct change_guard *g = task_caller()->guard;

	if (g == NULL || rq->answer.status != 404 || rq->answer.head_sent ||
	    await_audit_has_request(rq->worker->metadb, g->account_id, rq->id) != 1)
		return;
	memset(&rq->answer, 0, sizeof(rq->answer));
	reply_bytes(rq, 202, "application/json; charset=utf-8", made, sizeof(made) - 1);
}
