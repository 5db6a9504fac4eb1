/* Parses dates, ranges and listings in responses, and the credentials file. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "proto/base/hex.h"
#include "proto/base/rfc3339.h"
#include "storage/bucket/bucket_private.h"

#define DIGITS "0123456789"
constexpr int DIGITS_MAX = 18; /* always fits into an int64_t */
#define BLANKS " \t\r"
constexpr int TOKEN_MAX = 4096; /* a continuation token */

int64_t s3_parse_time(const char *text)
{
	struct tm tm = {};
	const char *rest;
	int64_t seconds;

	if (text == NULL)
		return 0;
	if (rfc3339_parse(text, &seconds) != 0) {
		rest = strptime(text, "%a, %d %b %Y %H:%M:%S GMT", &tm);
		seconds = rest != NULL && *rest == '\0' ? timegm(&tm) : 0;
	}
	/* A date in 1970 comes from a store that does not know the time. */
	return seconds >= 365 * 86400 ? seconds : 0;
}

bool s3_printable(const char *text, size_t size)
{
	size_t len = 0;

	while (text[len] >= ' ' && text[len] <= '~')
		len++;
	return text[len] == '\0' && len > 0 && len < size;
}

void s3_parse_etag(const char *text, char etag[static BUCKET_ETAG_MAX])
{
	size_t len;

	if (text == NULL || !s3_printable(text, BUCKET_ETAG_MAX))
		text = "";
	text += strncmp(text, "W/", 2) == 0 ? 2 : 0;
	text += *text == '"';
	len = strcspn(text, "\"");
	memcpy(etag, text, len);
	etag[len] = '\0';
}

bool s3_parse_number(const char **text, char end, uint64_t *out)
{
	size_t digits = strspn(*text, DIGITS);

	if (digits == 0 || digits > DIGITS_MAX || (*text)[digits] != end)
		return false;
	*out = strtoull(*text, NULL, 10);
	*text += digits + 1;
	return true;
}

bool s3_parse_content_range(const char *text, uint64_t *first, uint64_t *last, uint64_t *total)
{
	if (text == NULL || strncasecmp(text, "bytes ", 6) != 0)
		return false;
	text += 6;
	return s3_parse_number(&text, '-', first) && s3_parse_number(&text, '/', last) &&
	       s3_parse_number(&text, '\0', total) && *first <= *last && *last < *total;
}

const char *s3_decode(struct arena *a, const char *text)
{
	char *key = arena_strdup(a, text), *out = key;

	for (; *text != '\0'; text++) {
		unsigned char byte = *text == '+' ? ' ' : (unsigned char)*text;

		if (*text == '%' && hex_decode(text + 1, 1, &byte) && byte != 0)
			text += 2;
		*out++ = byte != 0 ? (char)byte : '%';
	}
	*out = '\0';
	return key;
}

int64_t azure_sas_time(struct arena *a, const char *sas, const char *name)
{
	const char *text = strstr(arena_printf(a, "&%s", sas), arena_printf(a, "&%s=", name));

	if (text == NULL)
		return 0;
	text += strlen(name) + 2;
	text = s3_decode(a, arena_memdup(a, text, strcspn(text, "&")));
	/* The time of day, or only its seconds, may be omitted. */
	if (strlen(text) == strlen("2000-01-01"))
		text = arena_printf(a, "%sT00:00:00Z", text);
	else if (strlen(text) > 16 && text[16] != ':')
		text = arena_printf(a, "%.16s:00%s", text, text + 16);
	return s3_parse_time(text);
}

/* Makes room for the children with this name. */
static void start_page(struct arena *a, const struct xml *parent, const char *name,
		       struct bucket_page *out)
{
	size_t count = 0;

	for (const struct xml *e = parent->child; e != NULL; e = e->next)
		count += strcmp(e->name, name) == 0;
	*out = (struct bucket_page){
		.objects = arena_alloc(a, (count + 1) * sizeof(*out->objects))};
}

bool s3_is_archive_class(const char *name)
{
	return name != NULL && (strcmp(name, "Archive") == 0 || strcmp(name, "GLACIER") == 0 ||
				strcmp(name, "DEEP_ARCHIVE") == 0);
}

static bool add_object(struct bucket_page *page, const char *key, const char *size,
		       const char *modified, const char *etag, const char *class)
{
	struct bucket_object *object = &page->objects[page->count++];

	object->key = key;
	object->archive_class = s3_is_archive_class(class);
	object->modified = s3_parse_time(modified);
	s3_parse_etag(etag, object->etag);
	return s3_parse_number(&size, '\0', &object->size);
}

static bool is_below(const char *key, const char *prefix)
{
	return *key != '\0' && strncmp(key, prefix, strlen(prefix)) == 0;
}

bool s3_parse_listing(struct arena *a, const struct xml *root, const char *prefix, size_t skip,
		      const char *lead, struct bucket_page *out)
{
	bool encoded = strcmp(xml_text(root, "EncodingType"), "url") == 0;
	const char *token = xml_text(root, "NextContinuationToken");

	start_page(a, root, "Contents", out);
	for (const struct xml *e = root->child; e != NULL; e = e->next) {
		const char *key;

		if (strcmp(e->name, "Contents") != 0)
			continue;
		key = encoded ? s3_decode(a, xml_text(e, "Key")) : xml_text(e, "Key");
		if (!is_below(key, prefix) ||
		    !add_object(out, arena_printf(a, "%s%s", lead, key + skip),
				xml_text(e, "Size"), xml_text(e, "LastModified"),
				xml_text(e, "ETag"), xml_text(e, "StorageClass")))
			return false;
	}
	if (strcasecmp(xml_text(root, "IsTruncated"), "true") != 0)
		return true;
	out->next = arena_strdup(a, token);
	return *token != '\0' && strlen(token) <= TOKEN_MAX;
}

/* Only an empty NextMarker ends the listing. A page before it may have no blobs. */
bool azure_parse_listing(struct arena *a, const struct xml *root, const char *prefix,
			 size_t skip, const char *lead, struct bucket_page *out)
{
	const struct xml *blobs = xml_child(root, "Blobs");
	const char *token = xml_text(root, "NextMarker");

	if (blobs == NULL)
		return false;
	start_page(a, blobs, "Blob", out);
	for (const struct xml *e = blobs->child; e != NULL; e = e->next) {
		const struct xml *properties = xml_child(e, "Properties");
		const char *key = xml_text(e, "Name");

		if (strcmp(e->name, "Blob") != 0)
			continue;
		if (!is_below(key, prefix) ||
		    !add_object(out, arena_printf(a, "%s%s", lead, key + skip),
				xml_text(properties, "Content-Length"),
				xml_text(properties, "Last-Modified"),
				xml_text(properties, "Etag"),
				xml_text(properties, "AccessTier")))
			return false;
	}
	out->next = *token != '\0' ? arena_strdup(a, token) : NULL;
	return strlen(token) <= TOKEN_MAX;
}

/* Returns the value without blanks, quotes and a comment, or NULL if a quote is not closed. */
static const char *parse_value(struct arena *a, const char *text)
{
	const char *end;

	text += strspn(text, BLANKS);
	if (*text == '"' || *text == '\'') {
		end = strchr(text + 1, *text);
		if (end == NULL)
			return NULL;
		return arena_memdup(a, text + 1, (size_t)(end - text - 1));
	}
	for (end = text; *end != '\0'; end++)
		if (*end == '#' && end > text && strchr(BLANKS, end[-1]) != NULL)
			break;
	while (end > text && strchr(BLANKS, end[-1]) != NULL)
		end--;
	return arena_memdup(a, text, (size_t)(end - text));
}

/* Returns NULL or the reason. Other variables are ignored, so that an env file can be shared.
 */
static const char *parse_key_line(struct arena *a, const char *const *names, const char *line,
				  struct s3_keys *out)
{
	const char **values[] = {&out->id, &out->secret, &out->token};
	const char *rest, *value;
	size_t len;

	line += strspn(line, BLANKS);
	if (strncmp(line, "export", 6) == 0 && strspn(line + 6, BLANKS) > 0)
		line += 6 + strspn(line + 6, BLANKS);
	len = strcspn(line, BLANKS "=:");
	rest = line + len + strspn(line + len, BLANKS);
	for (size_t i = 0; i < countof(values); i++) {
		if (len != strlen(names[i]) || strncasecmp(line, names[i], len) != 0)
			continue;
		if (*rest != '=' && *rest != ':')
			return arena_printf(a, "expected '=' after %s", names[i]);
		value = parse_value(a, rest + 1);
		if (value == NULL)
			return arena_printf(a, "the value of %s has no closing quote",
					    names[i]);
		if (*value == '\0')
			return NULL;
		if (!s3_printable(value, KEY_VALUE_MAX))
			return arena_printf(a,
					    "the value of %s is too long or is not printable "
					    "ASCII; check for typographic quotes and invisible "
					    "characters",
					    names[i]);
		if (*values[i] != NULL && strcmp(*values[i], value) != 0)
			return arena_printf(a, "%s is set twice; keep only one set of keys",
					    names[i]);
		*values[i] = value;
	}
	return NULL;
}

const char *s3_parse_keys(struct arena *a, const struct bucket_dialect *dialect,
			  const char *text, struct s3_keys *out)
{
	char *rest = arena_strdup(a, text);

	*out = (struct s3_keys){};
	for (unsigned number = 1; rest != NULL; number++) {
		const char *why =
			parse_key_line(a, dialect->key_names, strsep(&rest, "\n"), out);

		if (why != NULL)
			return arena_printf(a, "line %u: %s", number, why);
	}
	return dialect->check_keys(a, out);
}
