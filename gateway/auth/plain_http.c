/* Refuses site administrators whose credentials have crossed the network unencrypted. */
#include "gateway/auth/plain_http.h"

#include <stdio.h>
#include <string.h>

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/lookups.h"
#include "proto/base/address.h"
#include "proto/settings/settings.h"

bool plain_http_unconfirmed(const struct settings *set)
{
	if (set->gateway_plain_http || *set->gateway_tls_certificate != '\0' ||
	    *set->gateway_trusted_proxies != '\0')
		return false;
	for (const char *at = set->gateway_bind; *at != '\0'; at += *at == ',') {
		char host[ADDRESS_HOST_MAX];
		size_t len = strcspn(at, ",");

		snprintf(host, sizeof(host), "%.*s", (int)len, at);
		if (!address_is_loopback(host))
			return true;
		at += len;
	}
	return false;
}

bool plain_http_exposes(const struct request *rq)
{
	return rq->stream->exposed && plain_http_unconfirmed(rq->worker->set);
}

int plain_http_refuse(struct request *rq)
{
	return reply_error_by_kind(
		rq, DENIED,
		"[tls_missing] Site administrators cannot use plain HTTP from another machine. "
		"On the server, run `packhouse up --tls`, or `packhouse up --no-tls` to allow "
		"it. In a container, set gateway.tls_certificate or gateway.plain_http");
}

int plain_http_check(struct request *rq, const struct caller *c)
{
	/* A workflow's token has none of its creator's powers. */
	return c->site_admin && c->repository_id == 0 && plain_http_exposes(rq)
		       ? plain_http_refuse(rq)
		       : 0;
}
