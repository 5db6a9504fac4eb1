/* Lets site administrators list, set and delete mirrors. */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/host.h"
#include "metadb/remotes/mirrors.h"
#include "proto/json/strict_json.h"

#define RESOURCE "Mirror"
#define NOT_A_HOST                                                                           \
	"[host_invalid example] must be a host name or address with an optional port, such " \
	"as %s, without a scheme or a path"

/* A mirror's host as it is stored, or NULL if it is invalid. Docker Hub is docker.io. */
static const char *mirror_host(struct request *rq, const char *text)
{
	const char *host = host_normalize(rq->arena, text);

	if (host != NULL &&
	    (strcmp(host, "index.docker.io") == 0 || strcmp(host, "registry-1.docker.io") == 0))
		return "docker.io";
	return host;
}

int api_mirror_list(struct request *rq)
{
	const char *host = request_query(rq, "host");
	struct db_page found;
	struct api_page page;
	int rc = api_page_read(rq, &page);

	if (rc != 0)
		return rc;
	if (host != NULL && (host = mirror_host(rq, host)) == NULL)
		return api_json_wrong(rq, RESOURCE, "host", NOT_A_HOST, "docker.io");
	rc = await_mirror_list(rq->worker->metadb, rq->arena, host, page.offset, page.size,
			       &found);
	return rc < 0 ? reply_failure(rq, rc, "listing mirrors")
		      : api_objects_reply(rq, &page, &found);
}

/* Returns 0, or the status of an error response. */
static int read_mirror(struct request *rq, const json_t *body, struct mirror *m)
{
	const char *login = strict_json_text(body, "organization");
	const char *server = strict_json_text(body, "server_name");

	if (json_object_get(body, "organization") == NULL)
		return api_json_invalid(rq, RESOURCE, "organization", "missing_field");
	m->host = mirror_host(rq, request_param(rq, "host"));
	if (m->host == NULL)
		return api_json_wrong(rq, RESOURCE, "host", NOT_A_HOST, "docker.io");
	if (login != NULL)
		m->organization = login_fold(rq->arena, login, strlen(login));
	if (server == NULL)
		return 0;
	m->server_name = host_normalize(rq->arena, server);
	if (m->server_name == NULL)
		return api_json_wrong(rq, RESOURCE, "server_name", NOT_A_HOST,
				      "hub.example.org");
	if (request_is_own_host(rq, m->server_name))
		return api_json_wrong(rq, RESOURCE, "server_name",
				      "[mirror_name_is_registry] is this registry's own host "
				      "name. A mirror's server name serves only anonymous "
				      "pulls, so give the mirror a separate name");
	return 0;
}

int api_mirror_set(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct mirror m = {};
	json_t *body;
	int rc = await_api_json(rq, &body);

	if (rc == 0)
		rc = read_mirror(rq, body, &m);
	if (rc != 0)
		return rc;
	rc = await_mirror_set(rq->worker->metadb, &who, m.host, m.organization, m.server_name);
	switch (rc) {
	case MIRROR_STORED:
		return api_json_reply(rq, 200,
				      json_pack("{s:s, s:s?, s:b, s:s?}", "host", m.host,
						"organization", m.organization,
						"organization_deleted", false, "server_name",
						m.server_name));
	case MIRROR_NO_ORGANIZATION:
		return api_json_wrong(rq, RESOURCE, "organization",
				      "[organization_not_found] must be the login of an "
				      "existing organization, or null for this registry's "
				      "own packages");
	case MIRROR_SERVER_NAME_TAKEN:
		return api_json_refuse(
			rq, RESOURCE, "server_name", "already_exists",
			"[value_taken] is already the server name of another mirror");
	case MIRROR_HOST_IS_ORGANIZATION:
	case MIRROR_SERVER_NAME_IS_ORGANIZATION:
		return api_json_refuse(
			rq, RESOURCE,
			rc == MIRROR_HOST_IS_ORGANIZATION ? "host" : "server_name",
			"already_exists",
			"[value_taken] is the current or former name of another organization, "
			"so image names that begin with it would be ambiguous; use that "
			"organization for the mirror");
	case MIRROR_TOO_MANY:
		return reply_api_error(rq, 409,
				       "[limit_reached limit] The registry already has %d "
				       "mirrors: delete one first",
				       MIRRORS_MAX);
	default:
		return reply_failure(rq, rc, "storing the mirror");
	}
}

int api_mirror_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *host = mirror_host(rq, request_param(rq, "host"));
	int rc = host != NULL ? await_mirror_delete(rq->worker->metadb, &who, host)
			      : ERR_NOT_FOUND;

	return rc < 0 ? api_failure(rq, rc, "deleting the mirror") : reply(rq, 204);
}
