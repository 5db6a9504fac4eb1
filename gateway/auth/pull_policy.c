/* Decides who is served regardless of pull policies, and words the refusal for everyone else.
 */
#include "gateway/auth/pull_policy.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/registry/block_verdicts.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/prefix.h"

constexpr int REASON_MAX = 500; /* characters before the URL */
#define READ_BACK_HINT \
	"to read back your push, use crane, buildx or buildah, or list the account in `exempt`"

static bool can_push(const struct request *rq)
{
	struct permissions permissions = rq->permissions;

	if (rq->caller == NULL || rq->remote_id != 0)
		return false;
	/* Clients read with a pull-only bearer token, so the credential behind it decides. */
	permissions.scopes = rq->caller->scopes;
	return access_decide(&permissions, ACTION_PUSH, true) == VERDICT_ALLOWED;
}

/* Jobs test and assemble images. cosign reads the manifest that it signs, even if another
 * account pushed it. Only its User-Agent distinguishes that request from a pull. */
static bool is_publisher(struct request *rq)
{
	return can_push(rq) && (rq->caller->kind == TOKEN_WORKFLOW ||
				has_prefix(request_header(rq, "User-Agent"), "cosign/"));
}

/*
 * Whether the client is a tool that signs or assembles images. buildx and manifest-tool use
 * containerd's library and its User-Agent, from which containerd's own build removes
 * "+unknown". `podman manifest` cannot be told from `podman pull`.
 */
static bool is_publishing_tool(struct request *rq)
{
	static const char *const agents[] = {
		"notation/", "crane/",	       "go-containerregistry",
		"buildkit/", "Docker-Client/", "oras/",
		"Buildah/",  "regclient/"};
	const char *agent = request_header(rq, "User-Agent");

	for (size_t i = 0; i < countof(agents); i++)
		if (has_prefix(agent, agents[i]))
			return true;
	return has_prefix(agent, "containerd/") && strstr(agent, "+unknown") != NULL;
}

/* A repository's token carries the ID of the repository's owner, but is not exempt with it. */
static int64_t exemptible_account(const struct request *rq)
{
	return rq->caller != NULL && rq->caller->repository_id == 0 ? rq->caller->account_id
								    : 0;
}

/* The message can quote an image's contents, and clients print it to a terminal. */
static const char *printable(struct arena *a, const char *text)
{
	char *out = arena_alloc(a, REASON_MAX + 1);
	size_t len = 0;

	for (const unsigned char *c = (const unsigned char *)text; *c != '\0'; c++) {
		if ((*c & 0xc0) == 0x80)
			continue; /* one question mark for each UTF-8 sequence */
		if (len == REASON_MAX) {
			memset(out + REASON_MAX - 3, '.', 3);
			break;
		}
		out[len++] = (char)(*c >= ' ' && *c <= '~' ? *c : '?');
	}
	return out;
}

/* Returns "; see URL", or "" if the version has no page or its address is not known. */
static const char *version_link(struct request *rq, const struct pull_refusal *r, int64_t id)
{
	/* A mirror's server name has no web pages. */
	const char *base = rq->mirror.anonymous ? rq->worker->set->gateway_public_url
						: request_base_url(rq);
	size_t len = strlen(base);

	while (len > 0 && base[len - 1] == '/')
		len--;
	if (id == 0 || len == 0)
		return "";
	return arena_printf(rq->arena, "; see %.*s/%s/%s/packages/container/%s%s/%lld",
			    (int)len, base, r->organization ? "orgs" : "users", r->owner,
			    package_address_is_long(r->name) ? "package/" : "",
			    uri_escape(rq->arena, r->name, ""), (long long)id);
}

int policy_respond(struct request *rq, int rc, const struct pull_refusal *r, int64_t version_id)
{
	const char *whose, *reason, *link;

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	whose = strcmp(r->scope, "owner") == 0
			? r->owner
			: arena_printf(rq->arena, "%s/%s", r->owner, r->name);
	reason = printable(rq->arena,
			   arena_printf(rq->arena, "%srefused by the policy of %s: %s",
					r->enforced ? "" : "would be ", whose, r->message));
	link = version_link(rq, r, version_id);
	metric_inc(r->enforced ? M_POLICY_REFUSED : M_POLICY_AUDITED);
	if (r->enforced)
		return reply_error_with(rq, 403, DENIED,
					arena_printf(rq->arena,
						     "{\"policy\":\"%s\",\"rule\":\"%s\"}",
						     r->scope, r->rule),
					"%s%s", reason, link);
	rq->policy_audited = true;
	reply_warning(rq, "%s%s", reason, link);
	return 0;
}

int block_respond(struct request *rq, int rc, const char *message)
{
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	metric_inc(M_POLICY_REFUSED);
	if (rq->api_kind == API_REST)
		return reply_api_error(rq, 403, "[image_blocked detail] %s", message);
	return reply_error_with(rq, 403, DENIED, "{\"rule\":\"block\"}", "%s", message);
}

bool block_spares_head(const struct request *rq)
{
	return request_is(rq, METHOD_HEAD) && rq->api_kind == API_REGISTRY &&
	       (auth_may(rq, ACTION_PUSH) || auth_may(rq, ACTION_DELETE));
}

bool block_spares_admin(const struct request *rq)
{
	return rq->api_kind == API_REST && rq->permissions.role == ROLE_ADMIN &&
	       auth_has_package_role(rq);
}

int await_blob_check(struct request *rq, int64_t package_id, const struct blob_info *blob,
		     const char **block)
{
	bool own = package_id == rq->package_id;
	int rc;

	if (!blob->in_doubt)
		return 0;
	rc = await_link_state(rq->worker->metadb, rq->arena, package_id, blob,
			      own && rq->former_name ? rq->repo.namespace : NULL,
			      rq->remote_id != 0 && rq->cache.read_only, block);
	if (rc == LINK_BLOCKED)
		return own && (block_spares_head(rq) || block_spares_admin(rq)) ? 0
										: ERR_DENIED;
	if (rc == LINK_WITHDRAWN || (rc == LINK_UPLOADED && !(own && can_push(rq))))
		return ERR_NOT_FOUND;
	return rc < 0 ? rc : 0;
}

int await_block_check(struct request *rq, const struct manifest_info *m)
{
	const char *message = NULL;
	int rc = ERR_NOT_FOUND;

	if ((m->may_be_blocked || rq->former_name) && !block_spares_head(rq))
		rc = await_version_block(rq->worker->metadb, rq->arena, m->id,
					 rq->former_name ? rq->repo.namespace : NULL, &message);
	return block_respond(rq, rc, message);
}

int await_policy_refusal(struct request *rq, const struct reference *ref,
			 const struct manifest_info *m, struct pull_refusal *out)
{
	struct pull_refusal of_tool;
	struct pull pull;
	int rc;

	if (!m->violates_policy || is_publisher(rq))
		return ERR_NOT_FOUND;
	pull = (struct pull){.manifest_id = m->id,
			     .account_id = exemptible_account(rq),
			     .as_attachment = ref->is_digest || has_prefix(ref->tag, "sha256-"),
			     .reads_back = can_push(rq) && is_publishing_tool(rq),
			     .silence_ms = rq->worker->set->gateway_scan_lease};
	rc = await_pull_refusal(rq->worker->metadb, rq->arena, &pull, out);
	if (rc < 0 || pull.reads_back || !can_push(rq))
		return rc;
	pull.reads_back = true;
	if (await_pull_refusal(rq->worker->metadb, rq->arena, &pull, &of_tool) == ERR_NOT_FOUND)
		out->message = arena_printf(rq->arena, "%s; %s", out->message, READ_BACK_HINT);
	return rc;
}

int await_policy_check(struct request *rq, const struct reference *ref,
		       const struct manifest_info *m)
{
	struct pull_refusal refusal;
	int rc = await_policy_refusal(rq, ref, m, &refusal);

	return policy_respond(rq, rc, &refusal, m->id);
}

void await_policy_note_head(struct request *rq, const struct manifest_info *m)
{
	int rc;

	/* Clients that pull never ask for a bearer token with the action `push`. */
	if (!m->violates_policy || exemptible_account(rq) == 0 || rq->remote_id != 0 ||
	    rq->caller->mode != MODE_NORMAL || !rq->presented->scoped ||
	    access_decide(&rq->permissions, ACTION_PUSH, true) != VERDICT_ALLOWED)
		return;
	rc = await_recent_push_record(rq->worker->metadb, m->id, rq->caller->token_id);
	if (rc < 0)
		log_info("cannot record the push of a stored manifest", "why=\"%s\"",
			 err_text(rc));
}

int await_policy_check_name(struct request *rq, const struct reference *ref,
			    const struct manifest_info *m)
{
	struct pull_refusal refusal;
	int rc;

	if (!rq->former_name || is_publisher(rq))
		return 0;
	rc = await_alias_refusal(rq->worker->metadb, rq->arena, m->id, &rq->repo,
				 exemptible_account(rq),
				 ref->is_digest || has_prefix(ref->tag, "sha256-"), &refusal);
	return policy_respond(rq, rc, &refusal, 0);
}

int await_policy_check_relayed(struct request *rq, const struct digest *d)
{
	struct pull_refusal refusal;
	int rc = await_relay_refusal(rq->worker->metadb, rq->arena, rq->namespace_id,
				     rq->cache.name, digest_str(rq->arena, d),
				     exemptible_account(rq), &refusal);

	return policy_respond(rq, rc, &refusal, 0);
}
