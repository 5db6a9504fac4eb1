/*
 * Builds the tree from libyaml's events. An alias shares its anchor's node, so the tree is
 * small even if its expansion is not; `size` and `depth` bound the work of later passes.
 * Messages quote no scalar, anchor or tag, because a misplaced password can be any of them.
 */
#include "deploy/client/apply/yaml.h"

#include <stdlib.h>
#include <string.h>
#include <yaml.h>

constexpr int REJECTIONS_MAX = 50;

struct reader {
	yaml_parser_t parser;
	yaml_event_t event;
	const char *file, *text;
	json_t *anchors; /* index into `anchored` by name */
	const struct node *anchored[4096];
	size_t anchor_count, nodes;
};

json_t *rejections;

void reject(const struct node *at, const char *fmt, ...)
{
	va_list args;

	if (rejections == NULL)
		rejections = pack("[]");
	if (json_array_size(rejections) >= REJECTIONS_MAX)
		return;
	va_start(args, fmt);
	json_array_append_new(
		rejections,
		json_string_nocheck(
			format("%s%s", at != NULL ? format("%s:%zu: ", at->file, at->line) : "",
			       arena_vprintf(invocation.arena, fmt, args))));
	va_end(args);
}

bool node_is_null(const struct node *n)
{
	return n->is_plain &&
	       (*n->text == '\0' || equal(n->text, "~") || equal(n->text, "null") ||
		equal(n->text, "Null") || equal(n->text, "NULL"));
}

const struct node *node_member(const struct node *map, const char *key)
{
	for (const struct item *i = map->first; i != NULL && i->key != NULL; i = i->next)
		if (equal(i->key->text, key))
			return i->value;
	return NULL;
}

/* The likely cause of a syntax error, judging by the text up to the end of its line. */
static const char *syntax_hint(const struct reader *r, size_t line)
{
	const char *end = r->text, *text;

	for (size_t i = 0; i < line && *end != '\0'; i++)
		end += 1 + strcspn(end + 1, "\n");
	text = format("\n%.*s", (int)(end - r->text), r->text);
	if (strstr(or_else(r->parser.context, ""), "alias") != NULL)
		return "; put quotes around a value that starts with *";
	if (strstr(text, "\n```") != NULL)
		return "; remove the Markdown fence";
	if (strstr(text, ":\u00a0") != NULL || strstr(text, "\n\u00a0") != NULL)
		return "; replace the no-break spaces with ordinary ones";
	if (strstr(text, " // ") != NULL || strstr(text, "\n//") != NULL)
		return "; comments start with #";
	return strchr(strrchr(text, '\n'), '\t') != NULL ? "; indent with spaces, not tabs"
							 : "";
}

static bool next_event(struct reader *r)
{
	const yaml_parser_t *p = &r->parser;
	struct node at = {.file = r->file, .line = 1};

	yaml_event_delete(&r->event);
	if (yaml_parser_parse(&r->parser, &r->event))
		return true;
	at.line += p->problem_mark.line;
	for (size_t i = 0; p->error == YAML_READER_ERROR && i < p->problem_offset; i++)
		at.line += r->text[i] == '\n';
	reject(&at, "%s%s%s", or_else(p->problem, "out of memory"),
	       p->context != NULL
		       ? format(" %s from line %zu", p->context, p->context_mark.line + 1)
		       : "",
	       syntax_hint(r, at.line));
	return false;
}

static const struct item **append(struct node *n, const struct item **end,
				  const struct node *key, const struct node *value)
{
	struct item *item = arena_alloc(invocation.arena, sizeof(*item));

	*item = (struct item){key, value, NULL};
	*end = item;
	n->size += value->size;
	if (value->depth >= n->depth)
		n->depth = value->depth + 1;
	return &item->next;
}

/* Adds the keys of a map, or of a list of maps, that are not in `lines` yet. */
static bool merge(struct node *n, const struct item **end, const struct node *source,
		  json_t *lines)
{
	const struct item only = {.value = source};

	for (const struct item *m = source->type == NODE_LIST ? source->first : &only;
	     m != NULL; m = m->next) {
		if (m->value->type != NODE_MAP) {
			reject(n, "<< must be followed by a mapping or a list of mappings");
			return false;
		}
		for (const struct item *i = m->value->first; i != NULL; i = i->next) {
			if (json_object_get(lines, i->key->text) != NULL)
				continue;
			json_object_set_new(lines, i->key->text, json_null());
			end = append(n, end, i->key, i->value);
		}
	}
	return true;
}

static const struct node *read_node(struct reader *r, size_t depth);

static bool read_items(struct reader *r, struct node *n, size_t depth)
{
	const struct node *key = NULL, *value, *merged = NULL;
	const struct item **end = &n->first;
	json_t *lines = pack("{}"), *first;

	while (next_event(r)) {
		if (r->event.type == YAML_SEQUENCE_END_EVENT ||
		    r->event.type == YAML_MAPPING_END_EVENT)
			return merged == NULL || merge(n, end, merged, lines);
		if (n->type == NODE_MAP) {
			if ((key = read_node(r, depth)) == NULL || !next_event(r))
				return false;
			if (key->type != NODE_SCALAR) {
				reject(key, "a key must be text; put quotes around a value "
					    "that starts with {");
				return false;
			}
			if ((first = json_object_get(lines, key->text)) != NULL)
				reject(key, "the key %s is already in line %lld", key->text,
				       (long long)json_integer_value(first));
			json_object_set_new(lines, key->text,
					    json_integer((json_int_t)key->line));
		}
		if ((value = read_node(r, depth)) == NULL)
			return false;
		if (key != NULL && key->is_plain && equal(key->text, "<<"))
			merged = value;
		else
			end = append(n, end, key, value);
	}
	return false;
}

static const struct node *refuse(const struct node *at, const char *why)
{
	reject(at, "%s", why);
	return NULL;
}

static const struct node *read_alias(struct reader *r, const struct node *at, size_t depth)
{
	const json_t *index = json_object_get(r->anchors, (char *)r->event.data.alias.anchor);
	const struct node *n = r->anchored[json_integer_value(index)];

	if (index == NULL)
		return refuse(at, "the alias has no anchor before it; put quotes around a "
				  "value that starts with *");
	r->nodes += n->size;
	if (r->nodes > YAML_NODES_MAX || depth + n->depth > YAML_DEPTH_MAX)
		return refuse(at,
			      "the file is too large or too deep with its aliases expanded");
	return n;
}

/* Reads the node that starts with the current event. */
static const struct node *read_node(struct reader *r, size_t depth)
{
	struct node *n = arena_alloc(invocation.arena, sizeof(*n));
	const yaml_event_t *e = &r->event;
	/* The events of scalars, lists and maps all start with these two members. */
	const char *anchor = (char *)e->data.scalar.anchor, *tag;

	*n = (struct node){.file = r->file, .line = e->start_mark.line + 1, .size = 1};
	if (e->type == YAML_ALIAS_EVENT)
		return read_alias(r, n, depth);
	tag = (char *)e->data.scalar.tag;
	anchor = anchor != NULL ? format("%s", anchor) : NULL;
	if (depth > YAML_DEPTH_MAX)
		return refuse(n, "the file is nested too deeply");
	if (tag != NULL && !equal(tag, YAML_STR_TAG))
		return refuse(n, "YAML tags are not supported; put quotes around a value that "
				 "starts with !");
	if (e->type == YAML_SCALAR_EVENT) {
		n->text = format("%s", (char *)e->data.scalar.value);
		n->is_plain = tag == NULL && e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
		n->size += e->data.scalar.length / 64;
		if (strlen(n->text) != e->data.scalar.length)
			return refuse(n, "the value contains a NUL character");
	} else {
		n->type = e->type == YAML_MAPPING_START_EVENT ? NODE_MAP : NODE_LIST;
		if (!read_items(r, n, depth + 1))
			return NULL;
	}
	if (++r->nodes > YAML_NODES_MAX)
		return refuse(n, "the file has too many values");
	if (anchor != NULL) {
		if (r->anchor_count == countof(r->anchored))
			return refuse(n, "the file has too many anchors");
		json_object_set_new(r->anchors, anchor,
				    json_integer((json_int_t)r->anchor_count));
		r->anchored[r->anchor_count++] = n;
	}
	return n;
}

/* JSON writes characters beyond U+FFFF as two escapes, and YAML as one. */
static const char *join_surrogates(const char *json)
{
	char *text = format("%s", json), *out = text;

	while (*json != '\0') {
		unsigned long high = strncmp(json, "\\u", 2) == 0
					     ? strtoul(format("%.4s", json + 2), NULL, 16)
					     : 0;

		if (high >= 0xd800 && high < 0xdc00) {
			out += snprintf(
				out, 12, "\\U%08lx",
				0x10000 + ((high - 0xd800) << 10) +
					(strtoul(format("%.4s", json + 8), NULL, 16) - 0xdc00));
			json += 12;
			continue;
		}
		if (*json == '\\')
			*out++ = *json++;
		*out++ = *json++;
	}
	*out = '\0';
	return text;
}

const struct node *yaml_read(const char *file, const char *text)
{
	struct reader r = {.file = file, .text = text, .anchors = pack("{}")};
	struct node *all = arena_alloc(invocation.arena, sizeof(*all));
	const struct item **end = &all->first;
	const struct node *document;
	bool ok;

	*all = (struct node){.type = NODE_LIST, .file = file, .line = 1};
	if (strcasestr(text, "\\ud") != NULL && owned(json_loads(text, 0, NULL)) != NULL)
		r.text = text = join_surrogates(text);
	if (!yaml_parser_initialize(&r.parser))
		fail("out of memory");
	yaml_parser_set_input_string(&r.parser, (const unsigned char *)text, strlen(text));
	while ((ok = next_event(&r)) && r.event.type != YAML_STREAM_END_EVENT) {
		if (r.event.type != YAML_DOCUMENT_START_EVENT)
			continue;
		if (!(ok = next_event(&r) && (document = read_node(&r, 0)) != NULL))
			break;
		end = append(all, end, NULL, document);
	}
	yaml_event_delete(&r.event);
	yaml_parser_delete(&r.parser);
	return ok ? all : NULL;
}

static void emit(yaml_emitter_t *emitter, yaml_event_t *event)
{
	if (!yaml_emitter_emit(emitter, event))
		fail("cannot write YAML: %s", or_else(emitter->problem, "out of memory"));
}

static void emit_scalar(yaml_emitter_t *emitter, const char *text, bool is_string)
{
	bool is_word =
		isalpha((unsigned char)*text) &&
		strcasestr(" y n yes no on off true false null ", format(" %s ", text)) == NULL;
	/* Only an escape preserves the line breaks NEL, LS and PS. */
	bool is_odd = strstr(text, "\xc2\x85") != NULL || strstr(text, "\u2028") != NULL ||
		      strstr(text, "\u2029") != NULL;
	yaml_scalar_style_t style =
		strchr(text, '\n') != NULL && !is_odd ? YAML_LITERAL_SCALAR_STYLE
		: is_string && (!is_word || is_odd)   ? YAML_DOUBLE_QUOTED_SCALAR_STYLE
						      : YAML_ANY_SCALAR_STYLE;
	yaml_event_t event;

	yaml_scalar_event_initialize(&event, NULL, NULL, (yaml_char_t *)text, -1, 1, 1, style);
	emit(emitter, &event);
}

static void emit_value(yaml_emitter_t *emitter, const json_t *value)
{
	yaml_event_t event;
	const char *key;
	json_t *one;
	size_t i;

	if (json_is_object(value)) {
		yaml_mapping_start_event_initialize(&event, NULL, NULL, 1,
						    YAML_BLOCK_MAPPING_STYLE);
		emit(emitter, &event);
		json_object_foreach((json_t *)value, key, one) {
			emit_scalar(emitter, key, true);
			emit_value(emitter, one);
		}
		yaml_mapping_end_event_initialize(&event);
		emit(emitter, &event);
	} else if (json_is_array(value)) {
		yaml_sequence_start_event_initialize(&event, NULL, NULL, 1,
						     YAML_BLOCK_SEQUENCE_STYLE);
		emit(emitter, &event);
		json_array_foreach(value, i, one)
			emit_value(emitter, one);
		yaml_sequence_end_event_initialize(&event);
		emit(emitter, &event);
	} else if (json_is_string(value)) {
		emit_scalar(emitter, json_string_value(value), true);
	} else {
		char text[64] = "";

		json_dumpb(value, text, sizeof(text) - 1, JSON_ENCODE_ANY);
		emit_scalar(emitter, text, false);
	}
}

void yaml_write(FILE *out, const json_t *value)
{
	yaml_emitter_t emitter;
	yaml_event_t event;

	if (!yaml_emitter_initialize(&emitter))
		fail("out of memory");
	yaml_emitter_set_output_file(&emitter, out);
	yaml_emitter_set_unicode(&emitter, 1);
	yaml_emitter_set_width(&emitter, -1);
	yaml_stream_start_event_initialize(&event, YAML_UTF8_ENCODING);
	emit(&emitter, &event);
	yaml_document_start_event_initialize(&event, NULL, NULL, NULL, 1);
	emit(&emitter, &event);
	emit_value(&emitter, value);
	yaml_document_end_event_initialize(&event, 1);
	emit(&emitter, &event);
	yaml_emitter_delete(&emitter);
}
