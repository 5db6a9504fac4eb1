/*
 * Helpers for all parts of `sync`: reporting a change, and finding or creating a user's
 * account.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "metadb/credentials/identities.h"
#include "metadb/forges/sync/sync.h"
#include "proto/base/utf8.h"
#include "proto/model/name.h"

/* Names come from a file or a forge, and may contain newlines. */
static const char *one_line(struct arena *a, const char *text)
{
	size_t size = strlen(text) * ESCAPE_MAX + 1;
	char *line = arena_alloc(a, size);

	escape_line(line, size, text, strlen(text));
	return line;
}

bool sync_report(struct sync *s, enum sync_kind kind, const char *fmt, ...)
{
	static const char *const words[] = {"add",  "change", "change", "remove",
					    "skip", "skip",   "warning"};
	size_t *const counts[] = {&s->added,   &s->changed, &s->changed,
				  &s->removed, &s->skipped, &s->skipped};
	const char *line;
	va_list args;

	if (kind == SYNC_MARK)
		return !s->options->dry_run;
	va_start(args, fmt);
	line = arena_vprintf(s->arena, fmt, args);
	va_end(args);
	line = one_line(s->arena, arena_printf(s->arena, "%s %s", words[kind], line));
	if (s->tell != NULL)
		s->tell(s->tell_arg, kind, line);
	else
		puts(line);
	if (kind != SYNC_WARNING)
		++*counts[kind];
	if (kind == SYNC_SKIP || kind == SYNC_WARNING)
		json_object_set_new(s->warnings, line, json_true());
	if (kind == SYNC_LOWER || kind == SYNC_REMOVE) {
		if (s->tally != NULL)
			s->tally->gone++;
		json_object_set_new(s->lost, line, json_true());
	}
	return kind < SYNC_SKIP && !s->options->dry_run;
}

enum sync_kind sync_change_of(struct sync *s, const struct role_row *now, int role)
{
	if (now == NULL)
		return SYNC_ADD;
	if (s->tally != NULL)
		s->tally->had++;
	if (now->role == role)
		return s->forge == NULL || now->followed ? SYNC_SKIP : SYNC_MARK;
	if (now->role < role)
		return SYNC_CHANGE;
	return s->keeps ? SYNC_SKIP : SYNC_LOWER;
}

bool sync_should_remove(struct sync *s, bool followed)
{
	if (!s->options->prune && !(s->forge != NULL && followed))
		return false;
	if (s->tally != NULL)
		s->tally->had++;
	return !s->keeps;
}

void sync_drop_row(struct role_rows *rows, int64_t id)
{
	size_t kept = 0;

	for (size_t i = 0; i < rows->count; i++)
		if (rows->at[i].id != id)
			rows->at[kept++] = rows->at[i];
	rows->count = kept;
}

/* True if this login has not been reported as unknown before. */
static bool first_time(struct sync *s, const char *login)
{
	for (size_t i = 0; i < s->unknowns; i++)
		if (strcmp(s->unknown[i], login) == 0)
			return false;
	if (s->unknowns % 64 == 0) {
		const char **more =
			arena_alloc(s->arena, (s->unknowns + 64) * sizeof(*s->unknown));

		if (s->unknowns > 0)
			memcpy(more, s->unknown, s->unknowns * sizeof(*more));
		s->unknown = more;
	}
	s->unknown[s->unknowns++] = login;
	return true;
}

static int await_user(struct sync *s, const char *login, int64_t *id)
{
	const char *name = json_string_value(json_object_get(s->external_names, login));
	size_t len = strlen(login);
	bool first = first_time(s, login);
	int rc = 0;

	if (!s->options->create_users || !login_valid(login, len) || login_reserved(login)) {
		if (first)
			sync_report(s, SYNC_SKIP, "user %s: no such user", login);
		return ERR_NOT_FOUND;
	}
	if (first && !s->options->dry_run)
		rc = await_external_user_create(
			s->db, s->who, login, name == NULL ? login : name,
			json_string_value(json_object_get(s->email, login)), id);
	if (first && rc == 0)
		sync_report(s, SYNC_ADD, "user %s", login);
	return rc;
}

int await_sync_person(struct sync *s, const char *login, int64_t *id)
{
	struct account a;
	int rc = await_account_by_login(s->db, s->arena, login, &a);

	*id = 0;
	if (rc == ERR_NOT_FOUND)
		return await_user(s, login, id);
	if (rc == 0 && a.kind == ACCOUNT_ORGANIZATION) {
		sync_report(s, SYNC_SKIP, "user %s: the name belongs to an organization",
			    login);
		return ERR_NOT_FOUND;
	}
	if (rc == 0)
		*id = a.id;
	return rc;
}
