/* Parses the document from the top down. The first mistake is kept, with its place. */
#include "metadb/forges/sync/wanted.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "metadb/accounts/accounts.h"
#include "proto/base/spelling.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"
#include "proto/model/name.h"
#include "proto/model/source_url.h"

constexpr int TEXT_MAX = 1024;
constexpr int EMAIL_MAX_BYTES = 254;

struct reading {
	struct arena *arena;
	const char *why;     /* NULL: no mistake so far */
	const char *unknown; /* keys that were passed over, a line each */
	json_t *told;	     /* of these, "KIND.KEY" */
	bool api;	     /* mistakes become warnings */
	json_t *warnings;    /* of the current organization */
};

/* The keys of one kind of object. */
struct keys {
	const char *kind;
	const char *const *known; /* NULL behind the last */
};

#define KEYS(name, ...)                                                \
	static const char *const name##_known[] = {__VA_ARGS__, NULL}; \
	static const struct keys name = {#name, name##_known}

KEYS(document_keys, "format", "organizations");
KEYS(organization_keys, "login", "members", "teams", "repositories", "forge_permission",
     "forge_id", "forge_partial", "forge_suspended", "forge_warnings");
KEYS(team_keys, "slug", "name", "description", "privacy", "parent", "members", "forge_id",
     "forge_partial");
KEYS(repository_keys, "name", "visibility", "description", "homepage", "source_url",
     "collaborators", "teams", "forge_id");
KEYS(member_keys, "login", "role", "email", "forge_subject");
KEYS(collaborator_keys, "login", "permission", "email", "forge_subject");
KEYS(team_role_keys, "slug", "permission");

static void mistake(struct reading *r, const char *place, const char *what)
{
	if (r->api)
		json_array_append_new(r->warnings, json_sprintf("%s: %s", place, what));
	else if (r->why == NULL)
		r->why = arena_printf(r->arena, "%s: %s", place, what);
}

static const char *below(struct reading *r, const char *place, const char *key)
{
	return *place == '\0'
		       ? key
		       : arena_printf(r->arena, "%s%s%s", place, r->api ? ": " : ".", key);
}

/* A copy of at most `bytes` bytes and `characters` characters of valid UTF-8. */
static const char *truncated(struct reading *r, const char *text, size_t bytes,
			     size_t characters)
{
	size_t len = 0;

	while (text[len] != '\0' && characters-- > 0 && len + utf8_length(text + len) <= bytes)
		len += utf8_length(text + len);
	return arena_memdup(r->arena, text, len);
}

/* For messages: a file has `place`, but an API's object is found by its name. */
static const char *place_of(struct reading *r, const char *place, const char *kind,
			    const json_t *name)
{
	if (!r->api)
		return place;
	return arena_printf(
		r->arena, "%s %s", kind,
		json_string_length(name) == 0
			? "without a name"
			: truncated(r, json_string_value(name), TEXT_MAX, 2 * TEAM_NAME_MAX));
}

/*
 * A misspelt key would silently leave a part out, so it is refused. Other unknown keys may be
 * there for other programs, such as GitHub's "permissions" beside "permission"; each is
 * reported once.
 */
static void check_key(struct reading *r, const char *place, const json_t *object,
		      const char *key, const struct keys *keys)
{
	const char *id = arena_printf(r->arena, "%s.%s", keys->kind, key);

	for (const char *const *known = keys->known; *known != NULL; known++)
		if (strcmp(*known, key) == 0)
			return;
	for (const char *const *known = keys->known; *known != NULL; known++)
		if (spelling_close(key, *known) && json_object_get(object, *known) == NULL)
			mistake(r, below(r, place, key),
				arena_printf(r->arena, "unknown key; did you mean \"%s\"?",
					     *known));
	if (json_object_get(r->told, id) != NULL)
		return;
	json_object_set_new(r->told, id, json_true());
	r->unknown = arena_printf(r->arena, "%s%s: unknown key, ignored\n", r->unknown,
				  below(r, place, key));
}

static void check_keys(struct reading *r, const char *place, const json_t *object,
		       const struct keys *keys)
{
	void *at = json_object_iter((json_t *)object);

	for (; at != NULL; at = json_object_iter_next((json_t *)object, at))
		check_key(r, place, object, json_object_iter_key(at), keys);
}

/* "a list", for messages */
static const char *kind_of(const json_t *value)
{
	static const char *const kinds[] = {
		[JSON_OBJECT] = "an object", [JSON_ARRAY] = "a list",
		[JSON_STRING] = "a string",  [JSON_INTEGER] = "a number",
		[JSON_REAL] = "a number",    [JSON_TRUE] = "true",
		[JSON_FALSE] = "false",	     [JSON_NULL] = "null",
	};

	return kinds[json_typeof(value)];
}

/* Two entries with one name must be equal: otherwise each run would undo one of them. Returns
 * false if they differ. */
static bool check_once(struct reading *r, json_t *seen, const char *place, const char *name,
		       const json_t *one)
{
	const json_t *first = json_object_get(seen, name);

	if (first == NULL)
		json_object_set(seen, name, (json_t *)one);
	if (first == NULL || json_equal(first, one))
		return true;
	mistake(r, place,
		r->api ? "another entry has the same name"
		       : arena_printf(
				 r->arena,
				 "%s is listed twice with different values; remove one entry",
				 name));
	return false;
}

/* A text of at most `max` bytes; NULL when there is none. */
static const char *text_of(struct reading *r, const char *place, const json_t *object,
			   const char *key, size_t max)
{
	const json_t *value = json_object_get(object, key);

	if (value == NULL || json_is_null(value))
		return NULL;
	if (!json_is_string(value)) {
		mistake(r, below(r, place, key),
			arena_printf(r->arena, "must be a string, not %s; write \"%s\": \"…\"",
				     kind_of(value), key));
		return NULL;
	}
	if (json_string_length(value) > max) {
		mistake(r, below(r, place, key),
			arena_printf(r->arena, "is longer than %zu bytes", max));
		return NULL;
	}
	return arena_strdup(r->arena, json_string_value(value));
}

/* A file's description must fit; an API's is truncated. */
static const char *description_of(struct reading *r, const char *place, const json_t *object,
				  size_t max)
{
	const json_t *value = json_object_get(object, "description");

	if (!r->api || json_string_length(value) <= max)
		return text_of(r, place, object, "description", max);
	mistake(r, place, arena_printf(r->arena, "description truncated to %zu bytes", max));
	return truncated(r, json_string_value(value), max, max);
}

/* A required word, without blanks around it. */
static const char *required_text(struct reading *r, const char *place, const json_t *object,
				 const char *key, size_t max)
{
	const char *text = text_of(r, place, object, key, max);
	size_t len;

	text = text == NULL ? "" : text + strspn(text, " \t\r\n");
	for (len = strlen(text); len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL;)
		len--;
	if (len == 0)
		mistake(r, below(r, place, key), "is missing");
	return arena_memdup(r->arena, text, len);
}

static const char *element(struct reading *r, const char *place, const char *key, size_t i)
{
	return arena_printf(r->arena, "%s[%zu]", below(r, place, key), i);
}

/* A list of objects, NULL when there is none. `naming`: the key that each needs. */
static const json_t *list_of(struct reading *r, const char *place, const json_t *object,
			     const char *key, const char *naming, const struct keys *keys)
{
	const json_t *list = json_object_get(object, key), *each;
	size_t i;

	if (list == NULL || json_is_null(list))
		return NULL;
	if (!json_is_array(list)) {
		mistake(r, below(r, place, key),
			arena_printf(
				r->arena,
				"must be a list of objects, not %s; write [{\"%s\": \"…\"}]",
				kind_of(list), naming));
		return NULL;
	}
	json_array_foreach(list, i, each) {
		if (json_is_object(each))
			check_keys(r, element(r, place, key, i), each, keys);
		else
			mistake(r, element(r, place, key, i),
				arena_printf(r->arena,
					     "must be an object, not %s; write {\"%s\": \"…\"}",
					     kind_of(each), naming));
	}
	return r->why == NULL ? list : NULL;
}

/* 0 or 1 for the first or second word, in any letter case; −1: missing or refused. */
static int word_of(struct reading *r, const char *place, const json_t *object, const char *key,
		   const char *first, const char *second)
{
	const char *text = text_of(r, place, object, key, TEXT_MAX);

	if (text == NULL || strcasecmp(text, first) == 0)
		return text == NULL ? -1 : 0;
	if (strcasecmp(text, second) == 0)
		return 1;
	mistake(r, below(r, place, key),
		arena_printf(r->arena, "must be %s or %s", first, second));
	return -1;
}

static int team_role_of(struct reading *r, const char *place, const json_t *object)
{
	return word_of(r, place, object, "role", "member", "maintainer") == 1 ? TEAM_MAINTAINER
									      : TEAM_MEMBER;
}

static int membership_of(struct reading *r, const char *place, const json_t *object)
{
	return word_of(r, place, object, "role", "member", "admin") == 1 ? MEMBERSHIP_OWNER
									 : MEMBERSHIP_MEMBER;
}

static const char *lowered(struct reading *r, const char *text)
{
	char *out = arena_strdup(r->arena, text);

	for (char *c = out; *c != '\0'; c++)
		*c = (char)tolower((unsigned char)*c);
	return out;
}

static int permission_of(struct reading *r, const char *place, const json_t *object)
{
	const char *text = lowered(r, required_text(r, place, object, "permission", TEXT_MAX));
	enum repository_role role = REPOSITORY_NONE;

	if (repository_role_parse(text, &role) == 0)
		return role;
	if (*text != '\0')
		mistake(r, below(r, place, "permission"),
			"must be pull, triage, push, maintain or admin");
	return *text == '\0' ? ROLE_UNKNOWN : REPOSITORY_NONE;
}

/* `key` of an object: names under `naming`, and their roles. */
static void read_roles(struct reading *r, const char *place, const json_t *object,
		       const char *key, const struct keys *keys,
		       int (*role_of)(struct reading *, const char *, const json_t *),
		       struct wanted_roles *out)
{
	const char *naming = keys->known[0];
	const json_t *list = list_of(r, place, object, key, naming, keys), *each;
	json_t *seen;
	size_t i;

	if (list == NULL)
		return;
	seen = json_object();
	out->at = arena_alloc(r->arena, (json_array_size(list) + 1) * sizeof(*out->at));
	json_array_foreach(list, i, each) {
		const char *here = place_of(r, element(r, place, key, i), below(r, place, key),
					    json_object_get(each, naming));
		const char *name = required_text(r, here, each, naming, TEXT_MAX);

		name = login_fold(r->arena, name, strlen(name));
		if (!check_once(r, seen, here, name, each))
			continue;
		out->at[out->count++] = (struct wanted_role){
			.name = name,
			.role = role_of(r, here, each),
			.email = text_of(r, here, each, "email", EMAIL_MAX_BYTES),
			.subject = text_of(r, here, each, "forge_subject", TEXT_MAX)};
	}
	json_decref(seen);
}

/* Truncates an API's team name. The ID keeps apart names that differ only at the end. */
static const char *fit_team_name(struct reading *r, const char *place,
				 const struct wanted_team *team)
{
	const char *name;

	if (!r->api || utf8_count(team->name) <= TEAM_NAME_MAX)
		return team->name;
	name = arena_printf(r->arena, "%s-%lld",
			    truncated(r, team->name, TEXT_MAX, TEAM_NAME_MAX - 21),
			    (long long)team->forge_id);
	mistake(r, place, arena_printf(r->arena, "name truncated to %s", name));
	return name;
}

static void read_team(struct reading *r, const char *place, const json_t *object,
		      struct wanted_team *out)
{
	/* An API's slug is only a key: the database derives its own from the name. */
	size_t max = r->api ? TEXT_MAX : TEAM_NAME_MAX;

	out->forge_id = json_integer_value(json_object_get(object, "forge_id"));
	out->partial = r->api && json_is_true(json_object_get(object, "forge_partial"));
	out->slug = required_text(r, place, object, "slug", max);
	out->name = text_of(r, place, object, "name", 4 * max);
	if (out->name == NULL)
		out->name = out->slug;
	out->name = fit_team_name(r, place, out);
	out->description = description_of(r, place, object, TEXT_MAX);
	out->moves = json_object_get(object, "parent") != NULL;
	out->parent = text_of(r, place, object, "parent", max);
	out->secret = word_of(r, place, object, "privacy", "closed", "secret");
	read_roles(r, place, object, "members", &member_keys, team_role_of, &out->members);
}

static void read_repository(struct reading *r, const char *place, const json_t *object,
			    struct wanted_repository *out)
{
	const char *visibility = text_of(r, place, object, "visibility", TEXT_MAX);
	struct repository_fields *f = &out->fields;

	f->name = required_text(r, place, object, "name", SOURCE_REPOSITORY_MAX);
	if (!source_repository_valid(f->name, strlen(f->name))) {
		mistake(r, below(r, place, "name"),
			"must be a valid repository name, such as web-site");
		f->name = "";
	}
	f->description = description_of(r, place, object, REPOSITORY_DESCRIPTION_MAX);
	f->homepage = text_of(r, place, object, "homepage", REPOSITORY_HOMEPAGE_MAX);
	f->url = f->source = text_of(r, place, object, "source_url", SOURCE_URL_MAX);
	if (f->url != NULL && *f->url != '\0' &&
	    source_url_normalise(r->arena, f->url, strlen(f->url), &f->source) < 0) {
		mistake(r, below(r, place, "source_url"),
			"must be a repository URL, such as https://git.example/acme/web");
		f->url = f->source = NULL;
	}
	if (visibility != NULL)
		f->visibility = &out->visibility;
	if (visibility != NULL &&
	    visibility_parse(lowered(r, visibility), &out->visibility) < 0) {
		mistake(r, below(r, place, "visibility"),
			"must be private, internal or public");
		out->visibility = VISIBILITY_PRIVATE;
	}
	read_roles(r, place, object, "collaborators", &collaborator_keys, permission_of,
		   &out->people);
	read_roles(r, place, object, "teams", &team_role_keys, permission_of, &out->teams);
	out->forge_id = json_integer_value(json_object_get(object, "forge_id"));
}

/* none, read, write or admin; −1 without one. */
static int base_role_of(struct reading *r, const char *place, const json_t *object)
{
	const char *text = text_of(r, place, object, "forge_permission", TEXT_MAX);
	enum repository_role role = REPOSITORY_NONE;

	if (text == NULL)
		return -1;
	if (strcmp(text, "none") == 0 || repository_role_parse(text, &role) == 0)
		return role;
	mistake(r, below(r, place, "forge_permission"), "must be none, read, write or admin");
	return REPOSITORY_NONE;
}

static void read_teams(struct reading *r, const char *place, const json_t *object,
		       struct wanted_organization *out)
{
	const json_t *list = list_of(r, place, object, "teams", "slug", &team_keys), *each;
	json_t *seen;
	size_t i;

	if (list == NULL)
		return;
	seen = json_object();
	out->teams = json_array_size(list);
	out->team = arena_alloc(r->arena, (out->teams + 1) * sizeof(*out->team));
	json_array_foreach(list, i, each) {
		const char *here = place_of(r, element(r, place, "teams", i), "team",
					    json_object_get(each, "slug"));

		read_team(r, here, each, &out->team[i]);
		check_once(r, seen, here, out->team[i].slug, each);
	}
	json_decref(seen);
}

static void read_repositories(struct reading *r, const char *place, const json_t *object,
			      struct wanted_organization *out)
{
	const json_t *list =
		list_of(r, place, object, "repositories", "name", &repository_keys);
	const json_t *each;
	json_t *seen;
	size_t i;

	if (list == NULL)
		return;
	seen = json_object();
	out->repositories = json_array_size(list);
	out->repository =
		arena_alloc(r->arena, (out->repositories + 1) * sizeof(*out->repository));
	json_array_foreach(list, i, each) {
		const char *here = place_of(r, element(r, place, "repositories", i),
					    "repository", json_object_get(each, "name"));
		struct wanted_repository *one = &out->repository[i];

		read_repository(r, here, each, one);
		if (*one->fields.name != '\0' &&
		    !check_once(r, seen, here, lowered(r, one->fields.name), each))
			one->fields.name = "";
		if (*one->fields.name == '\0' && one->forge_id == 0)
			out->partial = true; /* it could be any of them */
	}
	json_decref(seen);
}

static void read_organizations(struct reading *r, const json_t *document, struct wanted *out)
{
	const json_t *list =
		list_of(r, "", document, "organizations", "login", &organization_keys);
	const json_t *each;
	json_t *seen;
	size_t i;

	if (list == NULL) {
		mistake(r, "organizations", "is missing; write [{\"login\": \"…\"}]");
		return;
	}
	seen = json_object();
	out->organizations = json_array_size(list);
	out->organization =
		arena_alloc(r->arena, (out->organizations + 1) * sizeof(*out->organization));
	json_array_foreach(list, i, each) {
		struct wanted_organization *o = &out->organization[i];
		const char *place = place_of(r, element(r, "", "organizations", i),
					     "organization", json_object_get(each, "login"));
		const char *login =
			required_text(r, place, each, "login", ORGANIZATION_NAME_MAX);

		o->login = login_fold(r->arena, login, strlen(login));
		if (r->api) {
			o->partial = json_is_true(json_object_get(each, "forge_partial"));
			o->warnings = r->warnings =
				json_copy(json_object_get(each, "forge_warnings"));
			arena_own_json(r->arena, o->warnings);
			read_roles(r, place, each, "forge_suspended", &member_keys,
				   membership_of, &o->suspended);
		}
		check_once(r, seen, place, o->login, each);
		read_roles(r, place, each, "members", &member_keys, membership_of, &o->members);
		read_teams(r, place, each, o);
		read_repositories(r, place, each, o);
		o->base_role = base_role_of(r, place, each);
	}
	json_decref(seen);
}

/* 1, however a program wrote it. */
static bool is_one(const json_t *value)
{
	return json_number_value(value) == 1 ||
	       (json_is_string(value) && strcmp(json_string_value(value), "1") == 0);
}

int wanted_read(struct arena *a, const json_t *document, struct wanted *out, const char **why)
{
	struct reading r = {.arena = a, .unknown = "", .told = json_object()};

	memset(out, 0, sizeof(*out));
	if (!json_is_object(document))
		mistake(&r, "the document",
			"must be an object, such as {\"format\": 1, \"organizations\": […]}");
	check_keys(&r, "", document, &document_keys);
	if (!is_one(json_object_get(document, "format")))
		mistake(&r, "format", "must be 1; write \"format\": 1");
	if (r.why == NULL)
		read_organizations(&r, document, out);
	json_decref(r.told);
	out->unknown = r.unknown;
	*why = r.why;
	return r.why == NULL ? 0 : ERR_SYNTAX;
}

void wanted_read_api(struct arena *a, const json_t *document, struct wanted *out)
{
	struct reading r = {.arena = a, .unknown = "", .api = true};

	*out = (struct wanted){.unknown = ""};
	read_organizations(&r, document, out);
}
