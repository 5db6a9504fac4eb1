/*
 * A small cache with a slot for each issuer; a new issuer takes the slot that was filled
 * first.
 */
#include "gateway/identity/issuer_description.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/log.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/fetch.h"

constexpr int DESCRIPTION_MAX = 64 * 1024;
constexpr int DESCRIPTION_VALUES = 2000;
constexpr int SLOTS = 32;

struct slot {
	int64_t issuer_id; /* 0: free */
	int64_t version;
	int64_t since_ms;
	char *authorization; /* NULL: fetching failed */
	char *token;
	bool post;
};

struct issuer_places {
	struct slot slot[SLOTS];
	unsigned next;
};

struct issuer_places *issuer_places_new(void)
{
	return xcalloc(1, sizeof(struct issuer_places));
}

static void empty(struct slot *s)
{
	free(s->authorization);
	free(s->token);
	memset(s, 0, sizeof(*s));
}

void issuer_places_free(struct issuer_places *p)
{
	if (p == NULL)
		return;
	for (unsigned i = 0; i < SLOTS; i++)
		empty(&p->slot[i]);
	free(p);
}

static struct slot *slot_of(struct issuer_places *p, int64_t issuer_id)
{
	for (unsigned i = 0; i < SLOTS; i++)
		if (p->slot[i].issuer_id == issuer_id)
			return &p->slot[i];
	return NULL;
}

/* The cached endpoints of this version of the issuer, unless they are too old. */
static const struct slot *known(const struct worker *w, const struct issuer *i)
{
	const struct slot *s = slot_of(w->issuer_places, i->id);
	int64_t life;

	if (s == NULL || s->version != i->version)
		return NULL;
	life = s->token != NULL ? w->set->gateway_issuer_keys_life
				: w->set->gateway_issuer_keys_pause;
	return clock_now_ms() - s->since_ms < life ? s : NULL;
}

/* out NULL: fetching failed. */
static void keep(struct worker *w, const struct issuer *i, const struct issuer_endpoints *out)
{
	struct issuer_places *p = w->issuer_places;
	struct slot *s = slot_of(p, i->id);

	if (s == NULL)
		s = &p->slot[p->next++ % SLOTS];
	empty(s);
	s->issuer_id = i->id;
	s->version = i->version;
	s->since_ms = clock_now_ms();
	if (out == NULL)
		return;
	s->authorization = xstrdup(out->authorization);
	s->token = xstrdup(out->token);
	s->post = out->post;
}

int await_issuer_description(struct worker *w, struct arena *a, const struct issuer *i,
			     json_t **out, const char **why)
{
	size_t len = strlen(i->url);
	const char *slash = len > 0 && i->url[len - 1] == '/' ? "" : "/";
	const char *issuer;
	struct slice text;
	int rc;

	*out = NULL;
	rc = await_fetch(w->outgoing, a,
			 arena_printf(a, "%s%s.well-known/openid-configuration", i->url, slash),
			 DESCRIPTION_MAX, &text, why);
	if (rc < 0)
		return rc;
	if (strict_json_object(a, text.data, text.len, DESCRIPTION_VALUES, out, why) == 0) {
		issuer = strict_json_text(*out, "issuer");
		if (issuer != NULL && strcmp(issuer, i->url) == 0)
			return 0;
		*why = "the document is for a different issuer";
	}
	log_warn("invalid OIDC discovery document", "issuer=\"%s\" why=\"%s\"", i->url, *why);
	*why = arena_printf(a, "invalid discovery document: %s", *why);
	return ERR_UNAVAILABLE;
}

static bool lists(const json_t *description, const char *member, const char *value)
{
	size_t i;
	json_t *one;

	json_array_foreach(json_object_get(description, member), i, one)
		if (json_is_string(one) && strcmp(json_string_value(one), value) == 0)
			return true;
	return false;
}

json_t *await_issuer_renewal_offer(struct worker *w, struct arena *a, const struct issuer *i)
{
	const char *token_url, *why;
	bool offline, is_gitea;
	json_t *json;

	if (await_issuer_description(w, a, i, &json, &why) < 0)
		return NULL;
	offline = lists(json, "scopes_supported", "offline_access");
	token_url = strict_json_text(json, "token_endpoint");
	/* Gitea renews disabled users too, which would only defeat a maximum age. */
	is_gitea = token_url != NULL && strstr(token_url, "/login/oauth/access_token") != NULL;
	if (is_gitea || (!offline && !lists(json, "grant_types_supported", "refresh_token")))
		return NULL;
	return arena_own_json(a, json_pack("{s:b, s:s, s:b}", "renewal", true, "scopes",
					   offline ? "offline_access" : "", "renewal_consent",
					   strcmp(i->url, "https://accounts.google.com") == 0));
}

/*
 * Does the issuer take the client secret in the form only? Every server must support Basic,
 * and it is the default.
 */
static bool posts_secret(const json_t *description)
{
	const char *methods = "token_endpoint_auth_methods_supported";

	return lists(description, methods, "client_secret_post") &&
	       !lists(description, methods, "client_secret_basic");
}

bool issuer_endpoints_read(const json_t *json, struct issuer_endpoints *out)
{
	out->authorization = strict_json_text(json, "authorization_endpoint");
	out->token = strict_json_text(json, "token_endpoint");
	out->post = posts_secret(json);
	return out->authorization != NULL && out->token != NULL &&
	       fetch_url_allowed(out->authorization) && fetch_url_allowed(out->token);
}

static int await_described(struct worker *w, struct arena *a, const struct issuer *i,
			   struct issuer_endpoints *out)
{
	const char *why;
	json_t *json;
	int rc = await_issuer_description(w, a, i, &json, &why);

	if (rc < 0 || issuer_endpoints_read(json, out))
		return rc;
	log_warn("OIDC discovery document has no usable authorization or token endpoint",
		 "issuer=\"%s\"", i->url);
	return ERR_UNAVAILABLE;
}

int await_issuer_endpoints(struct worker *w, struct arena *a, const struct issuer *i,
			   const struct issuer_sign_in *s, struct issuer_endpoints *out)
{
	const struct slot *k;
	int rc;

	*out = (struct issuer_endpoints){s->authorization_url, s->token_url, s->github};
	if (*s->token_url != '\0')
		return 0;
	k = known(w, i);
	if (k != NULL && k->token == NULL)
		return ERR_UNAVAILABLE;
	if (k != NULL) {
		*out = (struct issuer_endpoints){arena_strdup(a, k->authorization),
						 arena_strdup(a, k->token), k->post};
		return 0;
	}
	rc = await_described(w, a, i, out);
	if (rc == 0 || rc == ERR_UNAVAILABLE)
		keep(w, i, rc == 0 ? out : NULL);
	return rc;
}
