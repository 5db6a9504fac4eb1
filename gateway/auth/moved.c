/* Replaces former names in the parameters of the route, and asks for the rights again. */
#include "gateway/auth/moved.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/redirect.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/former_names.h"

/* Parameters that name an account. */
static const char *const logins[] = {"org", "username", "owner", "member"};

static struct route_param *param_of(struct request *rq, const char *name)
{
	for (unsigned i = 0; i < rq->match.count; i++) {
		struct route_param *p = &rq->match.param[i];

		if (p->name.len == strlen(name) && memcmp(p->name.data, name, p->name.len) == 0)
			return p;
	}
	return NULL;
}

/*
 * Replaces a former login, and the former name of its repository if `repository` is not NULL.
 * 1: something was replaced; 0, or an error.
 */
static int await_rename(struct request *rq, struct route_param *login,
			struct route_param *repository)
{
	const char *was = login_fold(rq->arena, login->value, strlen(login->value));
	struct current_name now;
	int rc = await_current_name(rq->worker->metadb, rq->arena, was,
				    repository != NULL ? repository->value : NULL, &now);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	if (strcmp(now.login, was) == 0 &&
	    (repository == NULL || strcasecmp(now.repository, repository->value) == 0))
		return 0;
	login->value = now.login;
	if (repository != NULL)
		repository->value = now.repository;
	return 1;
}

static bool await_rename_all(struct request *rq)
{
	struct route_param *repository = param_of(rq, "repo");
	bool renamed = false;

	for (size_t i = 0; i < countof(logins); i++) {
		struct route_param *p = param_of(rq, logins[i]);
		bool owns = strcmp(logins[i], "owner") == 0;

		if (p != NULL && await_rename(rq, p, owns ? repository : NULL) > 0)
			renamed = true;
	}
	return renamed;
}

/* Where the handler itself decides about a repository, only its readers learn its new name. */
static struct route_access access_to_learn(struct request *rq)
{
	struct route_access access = rq->match.route->access;

	if (access.need == NEED_CALLER && param_of(rq, "repo") != NULL)
		access = (struct route_access){.need = NEED_REPOSITORY,
					       .repository_role = REPOSITORY_READ};
	return access;
}

void await_moved_reply(struct request *rq)
{
	struct route_access access = access_to_learn(rq);
	typeof(rq->answer) answer = rq->answer;
	typeof(rq->match) match = rq->match;

	if (rq->caller == NULL || !await_rename_all(rq))
		return;
	memset(&rq->answer, 0, sizeof(rq->answer));
	if (await_request_authorize(rq, &access) == 0)
		redirect_to_route(rq);
	if (rq->answer.status == 301 || rq->answer.status == 307)
		return;
	rq->match = match;
	rq->answer = answer;
}
