/* The first step of an import: it verifies the login, and lists the source's repositories. */
#include <string.h>

#include "gateway/remote/rules/import.h"
#include "proto/json/strict_json.h"

constexpr int NAME_BYTES_MAX = 512;

/* A registry may treat a wrong password as an anonymous request, and omit what is private.
 * `ignored`: another request has already gone without the login. */
static int await_check_login(struct import_step *step, bool ignored)
{
	struct rule *r = step->rule;
	struct upstream_request request = {.path = ""};
	struct upstream_response *response;
	int rc = await_peer(r, r->run->arena, &request, &response);

	upstream_close(response);
	step->status = response->status;
	if (rc == -ECANCELED)
		return rc;
	if (rc < 0 && response->status == 0) { /* probably a wrong name, so there is no retry */
		r->failure = (struct rule_failure){};
		return rule_fail(r, rc, "cannot reach %s: %s",
				 upstream_host(r->run->arena, &r->run->remote),
				 response->message);
	}
	if (*r->run->remote.username == '\0' || (rc < 0 && !r->failure.temporary && !ignored)) {
		r->failure = (struct rule_failure){};
		return 0;
	}
	if (rc < 0 || !(ignored || response->anonymous || response->status == 401 ||
			response->status == 403))
		return rc;
	json_object_set_new(step->report, "login_rejected", json_true());
	if (response->token_service != NULL)
		json_object_set_new(step->report, "token_service",
				    json_string(response->token_service));
	step->status = response->status == 403 ? 403 : 401;
	return rule_fail(r, ERR_DENIED, "%s",
			 response->message != NULL ? response->message
						   : "the login was rejected");
}

int await_import_list(struct import_step *step, struct paged_list *list)
{
	int rc = await_peer_list(step->rule, list);

	if (rc >= 0 && list->partial)
		return await_check_login(step, true);
	step->status = rc > 0 ? rc : 0;
	return rc;
}

/* The command reports the names that are invalid here, so this is not repository_valid(). */
static bool is_reportable(const char *name)
{
	size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				  "0123456789._-/");

	return len > 0 && name[len] == '\0' && len <= NAME_BYTES_MAX;
}

struct catalog {
	const char *path;
	json_t *names;
};

static int await_catalog_page(struct rule *, struct arena *, const json_t *items, void *arg)
{
	const struct catalog *c = arg;
	size_t len = strlen(c->path);

	for (size_t i = 0; i < json_array_size(items); i++) {
		const char *name = json_string_value(json_array_get(items, i));

		if (name != NULL && is_reportable(name) && strncmp(name, c->path, len) == 0 &&
		    (len == 0 || name[len] == '\0' || name[len] == '/'))
			json_array_append_new(c->names, json_string(name));
	}
	return 0;
}

static int await_ignore_page(struct rule *, struct arena *, const json_t *, void *)
{
	return 0;
}

/* Many registries have no catalog, or restrict it. The path then names a single repository. */
int await_import_listing(struct import_step *step)
{
	struct rule *r = step->rule;
	struct catalog c = {strict_json_text(step->request, "path"),
			    arena_own_json(r->run->arena, json_array())};
	struct paged_list list = {.path = "_catalog",
				  .key = "repositories",
				  .await_page = await_catalog_page,
				  .arg = &c};
	int rc = await_check_login(step, false);

	if (rc < 0 || c.path == NULL)
		return rc;
	json_object_set(step->report, "repositories", c.names);
	rc = await_import_list(step, &list);
	if (rc != 0)
		json_array_clear(c.names);
	if (json_array_size(c.names) == 0 && repository_valid(c.path, strlen(c.path)) &&
	    (rc >= 0 || (rc == ERR_UPSTREAM && !r->failure.limited))) {
		struct rule_failure catalog_failure = r->failure;

		r->failure = (struct rule_failure){};
		list = (struct paged_list){.name = c.path,
					   .path = "tags/list",
					   .key = "tags",
					   .await_page = await_ignore_page};
		rc = await_import_list(step, &list);
		if (rc == 0)
			json_array_append_new(c.names, json_string(c.path));
		else if (rc > 0) /* the catalog may work at the next attempt */
			r->failure = catalog_failure;
	}
	return rc > 0 ? rule_fail(r, ERR_UPSTREAM, "%s", list.refusal) : rc;
}
