/* Lists of repositories: those of an owner, and those on which the caller has a role. */
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/repositories/repository.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/sso.h"

constexpr unsigned ALL_VISIBILITIES = 7u;
#define PUBLIC		 (1u << VISIBILITY_PUBLIC)
#define NOT_PUBLIC	 (ALL_VISIBILITIES & ~PUBLIC)

/* A word of a parameter, and the bits that it selects. */
struct choice {
	const char *word;
	unsigned bits;
};

/*
 * The selected bits, `otherwise` if the parameter was not sent; *status is 422 for unknown
 * words.
 */
static unsigned choose(struct request *rq, const char *name, const struct choice *choices,
		       unsigned otherwise, int *status)
{
	const char *word = request_query(rq, name);

	if (word == NULL || *status != 0)
		return otherwise;
	for (const struct choice *c = choices; c->word != NULL; c++)
		if (strcmp(c->word, word) == 0)
			return c->bits;
	*status = api_json_invalid(rq, "Repository", name, "invalid");
	return otherwise;
}

static void choose_order(struct request *rq, enum repository_order otherwise,
			 struct repository_filter *f, int *status)
{
	static const struct choice orders[] = {{"created", ORDER_CREATED},
					       {"updated", ORDER_UPDATED},
					       {"pushed", ORDER_UPDATED},
					       {"full_name", ORDER_NAME},
					       {NULL, 0}};
	static const struct choice directions[] = {{"asc", 0}, {"desc", 1}, {NULL, 0}};

	f->order = (enum repository_order)choose(rq, "sort", orders, otherwise, status);
	f->descending =
		choose(rq, "direction", directions, f->order != ORDER_NAME, status) == 1;
}

/*
 * Organizations with single sign-on for which the token is not authorized: their private
 * repositories are left out, and a header tells clients of GitHub so.
 */
static int await_note_left_out(struct request *rq, const struct repository_filter *f)
{
	const char *list = "";
	int64_t *ids;
	size_t count;
	int rc;

	if (!f->scoped)
		return 0;
	rc = await_sso_hidden_organizations(rq->worker->metadb, rq->arena, f, &ids, &count);
	if (rc < 0)
		return reply_failure(rq, rc,
				     "looking up the token's single sign-on authorizations");
	for (size_t i = 0; i < count; i++)
		list = arena_printf(rq->arena, "%s%s%lld", list, i == 0 ? "" : ",",
				    (long long)ids[i]);
	if (count > 0)
		reply_header(rq, "X-GitHub-SSO", "partial-results; organizations=%s", list);
	return 0;
}

/* With `q`: pages go on by `after`, whose id is a place in the list. */
static int await_reply_search(struct request *rq, const struct repository_filter *f,
			      const char *part)
{
	json_t *rows;
	struct cursor next = {0, ""};
	struct api_after after;
	int rc, status = api_after_read(rq, &after);

	if (status != 0)
		return status;
	next.id = after.cursor.id;
	rc = await_repository_search(rq->worker->metadb, rq->arena, f, part, after.size, &rows,
				     &next.id);
	if (rc < 0)
		return reply_failure(rq, rc, "searching repositories");
	status = await_note_left_out(rq, f);
	return status != 0 ? status
			   : api_after_reply(rq, api_repositories_json(rq, rows),
					     next.id != 0 ? &next : NULL);
}

static int await_reply_list(struct request *rq, struct repository_filter *f)
{
	struct db_page list;
	struct api_page page;
	const char *part = api_query_part(rq);
	int rc, status;

	f->person = rq->caller->account_id;
	f->token = rq->caller->token_id;
	f->scoped = auth_has_scopes(rq, SCOPE_REPO);
	if (auth_audits(rq)) {
		f->affiliations = AFFILIATION_AUDITOR;
		f->token = 0;
	}
	if (part != NULL)
		return await_reply_search(rq, f, part);
	status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_repository_list(rq->worker->metadb, rq->arena, f,
				   &(struct list_part){page.offset, page.size}, &list);
	if (rc < 0)
		return reply_failure(rq, rc, "listing repositories");
	status = await_note_left_out(rq, f);
	if (status != 0)
		return status;
	return api_page_reply(rq, &page, api_repositories_json(rq, list.rows), list.total);
}

int api_org_repo_list(struct request *rq)
{
	static const struct choice types[] = {{"all", ALL_VISIBILITIES},
					      {"sources", ALL_VISIBILITIES},
					      {"public", PUBLIC},
					      {"private", NOT_PUBLIC},
					      {"member", ALL_VISIBILITIES},
					      {"internal", 1u << VISIBILITY_INTERNAL},
					      {"forks", 0},
					      {NULL, 0}};
	struct repository_filter f = {};
	struct account owner;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &owner);

	if (status != 0)
		return status;
	f.owner = owner.id;
	f.visibilities = choose(rq, "type", types, ALL_VISIBILITIES, &status);
	choose_order(rq, ORDER_CREATED, &f, &status);
	return status != 0 ? status : await_reply_list(rq, &f);
}

int api_user_repo_list(struct request *rq)
{
	static const struct choice types[] = {{"all", ALL_VISIBILITIES},
					      {"owner", ALL_VISIBILITIES},
					      {"member", 0},
					      {NULL, 0}};
	struct repository_filter f = {};
	struct account owner;
	int status = await_api_account(rq, "username", 0, &owner);

	if (status != 0)
		return status;
	f.owner = owner.id;
	f.visibilities = choose(rq, "type", types, ALL_VISIBILITIES, &status);
	choose_order(rq, ORDER_NAME, &f, &status);
	return status != 0 ? status : await_reply_list(rq, &f);
}

/* A list of words, comma-separated. */
static unsigned choose_affiliations(struct request *rq, int *status)
{
	static const struct choice affiliations[] = {
		{"owner", AFFILIATION_OWNER},
		{"collaborator", AFFILIATION_COLLABORATOR},
		{"organization_member", AFFILIATION_MEMBER}};
	const char *text = api_params_list(rq, "affiliation");
	unsigned bits = 0;

	if (text == NULL)
		return AFFILIATION_OWNER | AFFILIATION_COLLABORATOR | AFFILIATION_MEMBER;
	while (*text != '\0') {
		size_t len = strcspn(text, ","), i;

		for (i = 0; i < 3; i++)
			if (strlen(affiliations[i].word) == len &&
			    memcmp(affiliations[i].word, text, len) == 0)
				break;
		if (i == 3) {
			if (*status == 0)
				*status = api_json_invalid(rq, "Repository", "affiliation",
							   "invalid");
			return 0;
		}
		bits |= affiliations[i].bits;
		text += len + (text[len] == ',');
	}
	return bits;
}

/* `type` is GitHub's older parameter for visibility and affiliation. */
static void choose_type(struct request *rq, struct repository_filter *f, int *status)
{
	static const struct choice visibilities[] = {
		{"all", ALL_VISIBILITIES},    {"public", PUBLIC},
		{"private", NOT_PUBLIC},      {"owner", ALL_VISIBILITIES},
		{"member", ALL_VISIBILITIES}, {NULL, 0}};
	static const struct choice affiliations[] = {
		{"owner", AFFILIATION_OWNER},
		{"member", AFFILIATION_COLLABORATOR | AFFILIATION_MEMBER},
		{"all", 7},
		{"public", 7},
		{"private", 7},
		{NULL, 0}};

	if (request_query(rq, "visibility") != NULL ||
	    api_params_list(rq, "affiliation") != NULL) {
		*status = api_json_wrong(rq, "Repository", "type",
					 "cannot be combined with visibility or affiliation");
		return;
	}
	f->visibilities = choose(rq, "type", visibilities, ALL_VISIBILITIES, status);
	f->affiliations = choose(rq, "type", affiliations, 7, status);
}

int api_own_repo_list(struct request *rq)
{
	static const struct choice visibilities[] = {{"all", ALL_VISIBILITIES},
						     {"public", PUBLIC},
						     {"private", NOT_PUBLIC},
						     {NULL, 0}};
	struct repository_filter f = {};
	int status = 0;

	if (request_query(rq, "type") != NULL) {
		choose_type(rq, &f, &status);
	} else {
		f.visibilities =
			choose(rq, "visibility", visibilities, ALL_VISIBILITIES, &status);
		f.affiliations = choose_affiliations(rq, &status);
	}
	choose_order(rq, ORDER_NAME, &f, &status);
	return status != 0 ? status : await_reply_list(rq, &f);
}
