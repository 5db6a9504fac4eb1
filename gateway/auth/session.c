/* Cookies and where they come from (gateway/auth/session.h). */
#include "gateway/auth/session.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <string.h>
#include <strings.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/rate_limit.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/tokens.h"
#include "proto/base/log.h"

constexpr int RANDOM_BYTES = 32;

/* All scopes but site_admin: for that, people make a token. */
#define SCOPES                                                                         \
	(SCOPE_WRITE_PACKAGES | SCOPE_DELETE_PACKAGES | SCOPE_ADMIN_ORG | SCOPE_USER | \
	 SCOPE_REPO)

bool session_over_https(struct request *rq)
{
	return strncmp(request_base_url(rq), "https://", 8) == 0;
}

static const char *cookie_name(struct request *rq)
{
	return session_over_https(rq) ? "__Host-packhouse" : "packhouse";
}

static bool text_shaped(const char *text, size_t len)
{
	if (len != SESSION_TEXT_LEN || text[0] != 's')
		return false;
	return strspn(text + 1, "0123456789abcdef") >= SESSION_TEXT_LEN - 1;
}

/* The value of a cookie in `a=b; c=d`; NULL: there is none. */
static const char *find_cookie(const char *list, const char *name, size_t *len)
{
	size_t n = strlen(name);

	while (*list != '\0') {
		list += strspn(list, "; ");
		if (strncmp(list, name, n) == 0 && list[n] == '=') {
			*len = strcspn(list + n + 1, "; ");
			return list + n + 1;
		}
		list += strcspn(list, ";");
	}
	return NULL;
}

/* For requests that change something: were they sent by one of our own pages? */
static bool is_ours(struct request *rq)
{
	const char *site = request_header(rq, "Sec-Fetch-Site");
	const char *origin = request_header(rq, "Origin");

	if (site != NULL)
		return strcmp(site, "same-origin") == 0;
	return origin != NULL && strcmp(origin, request_base_url(rq)) == 0;
}

/*
 * For requests that only read: does a script or an image of another site send them? A link
 * that somebody follows from there is fine.
 */
static bool is_foreign(struct request *rq)
{
	const char *site = request_header(rq, "Sec-Fetch-Site");
	const char *mode = request_header(rq, "Sec-Fetch-Mode");

	if (site == NULL || strcmp(site, "none") == 0)
		return request_header(rq, "Origin") != NULL && !is_ours(rq);
	return !is_ours(rq) && (mode == NULL || strcmp(mode, "navigate") != 0);
}

const char *session_find_cookie(struct request *rq, const char *name, size_t *len)
{
	const char *list = request_header(rq, "Cookie");

	return list == NULL ? NULL : find_cookie(list, name, len);
}

void session_credential(struct request *rq, struct credential *out)
{
	const char *text;
	size_t len;

	if (rq->api_kind == API_REGISTRY)
		return;
	text = session_find_cookie(rq, cookie_name(rq), &len);
	if (text == NULL || !text_shaped(text, len))
		return;
	if ((rq->head->method & (METHOD_GET | METHOD_HEAD)) == 0 ? !is_ours(rq)
								 : is_foreign(rq))
		return;
	out->form = CREDENTIAL_HASH;
	token_hash(text, len, out->hash);
}

bool session_origin_allowed(struct request *rq)
{
	return (request_header(rq, "Sec-Fetch-Site") == NULL &&
		request_header(rq, "Origin") == NULL) ||
	       is_ours(rq);
}

bool session_basic_is_ambient(struct request *rq)
{
	static const char json[] = "application/json"; /* takes a preflight */
	const char *type = request_header(rq, "Content-Type");

	return rq->api_kind != API_REGISTRY && rq->head->method == METHOD_POST &&
	       !session_origin_allowed(rq) &&
	       (type == NULL || strncasecmp(type, json, strlen(json)) != 0);
}

void session_random(char *text, size_t digits)
{
	static const char hex[] = "0123456789abcdef";
	unsigned char random[RANDOM_BYTES];

	if (RAND_bytes(random, sizeof(random)) != 1)
		fatal("cannot get random bytes for a session");
	for (size_t i = 0; i < digits / 2; i++) {
		text[2 * i] = hex[random[i] >> 4];
		text[1 + 2 * i] = hex[random[i] & 15];
	}
	text[digits] = '\0';
	OPENSSL_cleanse(random, sizeof(random));
}

void session_text_make(char text[SESSION_TEXT_LEN + 1])
{
	text[0] = 's';
	session_random(text + 1, SESSION_TEXT_LEN - 1);
}

void session_cookie(struct request *rq, const char *text)
{
	reply_header(rq, "Set-Cookie", "%s=%s; Path=/; HttpOnly; SameSite=Lax%s%s",
		     cookie_name(rq), text == NULL ? "" : text,
		     session_over_https(rq) ? "; Secure" : "",
		     text == NULL ? "; Max-Age=0" : "");
}

int await_session_admit(struct request *rq)
{
	struct registry_modes now;
	int rc, status = rate_limit(rq, 0);

	if (status != 0)
		return status;
	rc = await_modes(rq->worker->metadb, rq->arena, &now);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the registry's mode");
	return await_request_mode(rq, modes_effective(&now));
}

int await_session_admit_form(struct request *rq)
{
	int status = await_session_admit(rq);

	if (status == 0 && !session_origin_allowed(rq))
		return reply_api_error(rq, 403,
				       "[cross_site_request] Cross-site request rejected");
	return status;
}

/* The client's addresses, in the format of await_sign_in_try(). */
static const char *address_of(struct request *rq)
{
	const struct request_client *c = &rq->client;

	if (c->other_address == NULL)
		return c->address;
	return arena_printf(rq->arena, "%s %s", c->address, c->other_address);
}

/* The printable ASCII of User-Agent, without tokens. */
static const char *agent_of(struct request *rq)
{
	const char *agent = request_header(rq, "User-Agent");
	char *text = arena_alloc(rq->arena, SESSION_AGENT_MAX + 1);
	size_t n = 0;

	for (; agent != NULL && *agent != '\0' && n < SESSION_AGENT_MAX; agent++)
		if (*agent >= ' ' && *agent <= '~')
			text[n++] = *agent;
	redact_tokens(text);
	return text;
}

struct session_new session_wanted(struct request *rq)
{
	return (struct session_new){
		.address = address_of(rq),
		.agent = agent_of(rq),
		.scopes = SCOPES,
		.idle_ms = rq->worker->set->gateway_session_idle,
		.life_ms = rq->worker->set->gateway_session_life,
	};
}
