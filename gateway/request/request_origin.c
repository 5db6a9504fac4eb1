/*
 * Under which URL the client reached us: the setting, a trusted proxy's word, or Host. And from
 * which address.
 */
#include <string.h>

#include "gateway/net/client_net.h"
#include "gateway/request/forwarded.h"
#include "gateway/request/request.h"
#include "gateway/request/worker.h"
#include "gateway/text/host.h"
#include "proto/base/address.h"
#include "proto/base/cidr.h"
#include "proto/model/source_url.h"

static bool from_trusted_proxy(const struct request *rq)
{
	struct address peer;

	return rq->worker->proxies != NULL && rq->worker->proxies->count > 0 &&
	       address_parse(rq->stream->remote, &peer) == 0 &&
	       cidr_list_has(rq->worker->proxies, peer.host);
}

static struct forwarded read_forwarded(struct request *rq)
{
	struct forwarded forwarded = {0};

	if (from_trusted_proxy(rq))
		forwarded_read(rq->arena, request_last_header(rq, "Forwarded"),
			       request_last_header(rq, "X-Forwarded-Proto"),
			       request_last_header(rq, "X-Forwarded-Host"), &forwarded);
	return forwarded;
}

const char *request_origin(struct request *rq)
{
	const char *url = rq->worker->set->gateway_public_url;
	size_t len = strlen(url);
	struct forwarded said;

	if (rq->mirror.anonymous)
		return "";
	while (len > 0 && url[len - 1] == '/')
		len--;
	if (len > 0)
		return arena_memdup(rq->arena, url, len);
	said = read_forwarded(rq);
	if (said.scheme == NULL && said.host == NULL)
		return "";
	if (said.scheme == NULL)
		said.scheme = rq->stream->secure ? "https" : "http";
	if (said.host == NULL)
		said.host = rq->head->host.data;
	return arena_printf(rq->arena, "%s://%s", said.scheme, said.host);
}

const char *request_base_url(struct request *rq)
{
	/* A list has hundreds of URLs. A mirror is recognized only during the request. */
	if (rq->base_url == NULL || rq->mirror.anonymous)
		rq->base_url = request_origin(rq);
	if (*rq->base_url == '\0')
		rq->base_url = arena_printf(rq->arena, "%s://%s",
					    rq->stream->secure ? "https" : "http",
					    rq->head->host.data);
	return rq->base_url;
}

static const char *normalize_or_empty(struct request *rq, const char *text)
{
	const char *host = text != NULL ? host_normalize(rq->arena, text) : NULL;

	return host != NULL ? host : "";
}

const char *request_host(struct request *rq)
{
	const char *forwarded = read_forwarded(rq).host;

	return normalize_or_empty(rq, forwarded != NULL ? forwarded : rq->head->host.data);
}

const char *request_public_host(struct request *rq)
{
	const char *host = strstr(rq->worker->set->gateway_public_url, "://");

	if (host == NULL)
		return "";
	host += 3;
	return normalize_or_empty(rq, arena_memdup(rq->arena, host, strcspn(host, "/")));
}

bool request_is_own_host(struct request *rq, const char *host)
{
	return strcmp(host, request_host(rq)) == 0 ||
	       strcmp(host, request_public_host(rq)) == 0 ||
	       strcmp(host, normalize_or_empty(rq, rq->head->host.data)) == 0;
}

const char *request_client_name(const struct request *rq)
{
	return rq->mirror.name != NULL ? rq->mirror.name : rq->repo.full;
}

const char *request_mirror_query(struct request *rq)
{
	if (rq->mirror.ns == NULL)
		return "";
	return arena_printf(rq->arena, "&ns=%s", uri_escape(rq->arena, rq->mirror.ns, ""));
}

const char *request_peer(struct request *rq)
{
	struct address peer;

	if (address_parse(rq->stream->remote, &peer) < 0)
		return "";
	return arena_strdup(rq->arena, peer.host);
}

const char *request_client(struct request *rq)
{
	struct client_net net;
	const char *client;

	if (!from_trusted_proxy(rq))
		client = request_peer(rq);
	else
		client = forwarded_client(rq->arena, request_last_header(rq, "Forwarded"),
					  request_last_header(rq, "X-Forwarded-For"));
	return client != NULL && client_net_parse(client, &net) == 0 ? client : NULL;
}

const char *request_own_source(struct request *rq)
{
	const char *url =
		arena_printf(rq->arena, "%s/%s", request_base_url(rq), rq->repo.namespace);
	const char *source;

	return source_url_normalise(rq->arena, url, strlen(url), &source) < 0 ? NULL : source;
}
