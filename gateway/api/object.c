/* Applies the naming rules of object.h to the columns of a row. */
#include "gateway/api/object.h"

#include <ctype.h>
#include <string.h>

#include "gateway/api/kept.h"
#include "gateway/api/urls.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/platform.h"
#include "metadb/credentials/tokens.h"
#include "metadb/packages/versions.h"
#include "proto/json/json_arena.h"
#include "proto/model/base64.h"

static const char *type_name(const struct account *a)
{
	if (a->kind == ACCOUNT_ROBOT)
		return "Bot";
	return a->kind == ACCOUNT_ORGANIZATION ? "Organization" : "User";
}

/* GitHub's opaque global id: type and number, encoded. */
static const char *node_id(struct request *rq, const struct account *a)
{
	const char *plain = arena_printf(rq->arena, "0%zu:%s%lld", strlen(type_name(a)),
					 type_name(a), (long long)a->id);

	return base64_encode(rq->arena, BASE64_STANDARD, plain, strlen(plain));
}

json_t *api_account_brief(struct request *rq, const struct account *a)
{
	const char *base = request_base_url(rq);
	const char *kind = a->kind == ACCOUNT_ORGANIZATION ? "orgs" : "users";
	json_t *json = json_pack(
		"{s:s, s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:b}", "login", a->login, "id",
		(json_int_t)a->id, "node_id", node_id(rq, a), "avatar_url",
		arena_printf(rq->arena, "%s/assets/avatars/%lld?v=" AVATAR_VERSION, base,
			     (long long)a->id),
		"gravatar_id", "", "url",
		arena_printf(rq->arena, "%s/api/v3/%s/%s", base, kind, a->login), "html_url",
		arena_printf(rq->arena, "%s%s", base, account_page_path(rq->arena, a->login)),
		"type", type_name(a), "site_admin", a->site_admin);

	api_urls_account(json, arena_printf(rq->arena, "%s/api/v3/users/%s", base, a->login));
	return json;
}

json_t *api_org_brief(struct request *rq, const struct account *a)
{
	json_t *json = json_pack("{s:o}", "description", api_json_maybe(a->description));

	api_urls_organization(json, arena_printf(rq->arena, "%s/api/v3/orgs/%s",
						 request_base_url(rq), a->login));
	json_object_update_missing_new(json, api_account_brief(rq, a));
	return json;
}

void api_repository_role_into(json_t *object, enum repository_role role)
{
	json_object_set_new(
		object, "permissions",
		json_pack("{s:b, s:b, s:b, s:b, s:b}", "pull", role >= REPOSITORY_READ,
			  "triage", role >= REPOSITORY_TRIAGE, "push", role >= REPOSITORY_WRITE,
			  "maintain", role >= REPOSITORY_MAINTAIN, "admin",
			  role >= REPOSITORY_ADMIN));
	json_object_set_new(object, "role_name", json_string(repository_role_name(role)));
}

static json_t *format_json(struct request *, const json_t *value)
{
	return json_incref((json_t *)value);
}

static json_t *format_url(struct request *rq, const json_t *path)
{
	const char *base = request_base_url(rq);
	size_t start = strlen(base), len = start + json_string_length(path);
	char *url = arena_alloc(rq->arena, len + 1);

	/* A list has hundreds of these, and json_sprintf() formats each twice. */
	memcpy(mempcpy(url, base, start), json_string_value(path), len - start);
	return json_stringn(url, len);
}

/* Reads USER_ROW() or ACCOUNT_ROW(). The ID is NULL if an outer join found no account. */
static json_t *format_account(struct request *rq, const json_t *row)
{
	struct account a = account_of(row);

	if (a.id == 0)
		return json_null();
	if (a.kind == ACCOUNT_ORGANIZATION && a.description != NULL)
		return api_org_brief(rq, &a);
	return api_account_brief(rq, &a);
}

static json_t *format_visibility(struct request *, const json_t *value)
{
	return json_string(visibility_name((enum visibility)json_integer_value(value)));
}

static json_t *format_visibilities(struct request *, const json_t *bits)
{
	json_t *list = json_array();

	for (int v = VISIBILITY_PRIVATE; v <= VISIBILITY_PUBLIC; v++)
		if (json_integer_value(bits) & 1 << v)
			json_array_append_new(list,
					      json_string(visibility_name((enum visibility)v)));
	return list;
}

static json_t *format_package_role(struct request *, const json_t *value)
{
	return json_string(role_name((enum role)json_integer_value(value)));
}

static json_t *format_role_name(struct request *, const json_t *value)
{
	return json_string(
		repository_role_name((enum repository_role)json_integer_value(value)));
}

static json_t *format_permission_name(struct request *, const json_t *value)
{
	return json_string(
		repository_permission_name((enum repository_role)json_integer_value(value)));
}

static json_t *format_repository_role(struct request *, const json_t *value)
{
	json_t *json = json_object();

	api_repository_role_into(json, (enum repository_role)json_integer_value(value));
	return json;
}

static json_t *format_scopes(struct request *, const json_t *bits)
{
	json_t *list = json_array();
	char names[256], *save = NULL;

	scope_names((unsigned)json_integer_value(bits), names, sizeof(names));
	for (char *name = strtok_r(names, ", ", &save); name != NULL;
	     name = strtok_r(NULL, ", ", &save))
		json_array_append_new(list, json_string(name));
	return list;
}

static json_t *format_token_kind(struct request *, const json_t *value)
{
	return json_string(token_kind_name((enum token_kind)json_integer_value(value)));
}

static json_t *format_json_text(struct request *, const json_t *text)
{
	return json_loads(json_string_value(text), 0, NULL);
}

static json_t *format_version_kind(struct request *, const json_t *value)
{
	return json_string(version_kinds[json_integer_value(value)]);
}

static json_t *format_platform(struct request *rq, const json_t *row)
{
	struct platform p = {json_string_value(json_array_get(row, 0)),
			     json_string_value(json_array_get(row, 1))};

	return platform_json(rq->arena, &p);
}

static json_t *format_platforms(struct request *rq, const json_t *text)
{
	json_t *list = format_json_text(rq, text), *row;
	size_t i;

	json_array_foreach(list, i, row) {
		json_t *platform = format_platform(rq, row);

		json_object_set(platform, "compressed_size", json_array_get(row, 2));
		json_array_set_new(list, i, platform);
	}
	return list;
}

/* Gateways have the same restore window as the keeper, which enforces it. */
static json_t *format_deletion(struct request *rq, const json_t *row)
{
	int64_t at = json_integer_value(json_array_get(row, 0));
	int64_t until = at + rq->worker->set->keeper_restore_window / 1000;
	json_t *id = json_array_get(row, 1), *deferred = json_array_get(row, 3), *by = NULL;

	if (!json_is_null(id))
		by = json_pack("{s:O, s:O}", "id", id, "login", json_array_get(row, 2));
	return json_pack("{s:s, s:O*, s:o?, s:O*, s:s?}", "deleted_at",
			 api_json_time(rq->arena, at), "deferred", deferred, "deleted_by", by,
			 "deleted_by_rule", json_array_get(row, 4), "restorable_until",
			 json_is_true(deferred) ? NULL : api_json_time(rq->arena, until));
}

static const struct {
	const char *name;
	json_t *(*convert)(struct request *rq, const json_t *value);
} formats[] = {
	{"json", format_json},
	{"json_text", format_json_text},
	{"url", format_url},
	{"token_kind", format_token_kind},
	{"scopes", format_scopes},
	{"user", format_account},
	{"account", format_account},
	{"visibility", format_visibility},
	{"visibilities", format_visibilities},
	{"package_role", format_package_role},
	{"role_name", format_role_name},
	{"permission_name", format_permission_name},
	{"repository_role", format_repository_role},
	{"version_kind", format_version_kind},
	{"platform", format_platform},
	{"platforms", format_platforms},
	{"deletion", format_deletion},
};

static json_t *convert(struct request *rq, const char *format, const json_t *value)
{
	size_t i = 0;

	if (isupper((unsigned char)*format))
		return api_kept_fields(format, value);
	while (strcmp(formats[i].name, format) != 0) {
		i++;
		assert(i < countof(formats));
	}
	return json_is_null(value) ? json_null() : formats[i].convert(rq, value);
}

/* Takes over `json`. An empty object adopts it, which saves copying its members. */
static void merge(json_t **object, json_t *json)
{
	if (json_object_size(*object) == 0 && json_is_object(json)) {
		json_decref(*object);
		*object = json;
	} else {
		json_object_update_new(*object, json);
	}
}

static void add_column(struct request *rq, json_t **object, const char *name, json_t *value)
{
	const char *format = strchr(name, ':');

	if (format == NULL)
		json_object_set_nocheck(*object, name, value);
	else if (format == name)
		merge(object, convert(rq, format + 1, value));
	else
		json_object_setn_new_nocheck(*object, name, (size_t)(format - name),
					     convert(rq, format + 1, value));
}

static void add_nested_column(struct request *rq, json_t *object, const char *name,
			      json_t *value)
{
	size_t len = strcspn(name, ".");
	json_t *inner = json_incref(json_object_getn(object, name, len));

	if (json_is_null(inner))
		return;
	if (inner == NULL)
		inner = json_is_null(value) ? json_null() : json_object();
	if (json_is_object(inner) && strchr(name + len + 1, '.') != NULL)
		add_nested_column(rq, inner, name + len + 1, value);
	else if (json_is_object(inner))
		add_column(rq, &inner, name + len + 1, value);
	json_object_setn_new_nocheck(object, name, len, inner);
}

json_t *api_object(struct request *rq, const json_t *row)
{
	json_t *object = json_object(), *value;
	const char *name;

	json_object_foreach((json_t *)row, name, value) {
		if (*name == '_')
			continue;
		if (strchr(name, '.') != NULL)
			add_nested_column(rq, object, name, value);
		else
			add_column(rq, &object, name, value);
	}
	return object;
}

json_t *api_objects(struct request *rq, const json_t *rows)
{
	json_t *list = json_array();

	for (size_t i = 0; i < json_array_size(rows); i++)
		json_array_append_new(list, api_object(rq, json_array_get(rows, i)));
	return list;
}

int api_objects_reply(struct request *rq, const struct api_page *page,
		      const struct db_page *found)
{
	return api_page_reply(rq, page, api_objects(rq, found->rows), found->total);
}

json_t *api_fields(struct request *rq, const json_t *body)
{
	json_t *fields = arena_own_json(rq->arena, json_object()), *value;
	const char *name;

	json_object_foreach((json_t *)body, name, value)
		if (!json_is_null(value) &&
		    json_object_get(api_params_fields(rq), name) != NULL)
			json_object_set(fields, name, value);
	return fields;
}

int api_failure(struct request *rq, int rc, const char *doing)
{
	return rc == ERR_NOT_FOUND ? reply_api_error(rq, 404, "Not Found")
				   : reply_failure(rq, rc, doing);
}
