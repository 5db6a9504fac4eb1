/*
 * Typed access to binary results; declared in metadb/pg/bind.h.
 *
 * libpq puts a NUL after every value, so texts can be used in place.
 */
#include <libpq-fe.h>
#include <string.h>
#include <time.h>

#include "metadb/pg/bind.h"
#include "proto/base/log.h"

static void mistake(struct pg_rows *r, const char *what, int row, int column)
{
	if (r->error == 0)
		log_error("unexpected result from PostgreSQL", "what=\"%s\" row=%d column=%d",
			  what, row, column);
	r->error = ERR_PROTOCOL;
}

static bool within(const struct pg_rows *r, int row, int column)
{
	if (row < 0 || column < 0)
		return false;
	if (r->record != NULL)
		return row == 0 && (unsigned)column < r->record->count;
	return row < PQntuples(r->result) && column < PQnfields(r->result);
}

/* False: NULL, or an error. */
static bool cell(struct pg_rows *r, int row, int column, struct pg_member *out)
{
	if (r->error != 0)
		return false;
	if (!within(r, row, column)) {
		mistake(r, "no such cell", row, column);
		return false;
	}
	if (r->record != NULL) {
		*out = r->record->member[column];
		return out->length >= 0;
	}
	if (PQgetisnull(r->result, row, column))
		return false;
	out->type = PQftype(r->result, column);
	out->length = PQgetlength(r->result, row, column);
	out->value = PQgetvalue(r->result, row, column);
	return true;
}

int pg_rows_count(const struct pg_rows *r)
{
	if (r->error != 0)
		return 0;
	return r->record != NULL ? 1 : PQntuples(r->result);
}

bool pg_null(struct pg_rows *r, int row, int column)
{
	struct pg_member m;

	return !cell(r, row, column, &m);
}

static int64_t number(const char *data, int len)
{
	const unsigned char *p = (const unsigned char *)data;
	/* Start with the sign bits, so that shorter numbers are extended correctly. */
	uint64_t v = (p[0] & 0x80) != 0 ? UINT64_MAX : 0;

	for (int i = 0; i < len; i++)
		v = v << 8 | p[i];
	return (int64_t)v;
}

bool pg_bool(struct pg_rows *r, int row, int column)
{
	struct pg_member m;

	if (!cell(r, row, column, &m))
		return false;
	if (m.type != PG_BOOL || m.length != 1) {
		mistake(r, "not a boolean", row, column);
		return false;
	}
	return m.value[0] != 0;
}

int64_t pg_int(struct pg_rows *r, int row, int column)
{
	struct pg_member m;

	if (!cell(r, row, column, &m))
		return 0;
	if (m.type != PG_INT2 && m.type != PG_INT4 && m.type != PG_INT8) {
		mistake(r, "not an integer", row, column);
		return 0;
	}
	return number(m.value, m.length);
}

const char *pg_text(struct pg_rows *r, int row, int column)
{
	struct pg_member m;

	if (!cell(r, row, column, &m))
		return "";
	if (m.type != PG_TEXT) {
		mistake(r, "not a string", row, column);
		return "";
	}
	return m.value;
}

struct slice pg_bytes(struct pg_rows *r, int row, int column)
{
	struct slice s = {NULL, 0};
	struct pg_member m;

	if (!cell(r, row, column, &m))
		return s;
	if (m.type != PG_BYTEA) {
		mistake(r, "not bytes", row, column);
		return s;
	}
	s.data = m.value;
	s.len = (size_t)m.length;
	return s;
}

void pg_digest(struct pg_rows *r, int row, int column, struct digest *out)
{
	int algorithm = (int)pg_int(r, row, column);
	struct slice bytes = pg_bytes(r, row, column + 1);

	memset(out, 0, sizeof(*out));
	if (r->error == 0 && digest_from_bytes(algorithm, bytes.data, bytes.len, out) < 0)
		mistake(r, "not a digest", row, column);
}

size_t pg_int8s(struct pg_rows *r, int row, int column, struct arena *a, int64_t **out)
{
	struct pg_member m;
	const char *p;
	int64_t count;
	int len;

	*out = NULL;
	if (!cell(r, row, column, &m))
		return 0;
	p = m.value;
	len = m.length;
	if (m.type != PG_INT8S || len < 12) {
		mistake(r, "not an array of bigint", row, column);
		return 0;
	}
	if (number(p, 4) == 0)
		return 0;
	count = len >= 20 ? number(p + 12, 4) : -1;
	if (number(p, 4) != 1 || number(p + 4, 4) != 0 || count < 0 || len != 20 + count * 12) {
		mistake(r, "not a plain array", row, column);
		return 0;
	}
	*out = arena_alloc(a, (size_t)count * sizeof(**out));
	for (int64_t i = 0; i < count; i++)
		(*out)[i] = number(p + 20 + i * 12 + 4, 8);
	return (size_t)count;
}

/*
 * As record_send() writes it: int32 members | per member: int32 type, int32 length (-1: NULL),
 * bytes. Behind a member is the type of the next one, behind the last one libpq's NUL. Numbers
 * of built-in types are small, so behind each text there is a NUL here as well.
 */
static bool record_parse(const struct pg_member *whole, struct pg_record *out)
{
	const char *p = whole->value, *end = p + whole->length;

	if (whole->length < 4 || number(p, 4) < 0 || number(p, 4) > PG_RECORD_MAX)
		return false;
	out->count = (unsigned)number(p, 4);
	p += 4;
	for (unsigned i = 0; i < out->count; i++) {
		struct pg_member *m = &out->member[i];

		if (end - p < 8)
			return false;
		m->type = (unsigned)number(p, 4);
		m->length = (int)number(p + 4, 4);
		m->value = p += 8;
		if (m->length < -1 || m->length > end - p)
			return false;
		if (m->length >= 0)
			p += m->length;
		if (m->type == PG_TEXT && m->length >= 0 && *p != '\0')
			return false;
	}
	return p == end;
}

struct pg_rows pg_record_open(struct pg_rows *r, int row, int column, struct pg_record *room)
{
	struct pg_rows rows = {.record = room};
	struct pg_member whole;

	room->count = 0;
	if (!cell(r, row, column, &whole) || !record_parse(&whole, room))
		mistake(r, "not a record", row, column);
	rows.error = r->error;
	return rows;
}

/* PostgreSQL counts microseconds from the year 2000. */
static json_t *time_json(int64_t us)
{
	time_t seconds = 946684800 + us / 1000000 + (us % 1000000) / 500000;
	char text[32];
	struct tm tm;

	if (gmtime_r(&seconds, &tm) == NULL ||
	    strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm) == 0)
		return NULL;
	return json_string(text);
}

/* PostgreSQL stores numbers that jansson rejects. One such value must not fail a whole list. */
static json_t *parsed_or_null(const char *text, size_t length)
{
	json_t *json = json_loadb(text, length, JSON_DECODE_ANY, NULL);

	return json == NULL ? json_null() : json;
}

/* Returns NULL if the value has no JSON form. */
static json_t *value_json(const struct pg_member *m)
{
	size_t length = (size_t)m->length;

	if (m->length < 0)
		return json_null();
	switch (m->type) {
	case PG_BOOL:
		return json_boolean(m->value[0]);
	case PG_INT2:
	case PG_INT4:
	case PG_INT8:
		return json_integer(number(m->value, m->length));
	case PG_TEXT:
		return json_stringn(m->value, length);
	case PG_TIMESTAMPTZ:
		return time_json(number(m->value, m->length));
	case PG_JSON:
		return parsed_or_null(m->value, length);
	case PG_JSONB: /* a version byte precedes the text */
		return parsed_or_null(m->value + 1, length - 1);
	default:
		return NULL;
	}
}

static json_t *record_json(const struct pg_member *whole)
{
	struct pg_record record;
	json_t *array;

	if (!record_parse(whole, &record))
		return NULL;
	array = json_array();
	for (unsigned i = 0; i < record.count; i++)
		if (json_array_append_new(array, value_json(&record.member[i])) < 0) {
			json_decref(array);
			return NULL;
		}
	return array;
}

json_t *pg_row_json(struct pg_rows *r, int row)
{
	json_t *object = json_object();

	for (int column = 0; column < PQnfields(r->result); column++) {
		struct pg_member m;
		json_t *value = json_null();

		if (cell(r, row, column, &m))
			value = m.type == PG_RECORD ? record_json(&m) : value_json(&m);
		if (json_object_set_new_nocheck(object, PQfname(r->result, column), value) < 0)
			mistake(r, "no JSON form", row, column);
	}
	return object;
}
