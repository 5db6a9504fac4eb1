/*
 * Loads a few columns of a dump's COPY blocks into sorted arrays and joins them, so that a
 * backup can be verified without a PostgreSQL server:
 *
 *   manifest ─▶ manifest_child ─▶ manifest ─▶ manifest_blob ─▶ blob ─▶ chunk ─▶ stored chunk
 *
 * Columns are found by name, so dumps of all releases can be read.
 */
#include "metadb/cli/verify_images.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "proto/base/hex.h"
#include "proto/model/digest.h"

constexpr int COLUMNS_MAX = 128;
constexpr int NESTING_MAX = 256; /* far more levels of indexes than a push may have */

enum table { ACCOUNT, PACKAGE, MANIFEST, LAYER, CHILD, TAG, BLOB, CHUNK, STORED, TABLES };

/* The member of struct row that a column fills. Older dumps have no column for OBJECT. */
enum role { UNUSED, ID, DIGEST, REF, SIZE, NAME, GONE, OBJECT, ROLES };

/* In ascending severity. */
enum state { UNKNOWN, COMPLETE, IN_BUCKET, LOST, MISSING };

static const struct {
	const char *name;
	const char *column[ROLES];
} tables[STORED] = {
	[ACCOUNT] = {"account", {[ID] = "id", [NAME] = "login"}},
	[PACKAGE] =
		{"package",
		 {[ID] = "id", [REF] = "namespace_id", [NAME] = "name", [GONE] = "deleted_at"}},
	[MANIFEST] = {"manifest",
		      {[ID] = "package_id",
		       [DIGEST] = "digest",
		       [REF] = "id",
		       [GONE] = "deleted_at"}},
	[LAYER] = {"manifest_blob", {[ID] = "manifest_id", [DIGEST] = "digest"}},
	[CHILD] = {"manifest_child", {[ID] = "manifest_id", [DIGEST] = "digest"}},
	[TAG] = {"tag", {[ID] = "manifest_id", [NAME] = "name"}},
	[BLOB] = {"blob",
		  {[DIGEST] = "digest",
		   [REF] = "gen",
		   [SIZE] = "size",
		   [GONE] = "lost_at",
		   [OBJECT] = "object"}},
	[CHUNK] = {"chunk", {[ID] = "gen", [DIGEST] = "digest", [SIZE] = "len"}},
};

/* Rows are sorted by id and digest. */
struct row {
	int64_t id;
	unsigned char digest[SHA256_BYTES]; /* of a SHA-512, the first half */
	int64_t ref;
	uint64_t size;
	const char *name; /* of a manifest: its digest as text */
	enum state state;
	bool gone;
	bool has_object;
	bool in_index;
};

struct rows {
	struct row *row;
	size_t count, capacity;
	bool read;
};

struct verifier {
	struct arena *arena;
	struct rows table[TABLES];
	char *line; /* buffer of getline() */
	size_t line_size;
};

static int compare_rows(const void *a, const void *b)
{
	const struct row *left = a, *right = b;

	if (left->id != right->id)
		return left->id < right->id ? -1 : 1;
	return memcmp(left->digest, right->digest, SHA256_BYTES);
}

static void add_row(struct rows *t, const struct row *row)
{
	if (t->count == t->capacity) {
		t->capacity = 2 * t->capacity + 64;
		t->row = xrealloc(t->row, t->capacity * sizeof(*t->row));
	}
	t->row[t->count++] = *row;
}

static void finish_table(struct rows *t)
{
	if (t->count > 0)
		qsort(t->row, t->count, sizeof(*t->row), compare_rows);
	t->read = true;
}

/* The row with this id and digest; without a digest, the first one with this id. Or NULL. */
static struct row *find_row(const struct rows *t, int64_t id, const unsigned char *digest)
{
	struct row key = {.id = id};
	size_t low = 0, high = t->count;

	if (digest != NULL)
		memcpy(key.digest, digest, SHA256_BYTES);
	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_rows(&t->row[middle], &key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (low == t->count || t->row[low].id != id ||
	    (digest != NULL && compare_rows(&t->row[low], &key) != 0))
		return NULL;
	return &t->row[low];
}

/* Iterates over the rows with this id: the first one if `row` is NULL, else the next one. */
static struct row *next_row(const struct rows *t, int64_t id, struct row *row)
{
	if (row == NULL)
		return find_row(t, id, NULL);
	return row + 1 < t->row + t->count && row[1].id == id ? row + 1 : NULL;
}

/* The next line without its newline, or NULL. */
static char *read_line(struct verifier *v, FILE *in)
{
	if (getline(&v->line, &v->line_size, in) < 0)
		return NULL;
	v->line[strcspn(v->line, "\n")] = '\0';
	return v->line;
}

static bool parse_number(const char *text, int64_t *out)
{
	char *end;

	errno = 0;
	*out = strtoll(text, &end, 10);
	return errno == 0 && end != text && *end == '\0' && *out >= 0;
}

static bool read_chunks(struct verifier *v, FILE *in)
{
	char *hex;

	while ((hex = read_line(v, in)) != NULL) {
		struct row row = {};

		if (!parse_number(strsep(&hex, " "), &row.id) || hex == NULL ||
		    !hex_decode(hex, SHA256_BYTES, row.digest))
			return false;
		add_row(&v->table[STORED], &row);
	}
	finish_table(&v->table[STORED]);
	return !ferror(in);
}

static bool parse_field(struct verifier *v, enum table table, enum role role, const char *text,
			struct row *row)
{
	switch (role) {
	case ID:
		return parse_number(text, &row->id);
	case REF:
		return parse_number(text, &row->ref);
	case SIZE:
		return parse_number(text, (int64_t *)&row->size);
	case NAME:
		row->name = arena_strdup(v->arena, text);
		return true;
	case GONE:
		row->gone = strcmp(text, "\\N") != 0;
		return true;
	case OBJECT:
		row->has_object = strcmp(text, "\\N") != 0;
		return true;
	case DIGEST:
		if (strncmp(text, "\\\\x", 3) != 0)
			return false;
		text += 3;
		if (table == MANIFEST)
			row->name = arena_printf(v->arena, "sha%zu:%s", 4 * strlen(text), text);
		return hex_decode(text, SHA256_BYTES, row->digest);
	default:
		return true;
	}
}

/* Assigns a role to each column in "a, b) FROM stdin;". Returns false if one is missing. */
static bool parse_columns(enum table table, char *list, enum role role[COLUMNS_MAX])
{
	char *rest = NULL;
	const char *name = strtok_r(list, ", \")", &rest);
	int missing = 0;

	for (enum role r = ID; r < ROLES; r++)
		missing |= (tables[table].column[r] != NULL) << r;
	for (size_t i = 0; i < COLUMNS_MAX && name != NULL; i++) {
		for (enum role r = ID; r < ROLES; r++)
			if ((missing & 1 << r) && strcmp(tables[table].column[r], name) == 0) {
				role[i] = r;
				missing &= ~(1 << r);
			}
		name = strtok_r(NULL, ", \")", &rest);
	}
	return (missing & ~(1 << OBJECT)) == 0;
}

/* Reads the rows of a COPY block. Of chunks it keeps only those that are stored. */
static bool read_table(struct verifier *v, FILE *in, enum table table, char *columns)
{
	enum role role[COLUMNS_MAX] = {UNUSED};
	char *line;

	if (!parse_columns(table, columns, role))
		return false;
	while ((line = read_line(v, in)) != NULL && strcmp(line, "\\.") != 0) {
		struct row row = {.name = ""};

		for (size_t i = 0; i < COLUMNS_MAX; i++) {
			const char *field = strsep(&line, "\t");

			if (role[i] != UNUSED &&
			    (field == NULL || !parse_field(v, table, role[i], field, &row)))
				return false;
		}
		if (table != CHUNK || find_row(&v->table[STORED], row.id, row.digest) != NULL)
			add_row(&v->table[table], &row);
	}
	finish_table(&v->table[table]);
	return line != NULL;
}

static bool read_dump(struct verifier *v, FILE *in)
{
	char *line;

	while ((line = read_line(v, in)) != NULL) {
		char *columns = strstr(line, " (");
		enum table table = 0;
		const char *name;

		if (strncmp(line, "COPY ", 5) != 0 || columns == NULL)
			continue;
		*columns = '\0';
		name = strrchr(line, '.');
		while (table < STORED && (!name || strcmp(name + 1, tables[table].name) != 0))
			table++;
		if (table == STORED) {
			while ((line = read_line(v, in)) != NULL && strcmp(line, "\\.") != 0)
				continue;
		} else if (!read_table(v, in, table, columns + 2)) {
			return false;
		}
	}
	for (enum table table = 0; table < STORED; table++)
		if (!v->table[table].read)
			return false;
	return !ferror(in);
}

static enum state blob_state(struct verifier *v, const unsigned char *digest)
{
	struct row *blob = find_row(&v->table[BLOB], 0, digest);
	uint64_t stored = 0;

	if (blob == NULL)
		return LOST;
	if (blob->state != UNKNOWN)
		return blob->state;
	for (struct row *chunk = NULL; (chunk = next_row(&v->table[CHUNK], blob->ref, chunk));)
		stored += chunk->size;
	if (stored == blob->size)
		blob->state = COMPLETE;
	else
		blob->state = blob->gone ? LOST : blob->has_object ? IN_BUCKET : MISSING;
	return blob->state;
}

static enum state worse(enum state a, enum state b)
{
	return a > b ? a : b;
}

/* Also marks the children of an index. */
static enum state manifest_state(struct verifier *v, struct row *manifest, int depth)
{
	enum state state = COMPLETE;

	if (manifest == NULL || depth > NESTING_MAX)
		return LOST;
	if (manifest->state != UNKNOWN)
		return manifest->state;
	manifest->state = LOST; /* ends a cycle */
	for (struct row *layer = NULL;
	     (layer = next_row(&v->table[LAYER], manifest->ref, layer));)
		state = worse(state, blob_state(v, layer->digest));
	for (struct row *link = NULL;
	     (link = next_row(&v->table[CHILD], manifest->ref, link));) {
		struct row *child = find_row(&v->table[MANIFEST], manifest->id, link->digest);

		if (child != NULL)
			child->in_index = true;
		state = worse(state, manifest_state(v, child, depth + 1));
	}
	manifest->state = state;
	return state;
}

static json_t *describe_image(struct verifier *v, const struct row *package,
			      const struct row *manifest)
{
	const struct row *account = find_row(&v->table[ACCOUNT], package->ref, NULL);
	json_t *tags = json_array();

	for (struct row *tag = NULL; (tag = next_row(&v->table[TAG], manifest->ref, tag));)
		json_array_append_new(tags, json_string(tag->name));
	return json_pack("{s:s++, s:s, s:o, s:b}", "package", account ? account->name : "", "/",
			 package->name, "digest", manifest->name, "tags", tags, "lost",
			 manifest->state == LOST);
}

static json_t *report_images(struct verifier *v)
{
	const struct rows *manifests = &v->table[MANIFEST];
	json_int_t images = 0, complete = 0, in_bucket = 0;
	json_t *incomplete = json_array();

	for (size_t i = 0; i < manifests->count; i++)
		if (!manifests->row[i].gone)
			manifest_state(v, &manifests->row[i], 0);
	for (size_t i = 0; i < manifests->count; i++) {
		const struct row *m = &manifests->row[i];
		const struct row *package = find_row(&v->table[PACKAGE], m->id, NULL);

		if (m->gone || package == NULL || package->gone ||
		    (m->in_index && find_row(&v->table[TAG], m->ref, NULL) == NULL))
			continue;
		images++;
		in_bucket += m->state == IN_BUCKET;
		if (m->state <= IN_BUCKET)
			complete++;
		else
			json_array_append_new(incomplete, describe_image(v, package, m));
	}
	return json_pack("{s:I, s:I, s:o, s:o*}", "images", images, "complete", complete,
			 "incomplete", incomplete, "in_bucket",
			 in_bucket > 0 ? json_integer(in_bucket) : NULL);
}

json_t *verify_images(FILE *chunks, FILE *dump, const char **error)
{
	struct verifier v = {.arena = arena_new()};
	json_t *report = NULL;

	if (!read_chunks(&v, chunks))
		*error = "the chunk list is not the output of `packhouse-storage list-chunks`";
	else if (!read_dump(&v, dump))
		*error = "the input is truncated, or is not the SQL of a Packhouse dump";
	else
		report = report_images(&v);
	for (enum table table = 0; table < TABLES; table++)
		free(v.table[table].row);
	free(v.line);
	arena_free(v.arena);
	return report;
}

int keeper_verify_images(struct invocation *in)
{
	const char *chunk_file = in->args.operands[0], *error = "cannot write the report";
	json_t *report;
	FILE *chunks;
	bool done;

	chunks = fopen(chunk_file, "re");
	if (chunks == NULL) {
		fprintf(stderr, "packhouse-metadb: %s: %s\n", chunk_file, strerror(errno));
		return EXIT_FAILURE;
	}
	report = verify_images(chunks, stdin, &error);
	fclose(chunks);
	done = report != NULL && json_dumpf(report, stdout, JSON_ENSURE_ASCII) == 0 &&
	       puts("") >= 0 && fflush(stdout) == 0;
	json_decref(report);
	if (!done)
		fprintf(stderr, "packhouse-metadb: verify-images: %s\n", error);
	return done ? EXIT_SUCCESS : EXIT_FAILURE;
}
