/* Tests a remote's URL and login on request, without storing anything. */
#include <string.h>

#include "gateway/request/worker.h"
#include "gateway/upstream/call.h"

static void describe(const struct call *c, struct upstream_test *out)
{
	const struct upstream_response *r = &c->response;

	*out = (struct upstream_test){.state = r->state, .message = r->message};
	if (r->state == REMOTE_OK && c->login_problem != NULL) {
		out->state = REMOTE_UNAUTHORIZED;
		out->message = c->login_problem;
	} else if (r->state == REMOTE_OK && (r->status == 401 || r->status == 403)) {
		out->state = REMOTE_UNAUTHORIZED;
	}
	out->ok = out->message == NULL;
}

static int await_test_login(struct worker *w, struct arena *a, const struct remote *remote,
			    struct upstream_test *out)
{
	struct upstream_request request = {.remote = remote, .path = "", .ignore_pause = true};
	struct call *c;
	int rc = await_call(w, a, &request, true, &c);
	struct upstream_response *r = &c->response;

	upstream_close(r);
	if (rc == 0 && (r->status == 401 || r->status == 403)) {
		/* Quay issues anonymous tokens only for a repository. */
		if (c->foreign ||
		    (*remote->username == '\0' && c->challenge.scheme == SCHEME_BEARER))
			*r = (struct upstream_response){};
	} else if (rc == 0 && r->status != 200) {
		upstream_reject(r, "is not a container registry: %s/v2/ returned status %d",
				remote->api_prefix, r->status);
	}
	describe(c, out);
	return rc == ERR_UPSTREAM ? 0 : rc;
}

static int await_test_tag(struct worker *w, struct arena *a, const struct remote *remote,
			  const char *name, const char *tag, struct upstream_test *out)
{
	struct upstream_request request = {.remote = remote,
					   .method = METHOD_HEAD,
					   .name = name,
					   .path = arena_printf(a, "manifests/%s", tag),
					   .accept = UPSTREAM_ACCEPT_MANIFESTS,
					   .ignore_pause = true};
	struct digest digest;
	struct slice body;
	struct call *c;
	int rc = await_call(w, a, &request, true, &c);

	/* The response to GET explains an error, and has the bytes if the digest is missing. */
	if (rc == 0 && (c->response.status != 200 || !upstream_digest(&c->response, &digest))) {
		request.method = METHOD_GET;
		rc = await_call(w, a, &request, true, &c);
		if (rc == 0)
			rc = await_upstream_read_all(
				&c->response, (size_t)w->set->gateway_manifest_max, &body);
		if (rc == 0)
			digest_of(DIGEST_SHA256, body.data, body.len, &digest);
	}
	describe(c, out);
	if (rc == 0 && c->response.status == 200)
		out->digest = digest_str(a, &digest);
	return rc == ERR_UPSTREAM ? 0 : rc;
}

int64_t upstream_draft_id(void)
{
	static int64_t last;

	return --last;
}

int await_upstream_test(struct worker *w, struct arena *a, const struct remote *remote,
			const char *name, const char *tag, struct upstream_test *out)
{
	if (name == NULL)
		return await_test_login(w, a, remote, out);
	if (remote->default_path != NULL && strchr(name, '/') == NULL)
		name = arena_printf(a, "%s/%s", remote->default_path, name);
	return await_test_tag(w, a, remote, name, tag, out);
}
