/*
 * Converts the manual during the build: compile-manual DIRECTORY PAGE...
 *
 * Writes PAGE.json, search.json and operations.c to the directory; the README describes their
 * formats. The input is trusted, and the program is short-lived, so it frees nothing.
 */
#include <cmark-gfm-core-extensions.h>
#include <err.h>
#include <jansson.h>
#include <locale.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <wctype.h>

/* The elements for cmark-gfm's node types. Other nodes become text. */
static const char *const TAGS[][2] = {
	{"block_quote", "blockquote"},
	{"code", "code"},
	{"code_block", "pre"},
	{"document", "div"},
	{"emph", "em"},
	{"image", "img"},
	{"item", "li"},
	{"linebreak", "br"},
	{"link", "a"},
	{"list", "ul"},
	{"paragraph", "p"},
	{"strong", "strong"},
	{"table", "table"},
	{"table_cell", "td"},
	{"table_header", "tr"},
	{"table_row", "tr"},
	{"thematic_break", "hr"},
};

struct compiler {
	const char *page;
	json_t *anchors; /* how often each has occurred on the page */
	json_t *index;
	json_t *section; /* the index entry of the last heading */
	FILE *operations;
};

#define FORMAT(...) json_string_value(json_sprintf(__VA_ARGS__))

static bool has_type(cmark_node *node, const char *type)
{
	return strcmp(cmark_node_get_type_string(node), type) == 0;
}

static bool starts_with(const char *text, const char *prefix)
{
	return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Its rows get anchors. The table of common settings only summarizes rows of other tables. */
static bool is_reference_table(cmark_node *table)
{
	const char *marker = cmark_node_get_literal(cmark_node_previous(table));

	return starts_with(marker, "<!-- table:") &&
	       !starts_with(marker, "<!-- table: common ");
}

/* Returns the text of a node and its descendants, without markup. */
static const char *plain_text(cmark_node *node)
{
	const char *text = cmark_node_get_literal(node);

	if (has_type(node, "softbreak") ||
	    starts_with(cmark_node_get_type_string(node), "html"))
		return " ";
	if (text != NULL)
		return text;
	text = "";
	for (cmark_node *n = cmark_node_first_child(node); n != NULL; n = cmark_node_next(n))
		text = FORMAT("%s%s", text, plain_text(n));
	return text;
}

/* Returns GitHub's anchor: lowercase, without punctuation, and numbered if it is repeated. */
static const char *heading_anchor(struct compiler *c, const char *title)
{
	const char *anchor = "";
	json_int_t earlier;
	wchar_t letter;

	for (int len; (len = mbtowc(&letter, title, MB_CUR_MAX)) > 0; title += len)
		if (letter == ' ')
			anchor = FORMAT("%s-", anchor);
		else if (iswalnum((wint_t)letter) || letter == '-' || letter == '_')
			anchor = FORMAT("%s%lc", anchor, towlower((wint_t)letter));
	earlier = json_integer_value(json_object_get(c->anchors, anchor));
	json_object_set_new(c->anchors, anchor, json_integer(earlier + 1));
	return earlier > 0 ? FORMAT("%s-%lld", anchor, earlier) : anchor;
}

static json_t *add_index_entry(struct compiler *c, json_t *attributes, const char *anchor,
			       const char *title)
{
	json_t *entry = json_pack("[s,s]", FORMAT("%s#%s", c->page, anchor), title);

	json_object_set_new(attributes, "id", json_string(anchor));
	json_array_append_new(c->index, entry);
	return entry;
}

/* In the API reference, the code block after a heading lists the operation's routes. */
static void print_operations(struct compiler *c, const char *lines)
{
	char method[8], path[256];

	for (int len; sscanf(lines, " %7[A-Z] %255s%n", method, path, &len) == 2; lines += len)
		fprintf(c->operations, "\t{\"%s\", \"/api/v3%s\", \"%s\"},\n", method, path,
			json_string_value(json_array_get(c->section, 0)));
}

/* Returns the element for a node, and adds its text to `row`, or else to the section's index
 * entry. */
static json_t *convert(struct compiler *c, cmark_node *node, json_t *row)
{
	cmark_node *parent = cmark_node_parent(node), *previous = cmark_node_previous(node);
	const char *tag = NULL, *literal = cmark_node_get_literal(node),
		   *url = cmark_node_get_url(node);
	bool api = starts_with(c->page, "api/");
	json_t *attributes, *element;

	for (size_t i = 0; i < countof(TAGS); i++)
		if (has_type(node, TAGS[i][0]))
			tag = TAGS[i][1];
	if (has_type(node, "html_inline") && starts_with(literal, "<br>"))
		return json_pack("[s,{}]", "br");
	if (tag == NULL && !has_type(node, "heading"))
		return json_string(literal == NULL || starts_with(literal, "<!--") ? "\n"
										   : literal);

	attributes = json_object();
	if (has_type(node, "heading")) {
		tag = FORMAT("h%d", cmark_node_get_heading_level(node));
		c->section = add_index_entry(c, attributes, heading_anchor(c, plain_text(node)),
					     plain_text(node));
	} else if (has_type(node, "table_row") && is_reference_table(parent)) {
		const char *name =
			plain_text(cmark_node_first_child(cmark_node_first_child(node)));

		row = add_index_entry(c, attributes, name, name);
	} else if (has_type(parent, "table_header")) {
		tag = "th";
	} else if (cmark_node_get_list_type(node) == CMARK_ORDERED_LIST) {
		tag = "ol";
		json_object_set_new(attributes, "start",
				    json_integer(cmark_node_get_list_start(node)));
	} else if (has_type(node, "image")) {
		return json_pack("[s,{s:s,s:s}]", tag, "src", url, "alt", plain_text(node));
	} else if (url != NULL) {
		json_object_set_new(attributes, "href", json_string(url));
	} else if (api && has_type(node, "code_block")) {
		if (has_type(previous, "heading")) {
			print_operations(c, literal);
			json_array_append_new(c->section, json_string(literal));
		}
	} else if (has_type(node, "paragraph") || has_type(node, "code_block") ||
		   (has_type(node, "table_cell") && (!api || previous == NULL))) {
		json_array_append_new(row != NULL ? row : c->section,
				      json_string(plain_text(node)));
	}

	element = json_pack("[s,o,s*]", tag, attributes, literal);
	for (cmark_node *n = cmark_node_first_child(node); n != NULL; n = cmark_node_next(n))
		json_array_append_new(element, convert(c, n, row));
	return element;
}

static cmark_node *parse_page(const char *path)
{
	cmark_parser *parser = cmark_parser_new(CMARK_OPT_VALIDATE_UTF8);
	FILE *in = fopen(path, "re");
	char *text = NULL;
	size_t size = 0;

	if (in == NULL || getdelim(&text, &size, '\0', in) < 0)
		err(1, "cannot read %s", path);
	fclose(in);
	cmark_parser_attach_syntax_extension(parser, cmark_find_syntax_extension("table"));
	cmark_parser_feed(parser, text, strlen(text));
	free(text);
	return cmark_parser_finish(parser);
}

static void write_json(const json_t *value, const char *path)
{
	if (json_dump_file(value, path, JSON_COMPACT) != 0)
		err(1, "cannot write %s", path);
}

int main(int argc, char **argv)
{
	struct compiler c = {.index = json_array()};

	if (argc < 3)
		errx(2, "usage: compile-manual DIRECTORY PAGE...");
	if (setlocale(LC_CTYPE, "C.UTF-8") == NULL)
		errx(1, "the locale C.UTF-8 is not installed");
	c.operations = fopen(FORMAT("%s/operations.c", argv[1]), "we");
	if (c.operations == NULL)
		err(1, "cannot write to %s", argv[1]);
	fputs("#include \"gateway/manual/operations.h\"\n\n"
	      "const struct manual_operation manual_operations[] = {\n",
	      c.operations);
	cmark_gfm_core_extensions_ensure_registered();
	for (int i = 2; i < argc; i++) {
		c.page = argv[i];
		c.anchors = json_object();
		write_json(convert(&c, parse_page(c.page), NULL),
			   FORMAT("%s/%s.json", argv[1], c.page));
	}
	write_json(c.index, FORMAT("%s/search.json", argv[1]));
	fputs("\t{0},\n};\n", c.operations);
	if (fclose(c.operations) != 0)
		err(1, "cannot write to %s", argv[1]);
	return 0;
}
