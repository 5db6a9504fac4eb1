/*
 * Parses the XML responses of S3 and STS into a tree, with expat. Attributes are ignored. A
 * document with a DTD is rejected, so it cannot define entities.
 */
#include <expat.h>
#include <stdlib.h>
#include <string.h>

#include "storage/bucket/bucket_private.h"

constexpr int DEPTH_MAX = 16;
constexpr int ELEMENTS_MAX = 50000; /* a page of a listing has about 12,000 */
constexpr int TEXT_MAX = 64 * 1024;

struct builder {
	XML_Parser parser;
	struct arena *arena;
	struct {
		struct xml *element, *last_child;
	} open[DEPTH_MAX + 1]; /* open[0] is the document */
	size_t depth, elements;
	char *text; /* since the last start tag */
	size_t text_len;
	bool failed; /* expat may still call handlers after it was stopped */
};

static void reject(struct builder *x)
{
	x->failed = true;
	XML_StopParser(x->parser, XML_FALSE);
}

static void on_start(void *builder, const XML_Char *name, const XML_Char **)
{
	struct builder *x = builder;
	struct xml *element;

	if (x->failed || x->depth == DEPTH_MAX || ++x->elements > ELEMENTS_MAX) {
		reject(x);
		return;
	}
	element = arena_alloc(x->arena, sizeof(*element));
	*element = (struct xml){.name = arena_strdup(x->arena, name), .text = ""};
	if (x->open[x->depth].last_child != NULL)
		x->open[x->depth].last_child->next = element;
	else
		x->open[x->depth].element->child = element;
	x->open[x->depth++].last_child = element;
	x->open[x->depth].element = element;
	x->open[x->depth].last_child = NULL;
	x->text_len = 0;
}

static void on_text(void *builder, const XML_Char *text, int len)
{
	struct builder *x = builder;

	if (x->open[x->depth].last_child != NULL)
		return;
	if (x->text_len + (size_t)len > TEXT_MAX) {
		reject(x);
		return;
	}
	memcpy(x->text + x->text_len, text, (size_t)len);
	x->text_len += (size_t)len;
}

static void on_end(void *builder, const XML_Char *)
{
	struct builder *x = builder;

	if (x->failed)
		return;
	if (x->open[x->depth].last_child == NULL)
		x->open[x->depth].element->text = arena_memdup(x->arena, x->text, x->text_len);
	x->depth--;
}

static void on_doctype(void *builder, const XML_Char *, const XML_Char *, const XML_Char *, int)
{
	reject(builder);
}

const struct xml *xml_parse(struct arena *a, struct slice text)
{
	struct xml document = {};
	struct builder x = {.arena = a, .open[0].element = &document};
	enum XML_Status status;

	if (text.len == 0 || text.len > XML_BYTES_MAX)
		return NULL;
	/* A store may send white space to keep the connection alive before its response. */
	while (text.len > 0 && memchr(" \t\r\n", *text.data, 4) != NULL)
		text = (struct slice){text.data + 1, text.len - 1};
	x.parser = XML_ParserCreate(NULL);
	if (x.parser == NULL)
		fatal("out of memory");
	x.text = xmalloc(TEXT_MAX);
	XML_SetUserData(x.parser, &x);
	XML_SetElementHandler(x.parser, on_start, on_end);
	XML_SetCharacterDataHandler(x.parser, on_text);
	XML_SetStartDoctypeDeclHandler(x.parser, on_doctype);
	status = XML_Parse(x.parser, text.data, (int)text.len, XML_TRUE);
	XML_ParserFree(x.parser);
	free(x.text);
	return status == XML_STATUS_OK && !x.failed ? document.child : NULL;
}

const struct xml *xml_child(const struct xml *parent, const char *name)
{
	const struct xml *child = parent != NULL ? parent->child : NULL;

	while (child != NULL && strcmp(child->name, name) != 0)
		child = child->next;
	return child;
}

const char *xml_text(const struct xml *parent, const char *name)
{
	const struct xml *child = xml_child(parent, name);

	return child != NULL ? child->text : "";
}
