/* The JSON form of the marker. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "metadb/transfer/marker.h"
#include "proto/base/uuid.h"

static bool copy_uuid(char out[static 37], const char *text)
{
	if (!uuid_valid(text))
		return false;
	memcpy(out, text, 37);
	return true;
}

/* An adoption continues above these numbers, so they must leave space for that. */
static bool in_range(json_int_t n)
{
	return n >= 0 && n < INT64_MAX - (INT64_C(1) << 48);
}

int marker_parse(struct slice text, struct marker *out)
{
	json_t *root = json_loadb(text.data, text.len, JSON_REJECT_DUPLICATES, NULL);
	json_int_t format, adoption, wal_end, gen;
	const char *cluster, *id, *token = NULL;
	bool valid = root != NULL &&
		     json_unpack(root, "{s:I, s:s, s:s, s:I, s:I, s:I, s?s}", "format", &format,
				 "cluster", &cluster, "id", &id, "adoption", &adoption,
				 "wal_end", &wal_end, "gen", &gen, "token", &token) == 0 &&
		     format == MARKER_FORMAT && copy_uuid(out->cluster, cluster) &&
		     copy_uuid(out->id, id) && in_range(adoption) && in_range(wal_end) &&
		     in_range(gen) && (token == NULL || copy_uuid(out->token, token));

	if (token == NULL)
		out->token[0] = '\0';
	if (valid)
		out->position = (struct wire_pg_position){adoption, wal_end, gen};
	json_decref(root);
	return valid ? 0 : ERR_SYNTAX;
}

struct slice marker_format(const struct marker *m, char text[static MARKER_TEXT_MAX])
{
	int len = snprintf(text, MARKER_TEXT_MAX,
			   "{\"format\": %d, \"cluster\": \"%s\", \"id\": \"%s\", "
			   "\"adoption\": %lld, \"wal_end\": %lld, \"gen\": %lld%s%s%s}",
			   MARKER_FORMAT, m->cluster, m->id, (long long)m->position.adoption,
			   (long long)m->position.wal_end, (long long)m->position.gen,
			   *m->token ? ", \"token\": \"" : "", m->token, *m->token ? "\"" : "");

	return (struct slice){text, (size_t)len};
}
