/* Runs a forge's reader and assembles its lists into a sync document. */
#include "metadb/forges/forge.h"

#include <string.h>

#include "metadb/forges/reader.h"
#include "proto/base/utf8.h"
#include "proto/model/name.h"

constexpr int OUTAGES_MAX = 5; /* more of them mean that the server is down */

const char *reader_text(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text == NULL ? "" : text;
}

void reader_warn(struct reader *r, const char *kind, const char *name, const char *text)
{
	const char *line = arena_printf(r->a, "%s %.200s: %s", kind, name, text);
	char valid[1024];

	escape_line(valid, sizeof(valid), line, strlen(line));
	json_array_append_new(r->warnings, json_string(valid));
}

bool reader_known(struct reader *r, const char *kind, const char *name, const char *field,
		  const char *value, const char *known)
{
	if (*value == '\0' ||
	    (strchr(value, ' ') == NULL && strstr(arena_printf(r->a, " %s ", known),
						  arena_printf(r->a, " %s ", value)) != NULL))
		return true;
	reader_warn(r, kind, name,
		    arena_printf(r->a, "the %s \"%.40s\" is unknown, and grants nothing", field,
				 value));
	return false;
}

int reader_skip(struct reader *r, int rc, const char *kind, const char *name)
{
	long status = fetch_status(r->f);

	if (rc == 0 || rc == -ECANCELED || status == 0 ||
	    (rc == ERR_UNAVAILABLE && ++r->outages > OUTAGES_MAX))
		return rc;
	/* A one-time import is all or nothing, except for blocked repositories. */
	if (r->forge == NULL && ((status != 403 && status != 451) || strcmp(kind, "team") == 0))
		return rc;
	reader_warn(r, kind, name,
		    arena_printf(r->a, "cannot read its roles, so they are left unchanged: %s",
				 fetch_error(r->f)));
	return 0;
}

/* A `deactivated` GitLab user is only dormant, and becomes active by signing in. An inactive
 * Gitea user cannot sign in. */
static bool suspended(const struct reader *r, const json_t *user)
{
	const char *state = reader_text(user, "state");

	return json_is_true(json_object_get(user, "prohibit_login")) ||
	       (r->shows_active && json_is_false(json_object_get(user, "active"))) ||
	       (*state != '\0' && strcmp(state, "active") != 0 &&
		strcmp(state, "deactivated") != 0);
}

const char *reader_person(struct reader *r, const json_t *user)
{
	const char *login = reader_text(user, "login");
	const json_t *id = json_object_get(user, "id");

	if (*login == '\0')
		login = reader_text(user, "username");
	login = login_fold(r->a, login, strlen(login));
	if (json_is_integer(id))
		json_object_set_new(
			r->subject, login,
			json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(id)));
	if (reader_known(r, "user", login, "state", reader_text(user, "state"),
			 "active deactivated blocked ldap_blocked banned "
			 "blocked_pending_approval") &&
	    !suspended(r, user) && json_object_get(r->suspended, login) == NULL)
		return login;
	json_object_set_new(r->suspended, login, json_string("member"));
	return NULL;
}

json_t *reader_roles(const json_t *by_name, const char *naming, const char *role_key)
{
	json_t *list = json_array(), *role;
	const char *name;

	json_object_foreach((json_t *)by_name, name, role)
		json_array_append_new(list,
				      json_pack("{s:s, s:O}", naming, name, role_key, role));
	return list;
}

/* Adds the forge's user ID to each entry of a list. */
static void add_subjects(const struct reader *r, json_t *people)
{
	json_t *each, *id;
	size_t i;

	json_array_foreach(people, i, each) {
		const char *login = reader_text(each, "login");

		id = json_object_get(r->subject, login_fold(r->a, login, strlen(login)));
		if (id != NULL)
			json_object_set(each, "forge_subject", id);
	}
}

static json_t *organization_json(const struct reader *r, const char *login)
{
	json_t *people = reader_roles(r->members, "login", "role"), *out, *each;
	size_t i;

	out = json_pack("{s:s, s:o, s:O, s:O, s:O, s:b}", "login", login, "members", people,
			"teams", r->teams, "repositories", r->repositories, "forge_warnings",
			r->warnings, "forge_partial", r->partial);
	if (r->forge == NULL)
		return out;
	json_object_set_new(out, "forge_id", json_integer(r->id));
	if (r->base != NULL)
		json_object_set_new(out, "forge_permission", json_string(r->base));
	add_subjects(r, people);
	if (json_array_size(r->warnings) > 0) { /* only a skipped team needs this list */
		people = reader_roles(r->suspended, "login", "role");
		add_subjects(r, people);
		json_object_set_new(out, "forge_suspended", people);
	}
	json_array_foreach(r->teams, i, each)
		add_subjects(r, json_object_get(each, "members"));
	json_array_foreach(r->repositories, i, each)
		add_subjects(r, json_object_get(each, "collaborators"));
	return out;
}

static int await_read_with(int (*await_read)(struct reader *), struct reader *r,
			   const char *login, json_t *organizations)
{
	int rc;

	r->subject = json_object();
	r->members = json_object();
	r->teams = json_array();
	r->repositories = json_array();
	r->warnings = json_array();
	r->suspended = json_object();
	rc = await_read(r);
	if (rc == 0)
		json_array_append_new(organizations, organization_json(r, login));
	json_decref(r->subject);
	json_decref(r->members);
	json_decref(r->teams);
	json_decref(r->repositories);
	json_decref(r->warnings);
	json_decref(r->suspended);
	return rc;
}

int await_forge_read(struct fetch *f, struct arena *a, const struct forge *forge,
		     json_t *organizations, json_t *users)
{
	static int (*const read[])(struct reader *) = {[FORGE_GITHUB] = await_reader_github,
						       [FORGE_GITEA] = await_reader_gitea,
						       [FORGE_GITLAB] = await_reader_gitlab};
	struct reader r = {.f = f,
			   .a = a,
			   .forge = forge,
			   .name = uri_escape(a, forge->name, ""),
			   .users = users};
	int rc = await_read_with(read[forge->kind], &r, forge->organization, organizations);

	/* An App finds the organization's current name by its ID. */
	if (rc == 0 && forge->app_id != 0)
		json_object_set_new(
			json_array_get(organizations, json_array_size(organizations) - 1),
			"forge_name", json_string(r.name));
	return rc;
}

int await_forge_import(struct fetch *f, struct arena *a, const char *login,
		       json_t *organizations)
{
	struct reader r = {.f = f, .a = a, .name = uri_escape(a, login, "")};

	return await_read_with(await_reader_github, &r, login, organizations);
}
