/*
 * Lists the forges in the keeper.forges file and in the database, and reads the token files.
 * All are read for every sync, so changes take effect without a restart.
 */
#include <string.h>
#include <strings.h>

#include "metadb/accounts/forges.h"
#include "metadb/core/query.h"
#include "metadb/forges/forge.h"
#include "proto/base/plain_text.h"
#include "proto/base/spelling.h"
#include "proto/json/json_text.h"
#include "proto/model/name.h"
#include "proto/settings/settings.h"

constexpr int FILE_MAX = 1 << 20;
constexpr int TOKEN_MAX = 4096;
constexpr int TEXT_MAX = 1024;

static const char *const keys[] = {"organization", "kind",   "url",	    "name",
				   "id",	   "issuer", "same_logins", "token_file"};
#define KEYS countof(keys)

struct reading {
	struct arena *arena;
	const char *why; /* the first error */
};

static void record_error(struct reading *r, size_t i, const char *key, const char *what)
{
	if (r->why == NULL)
		r->why = arena_printf(r->arena, "forges[%zu].%s: %s", i, key, what);
}

/* Returns "" if the key is absent. */
static const char *text_of(struct reading *r, size_t i, const json_t *entry, const char *key)
{
	const json_t *value = json_object_get(entry, key);

	if (value == NULL)
		return "";
	if (!json_is_string(value) || json_string_length(value) > TEXT_MAX)
		record_error(r, i, key, "must be a string of at most 1024 bytes");
	return r->why != NULL ? "" : arena_strdup(r->arena, json_string_value(value));
}

static void check_keys(struct reading *r, size_t i, const json_t *entry)
{
	void *at = json_object_iter((json_t *)entry);

	for (; at != NULL; at = json_object_iter_next((json_t *)entry, at)) {
		const char *key = json_object_iter_key(at), *meant = NULL;
		bool known = false;

		for (size_t k = 0; k < KEYS; k++) {
			known = known || strcmp(keys[k], key) == 0;
			if (spelling_close(key, keys[k]))
				meant = keys[k];
		}
		if (!known)
			record_error(r, i, key,
				     meant == NULL
					     ? "unknown key"
					     : arena_printf(r->arena,
							    "unknown key; did you mean %s?",
							    meant));
	}
}

static enum forge_kind kind_of(struct reading *r, size_t i, const json_t *entry)
{
	static const char *const kinds[] = {"github", "gitea", "gitlab"};
	const char *text = text_of(r, i, entry, "kind");

	if (strcasecmp(text, "forgejo") == 0)
		return FORGE_GITEA;
	for (size_t k = 0; k < countof(kinds); k++)
		if (strcasecmp(text, kinds[k]) == 0)
			return (enum forge_kind)k;
	record_error(r, i, "kind", "must be github, gitea, forgejo or gitlab");
	return FORGE_GITHUB;
}

/* Returns the API's URL. The file may contain either that or the server's URL. */
static const char *url_of(struct reading *r, size_t i, const json_t *entry,
			  enum forge_kind kind)
{
	static const char *const path[] = {
		[FORGE_GITHUB] = "", [FORGE_GITEA] = "/api/v1", [FORGE_GITLAB] = "/api/v4"};
	const char *text = text_of(r, i, entry, "url");
	size_t len = strlen(text), end = strlen(path[kind]);

	if (*text == '\0' && kind == FORGE_GITHUB)
		return "https://api.github.com";
	if ((strncmp(text, "https://", 8) != 0 && strncmp(text, "http://", 7) != 0) ||
	    strpbrk(text, " ?#@") != NULL)
		record_error(r, i, "url", "must be a URL, such as https://gitlab.example.org");
	while (len > 0 && text[len - 1] == '/')
		len--;
	if (len >= end && strncmp(text + len - end, path[kind], end) == 0)
		len -= end;
	return arena_printf(r->arena, "%.*s%s", (int)len, text, path[kind]);
}

/* HOST/NAME, without a port. */
static const char *place_of(struct arena *a, const struct forge *f)
{
	const char *host = strstr(f->url, "://");

	host = host == NULL ? f->url : host + 3;
	return arena_printf(a, "%.*s/%s", (int)strcspn(host, ":/"), host, f->name);
}

static void read_entry(struct reading *r, size_t i, const json_t *entry, struct forge *out)
{
	const json_t *same_logins = json_object_get(entry, "same_logins");
	const json_t *id = json_object_get(entry, "id");
	const char *login;

	check_keys(r, i, entry);
	login = text_of(r, i, entry, "organization");
	out->organization = login_fold(r->arena, login, strlen(login));
	if (!organization_name_valid(out->organization, strlen(out->organization)))
		record_error(r, i, "organization",
			     "must be the name of an organization in this registry");
	out->kind = kind_of(r, i, entry);
	out->url = url_of(r, i, entry, out->kind);
	out->name = text_of(r, i, entry, "name");
	if (*out->name == '\0')
		out->name = out->organization;
	out->id = json_integer_value(id);
	if (id != NULL && out->id <= 0)
		record_error(r, i, "id", "must be a positive number, without quotes");
	out->issuer = text_of(r, i, entry, "issuer");
	out->same_logins = json_is_true(same_logins);
	if (same_logins != NULL && !json_is_null(same_logins) && !json_is_boolean(same_logins))
		record_error(r, i, "same_logins", "must be true or false, without quotes");
	if (*out->issuer == '\0' && !out->same_logins)
		record_error(
			r, i, "issuer",
			"is required to match forge users to accounts. Set it to the URL of "
			"the identity provider that users sign in with, or set "
			"\"same_logins\": true if every user has the same username in both "
			"systems");
	out->token_file = text_of(r, i, entry, "token_file");
	if (*out->token_file == '\0')
		record_error(r, i, "token_file",
			     "is required; set it to a file that contains only the token");
	out->place = place_of(r->arena, out);
}

static void read_entries(struct reading *r, const json_t *document, struct forge_list *out)
{
	const json_t *list = json_object_get(document, "forges"), *each;
	size_t i;

	if (!json_is_array(list)) {
		r->why = "expected a list of forges, such as {\"forges\": [{\"organization\": "
			 "\"acme\", …}]}";
		return;
	}
	out->at = arena_alloc(r->arena, (json_array_size(list) + 1) * sizeof(*out->at));
	json_array_foreach(list, i, each) {
		read_entry(r, i, each, &out->at[i]);
		for (size_t k = 0; k < i; k++)
			if (strcmp(out->at[k].organization, out->at[i].organization) == 0)
				record_error(
					r, i, "organization",
					"is listed more than once; an organization can have "
					"only one forge");
	}
	out->count = r->why == NULL ? json_array_size(list) : 0;
}

static int read_file(struct arena *a, const char *path, struct forge_list *out,
		     const char **why)
{
	struct reading r = {.arena = a};
	struct slice text;
	json_t *document;
	int rc = plain_text_file(a, path, FILE_MAX, &text, why);

	if (rc < 0)
		return rc;
	rc = json_text_parse(a, text, JSON_REJECT_DUPLICATES, &document, why);
	if (rc < 0)
		return rc;
	read_entries(&r, document, out);
	*why = r.why;
	return r.why == NULL ? 0 : ERR_SYNTAX;
}

int await_forge_list(struct metadb *db, struct arena *a, struct forge_list *out)
{
	const char *path = settings()->keeper_forges;
	struct forge_list file = {};
	json_t *rows, *row;
	size_t i;
	int rc = await_github_organizations(db, a, &rows);

	*out = (struct forge_list){};
	if (rc < 0)
		return rc;
	if (*path != '\0')
		out->file_rc = read_file(a, path, &file, &out->file_error);
	out->at = arena_alloc(a, (json_array_size(rows) + file.count + 1) * sizeof(*out->at));
	json_array_foreach(rows, i, row) {
		struct forge *f = &out->at[out->count++];

		*f = (struct forge){.organization = row_text(row, "login"),
				    .kind = FORGE_GITHUB,
				    .url = row_text(row, "api_url"),
				    .name = row_text(row, "name"),
				    .id = row_int(row, "github_id"),
				    .issuer = row_text(row, "issuer"),
				    .app_id = row_int(row, "app_id"),
				    .app_key = row_text(row, "private_key")};
		f->place = place_of(a, f);
	}
	for (i = 0; i < file.count; i++)
		if (forge_list_find(out, file.at[i].organization) == NULL)
			out->at[out->count++] = file.at[i];
	return 0;
}

const struct forge *forge_list_find(const struct forge_list *list, const char *organization)
{
	for (size_t i = 0; i < list->count; i++)
		if (strcmp(list->at[i].organization, organization) == 0)
			return &list->at[i];
	return NULL;
}

/* The first line that is not empty, without surrounding blanks. */
static const char *trimmed(struct arena *a, const char *text)
{
	size_t len;

	text += strspn(text, " \t\r\n");
	len = strcspn(text, "\r\n");
	while (len > 0 && (text[len - 1] == ' ' || text[len - 1] == '\t'))
		len--;
	return arena_memdup(a, text, len);
}

int forge_token_check(struct arena *a, const char *text, const char **out, const char **why)
{
	*out = trimmed(a, text);
	for (const char *c = *out; *c != '\0'; c++) {
		if (*c <= ' ' || *c > '~') {
			*why = "is not a valid token; it must contain only printable ASCII "
			       "characters without spaces";
			return ERR_SYNTAX;
		}
	}
	return 0;
}

int forge_token_read(struct arena *a, const char *path, const char **out, const char **why)
{
	struct slice text;
	int rc = plain_text_file(a, path, TOKEN_MAX, &text, why);

	if (rc == 0)
		rc = forge_token_check(a, text.data, out, why);
	if (rc == 0 && **out == '\0') {
		*why = "is empty; it must contain the token and nothing else";
		rc = ERR_SYNTAX;
	}
	return rc;
}
