/*
 * Handlers of GET …/packages/container/NAME and …/readme.
 *
 * With `include`, the response contains everything that the package's web page shows, each part
 * as its own endpoint would return it. The readme is the package's own or, if it has none, that
 * of its linked repository.
 */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/packages/download.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/settings.h"
#include "gateway/api/packages/tag_list.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/packages/viewer.h"
#include "gateway/api/query.h"
#include "gateway/api/repositories/repository.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/remotes/remotes.h"
#include "proto/json/strict_json.h"

constexpr int RELEASES_MAX = 15;
constexpr int TAGS_COUNTED_MAX = 1000;

static json_t *package_readme_json(struct request *rq, const json_t *d, const char *text)
{
	return api_readme_json(rq, arena_printf(rq->arena, "%s/readme", row_text(d, "url")),
			       text);
}

/* Leaves *text unchanged if no repository is linked or the caller cannot read it. */
static int await_load_repository_readme(struct request *rq, const json_t *d, const char **text)
{
	const char *owner = account_of(json_object_get(d, "repository.owner:user")).login;
	int rc = ERR_NOT_FOUND;

	if (owner != NULL)
		rc = await_auth_repository_readable(rq, owner, row_text(d, "repository.name"));
	if (rc == 0)
		rc = await_repository_readme(rq->worker->metadb, rq->arena,
					     row_int(d, "_repository_id"), text);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

/*
 * *out is JSON null if there is no readme that the caller can read. Returns 0, or the status of
 * an error response.
 */
static int await_load_readme(struct request *rq, const json_t *d, json_t **out)
{
	const char *owner = account_of(json_object_get(d, "repository.owner:user")).login;
	const char *text = "";
	int rc = await_package_readme(rq->worker->metadb, rq->arena, rq->package_id, &text);
	bool own = rc == 0 && *text != '\0';

	if (rc == 0 && !own)
		rc = await_load_repository_readme(rq, d, &text);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the readme");
	if (own)
		*out = package_readme_json(rq, d, text);
	else if (*text == '\0')
		*out = json_null();
	else
		*out = api_readme_json(
			rq,
			api_repository_readme_url(rq, owner, row_text(d, "repository.name")),
			text);
	return 0;
}

int api_package_readme_get(struct request *rq)
{
	json_t *d, *json = NULL;
	int status = await_api_package(rq, &d);

	if (status == 0)
		status = await_load_readme(rq, d, &json);
	if (status != 0)
		return status;
	return json_is_null(json) ? reply_api_error(rq, 404, "Not Found")
				  : api_json_reply(rq, 200, json);
}

static int reply_readme_changed(struct request *rq)
{
	return reply_api_error(
		rq, 409,
		"[edit_conflict] The README has changed: its sha differs from base_sha.");
}

/* Loads the text that `base_sha` identifies, if the body has that field. Returns 0, or the
 * status of an error response. */
static int await_load_base_text(struct request *rq, const json_t *body, const char **out)
{
	const char *sha = strict_json_text(body, "base_sha");
	int rc;

	if (sha == NULL)
		return 0;
	rc = await_package_readme(rq->worker->metadb, rq->arena, rq->package_id, out);
	if (rc < 0)
		return reply_failure(rq, rc, "reading the readme");
	return strcmp(sha, **out == '\0' ? "" : api_readme_sha(rq, *out)) == 0
		       ? 0
		       : reply_readme_changed(rq);
}

int api_package_readme_put(struct request *rq)
{
	struct settings_change change = {.doing = "writing the readme", .field = "content"};
	struct actor who = auth_actor(rq);
	json_t *d;
	const char *text = "", *base = NULL;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = api_readme_content(rq, body, &text);
	if (status == 0)
		status = await_load_base_text(rq, body, &base);
	if (status != 0)
		return status;
	rc = await_package_readme_set(rq->worker->metadb, &who, rq->package_id, text, base);
	if (rc == 0)
		return reply_readme_changed(rq);
	status = rc < 0 ? await_settings_end(rq, rc, &change) : 0;
	if (status == 0)
		status = await_api_package(rq, &d);
	return status != 0 ? status : api_json_reply(rq, 200, package_readme_json(rq, d, text));
}

static int await_load_default_tag(struct request *rq, const json_t *d, json_t **out)
{
	struct metadb *db = rq->worker->metadb;
	const char *name;
	json_t *found, *list;
	int status, rc = await_package_default_tag(db, rq->arena, rq->package_id, &name);

	if (rc == 0)
		rc = await_tags_named(db, rq->arena, rq->package_id, &name, 1, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the default tag");
	status = await_api_tags_json(rq, found, d, &list);
	if (status != 0)
		return status;
	if (json_array_size(list) > 0)
		*out = json_incref(json_array_get(list, 0));
	json_decref(list);
	return 0;
}

static int await_load_releases(struct request *rq, const json_t *d, json_t **out)
{
	json_t *found;
	int rc = await_release_tags(rq->worker->metadb, rq->arena, rq->package_id, RELEASES_MAX,
				    &found);

	return rc < 0 ? reply_failure(rq, rc, "listing releases")
		      : await_api_tags_json(rq, found, d, out);
}

static int await_load_source(struct request *rq, json_t **out)
{
	const char *source;
	int rc = await_package_source(rq->worker->metadb, rq->arena, rq->package_id, &source);

	if (rc < 0)
		return reply_failure(rq, rc, "reading the source label");
	*out = api_json_maybe(source);
	return 0;
}

static int await_load_tagged(struct request *rq, json_t **out)
{
	json_t *found;
	int rc = await_package_tagged_counts(rq->worker->metadb, rq->arena, rq->package_id,
					     TAGS_COUNTED_MAX, &found);

	if (rc < 0)
		return reply_failure(rq, rc, "counting tags");
	*out = api_object(rq, found);
	return 0;
}

enum {
	VIEWER,
	TAGS,
	README,
	DOWNLOADS,
	ACCESS,
	ALIASES,
	DEFAULT_TAG,
	SOURCE,
	TAGGED,
	RELEASES,
	TRUST,
	PARTS
};
static const char *const part_names[] = {"viewer", "tags",     "readme",      "downloads",
					 "access", "aliases",  "default_tag", "source",
					 "tagged", "releases", "trust"};

static int await_load_included_part(struct request *rq, int part, const json_t *d, json_t **out)
{
	*out = json_null();
	if ((part == ACCESS || part == ALIASES) && !auth_may(rq, ACTION_SETTINGS) &&
	    !auth_audits(rq))
		return 0;
	if ((part == README || part == SOURCE) && !auth_may(rq, ACTION_PULL))
		return 0;
	switch (part) {
	case VIEWER:
		return await_api_package_viewer(rq, out);
	case TAGS:
		return await_api_newest_tags(rq, d, out);
	case README:
		return await_load_readme(rq, d, out);
	case ACCESS:
		return await_api_access(rq, d, out);
	case ALIASES:
		return await_api_aliases(rq, out);
	case DEFAULT_TAG:
		return await_load_default_tag(rq, d, out);
	case SOURCE:
		return await_load_source(rq, out);
	case TAGGED:
		return await_load_tagged(rq, out);
	case RELEASES:
		return await_load_releases(rq, d, out);
	default:
		return await_api_downloads(rq, 0, out);
	}
}

/* Adds `remote`, the origin of a cached package. Returns 0, or an error response's status. */
static int await_add_origin(struct request *rq, const json_t *d, json_t *json)
{
	struct remote cache;
	int rc = await_remote_load(rq->worker->metadb, rq->arena, rq->remote_id, &cache);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : reply_failure(rq, rc, "looking up the cache");
	json_object_set_new(json, "remote",
			    json_pack("{s:I, s:s, s:s++}", "id", (json_int_t)cache.id, "mode",
				      "cache", "url", cache.url, "/", row_text(d, "name")));
	return 0;
}

/* Adds `trust` to the included tags. Returns 0, or an error response's status. */
static int await_add_trust(struct request *rq, const json_t *json)
{
	json_t *tags = json_array(), *main_tag = json_object_get(json, "default_tag");
	int status;

	json_array_extend(tags, json_object_get(json, "tags"));
	json_array_extend(tags, json_object_get(json, "releases"));
	if (json_is_object(main_tag))
		json_array_append(tags, main_tag);
	status = await_api_trust_add(rq, tags, "version_id");
	json_decref(tags);
	return status;
}

int api_package_get(struct request *rq)
{
	json_t *d, *json, *part;
	unsigned wanted = 0;
	int status = api_query_words(rq, "Package", "include", part_names, PARTS, &wanted);

	if (status == 0)
		status = await_api_package(rq, &d);
	if (status != 0)
		return status;
	json = api_package_json(rq, d);
	if (rq->remote_id != 0)
		status = await_add_origin(rq, d, json);
	for (int i = 0; i < TRUST && status == 0; i++) {
		if ((wanted & (1u << i)) == 0)
			continue;
		status = await_load_included_part(rq, i, d, &part);
		if (status == 0)
			json_object_set_new(json, part_names[i], part);
	}
	if (status == 0 && (wanted & (1u << TRUST)) != 0)
		status = await_add_trust(rq, json);
	if (status == 0)
		return api_json_reply(rq, 200, json);
	json_decref(json);
	return status;
}
