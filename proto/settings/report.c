/* Lists the settings without their secrets, which therefore never leave the process. */
#include "proto/settings/report.h"

#include <string.h>

#include "proto/base/utf8.h"
#include "proto/settings/confine.h"
#include "proto/settings/rows.h"

/* so that the report of a storage daemon fits in an announcement */
constexpr int VALUE_MAX = 1024;

/*
 * A connection string is hidden completely, because a password with an unescaped character is
 * parsed as a host or database name. A URL loses its user, password and path.
 */
static const char *redact(struct arena *a, const struct setting_row *row, const char *value)
{
	const char *host = strstr(value, "://"), *at;
	int scheme, len;

	if (*value != '\0' && setting_row_secret(row) && row->form != form_proxy)
		return "***";
	if (host == NULL || row->form == form_bucket_url || row->form == form_origins)
		return value;
	host += 3;
	scheme = (int)(host - value);
	at = strrchr(host, '@');
	host = at != NULL ? at + 1 : host;
	len = (int)strcspn(host, "/?#");
	return arena_printf(a, "%.*s%s%.*s%s", scheme, value, at != NULL ? "***@" : "", len,
			    host, strlen(host + len) > 1 ? "/***" : "");
}

char *settings_report(enum setting_readers reader)
{
	struct arena *a = arena_new();
	char *lines, value[VALUE_MAX];
	size_t size;
	FILE *out = open_memstream(&lines, &size);

	if (out == NULL)
		fatal("out of memory listing the settings");
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];
		const void *member = (const char *)settings() + row->offset;

		if ((row->readers & reader) == 0)
			continue;
		fprintf(out, "%s=", row->key);
		if (row->kind == SETTING_KIND_TEXT) {
			const char *text = redact(a, row, *(const char *const *)member);
			size_t len = escape_line(value, sizeof(value), text, strlen(text));

			fprintf(out, "%s%s", value, len < strlen(text) ? "…" : "");
		} else {
			setting_row_print(out, row);
		}
		fputc('\n', out);
	}
	fprintf(out, "confinement.state=%s\nprocess.version=" PACKHOUSE_VERSION "\n",
		confine_state());
	fclose(out);
	arena_free(a);
	return lines;
}
