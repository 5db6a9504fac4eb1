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
#include "proto/problems/problems.h"

constexpr long long CONFLICT_REPORT_MS = 60 * 60 * 1000LL;

void request_identify_client(struct request *rq)
{
	const struct worker *w = rq->worker;
	struct request_client *c = &rq->client;
	struct forwarded f = {};
	struct address peer;
	bool proxied;

	if (address_parse(rq->stream->remote, &peer) < 0)
		peer.host[0] = '\0';
	proxied = w->proxies != NULL && cidr_list_has(w->proxies, peer.host);
	if (proxied)
		f = forwarded_read(rq->arena, rq->head, w->proxies,
				   w->set->gateway_proxy_headers);
	if (f.conflict)
		problem_set_for(PROBLEM_PROXY_HEADERS_CONFLICT,
				"received conflicting headers in the last hour",
				CONFLICT_REPORT_MS);
	*c = (struct request_client){
		.address = f.client != NULL ? f.client : arena_strdup(rq->arena, peer.host),
		.other_address = f.other_client,
		.remote = rq->stream->remote,
		.scheme = f.scheme,
		.host = f.host,
	};
	if (f.client != NULL)
		c->remote = arena_printf(
			rq->arena, strchr(f.client, ':') != NULL ? "[%s]:0" : "%s:0", f.client);
	if (client_net_parse(c->address, &c->net[0]) == 0 && (!proxied || f.client != NULL))
		c->net_count = 1;
	c->net[1] = c->net[0];
	if (f.other_client != NULL && client_net_parse(f.other_client, &c->net[1]) == 0)
		c->net_count = 2;
}

const char *request_origin(struct request *rq)
{
	const char *url = rq->worker->set->gateway_public_url;
	size_t len = strlen(url);
	const char *scheme = rq->client.scheme, *host = rq->client.host;

	if (rq->mirror.anonymous)
		return "";
	while (len > 0 && url[len - 1] == '/')
		len--;
	if (len > 0)
		return arena_memdup(rq->arena, url, len);
	if (scheme == NULL && host == NULL)
		return "";
	if (scheme == NULL)
		scheme = rq->stream->secure ? "https" : "http";
	if (host == NULL)
		host = rq->head->host.data;
	return arena_printf(rq->arena, "%s://%s", scheme, host);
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
	const char *forwarded = rq->client.host;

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

const char *request_own_source(struct request *rq)
{
	const char *url =
		arena_printf(rq->arena, "%s/%s", request_base_url(rq), rq->repo.namespace);
	const char *source;

	return source_url_normalise(rq->arena, url, strlen(url), &source) < 0 ? NULL : source;
}
