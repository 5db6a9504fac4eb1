/*
 * Everything that is generated from the command table. On a server, deploy/packhouse passes its
 * own commands in PACKHOUSE_HOST_COMMANDS, as one line of SYNOPSIS|DESCRIPTION each.
 */
#include "deploy/client/help.h"

#include <stdlib.h>
#include <string.h>

#include "deploy/client/output.h"
#include "deploy/client/table.h"
#include "proto/base/spelling.h"

#define COMMANDS_MAX   256
#define SYNOPSIS_WIDTH 120

struct topic {
	const char *name, *description;
	bool server_only;
};

static const struct topic OPTIONS[] = {
	{"--dir DIR",
	 "registry directory (default: $PACKHOUSE_DIR, else var/ in the clone, else "
	 "/var/lib/packhouse)",
	 true},
	{"--json", "print the result as JSON", false},
	{"--yes", "do not ask for confirmation", false},
	{NULL, NULL, false},
};
static const struct topic OPERANDS[] = {
	{"TARGET", "a user or an organization (OWNER), or a package (OWNER/NAME)", false},
	{"VERSION", "a tag, a digest or its first digits (sha256:1a2b3c4), or id:NUMBER",
	 false},
	{NULL, NULL, false},
};
static const struct topic VARIABLES[] = {
	{"PACKHOUSE_URL", "the registry to use instead of the stored login", false},
	{"PACKHOUSE_TOKEN", "the token to use instead of the stored one", false},
	{"PACKHOUSE_CA", "a PEM file with the private CA of PACKHOUSE_URL", false},
	{NULL, NULL, false},
};

/* The completions of an operand or an option. */
static const struct {
	const char *name, *lines;
} VALUES[] = {
	{"VISIBILITY", "private\ninternal\npublic"},
	{"--visibility", "private\ninternal\npublic"},
	{"ROLE", "read\nwrite\nadmin"},
	{"STATE", "on\noff"},
	{"--active", "on\noff"},
	{"--mode", "audit\nenforce"},
	{"--severity", "low\nmedium\nhigh\ncritical"},
	{"--auth", "basic\naws"},
};

static bool on_server(void)
{
	return environment("PACKHOUSE_HOST_COMMANDS") != NULL;
}

static const struct command *all_commands(void)
{
	struct command *all = arena_alloc(invocation.arena, (COMMANDS_MAX + 1) * sizeof(*all));
	char *rest = format("%s", or_else(environment("PACKHOUSE_HOST_COMMANDS"), "")), *line;
	size_t count = 0;

	for (const struct command *c = command_table; c->synopsis != NULL; c++)
		if (!on_server() || !equal(c->synopsis, "status")) /* the script has its own */
			all[count++] = *c;
	while (count < COMMANDS_MAX && (line = strsep(&rest, "\n")) != NULL) {
		const char *synopsis = strsep(&line, "|");

		if (line != NULL)
			all[count++] = (struct command){synopsis, line, NULL};
	}
	return all;
}

/* Does `text` start with the complete words `prefix`? */
static bool starts_with_words(const char *text, const char *prefix)
{
	size_t len = strlen(prefix);

	return len == 0 ||
	       (strncmp(text, prefix, len) == 0 && (text[len] == ' ' || text[len] == '\0'));
}

static int compare_words(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The sorted words that can follow `first` in a command's name; NULL: the first words. */
static json_t *next_words(const char *first)
{
	const char *words[COMMANDS_MAX];
	json_t *unique = pack("[]");
	size_t count = 0, index = first != NULL;

	for (const struct command *c = all_commands(); c->synopsis != NULL; c++) {
		const struct syntax *s = read_synopsis(c->synopsis);

		if (s->word_count > index && (first == NULL || equal(first, s->words[0])))
			words[count++] = s->words[index];
	}
	qsort(words, count, sizeof(*words), compare_words);
	for (size_t i = 0; i < count; i++)
		if (i == 0 || !equal(words[i], words[i - 1]))
			json_array_append(unique, pack("s", words[i]));
	return unique;
}

static const char *closest_word(const json_t *words, const char *typed)
{
	const char *best = NULL;

	for (size_t i = 0; i < json_array_size(words); i++) {
		const char *word = json_string_value(json_array_get(words, i));

		if (spelling_close(typed, word) &&
		    (best == NULL ||
		     spelling_distance(typed, word) < spelling_distance(typed, best)))
			best = word;
	}
	return best;
}

void reject_command(const char *first, const char *second)
{
	json_t *subcommands = next_words(first);
	char *names = format("%s", as_text(subcommands));
	const char *similar;

	for (char *comma = names; (comma = strchr(comma, ',')) != NULL;)
		*comma = ' ';
	if (*names == '\0') {
		if ((similar = closest_word(next_words(NULL), first)) != NULL)
			set_hint(format("Did you mean `packhouse %s`?", similar));
		fail("there is no command %s (`packhouse help` lists the commands)%s", first,
		     on_server() ? ""
				 : "; run commands such as up, status, logs and backup on the "
				   "server");
	}
	if (second == NULL)
		fail("%s must be followed by one of: %s", first, names);
	if ((similar = closest_word(subcommands, second)) != NULL)
		set_hint(format("Did you mean `packhouse %s %s`?", first, similar));
	fail("there is no command %s %s; the subcommands of %s are: %s", first, second, first,
	     names);
}

static void print_topics(const char *heading, const struct topic *topics, int width)
{
	printf("\n%s:\n", heading);
	for (; topics->name != NULL; topics++)
		if (on_server() || !topics->server_only)
			printf("  %-*s  %s\n", width, topics->name, topics->description);
}

/* Breaks a long synopsis before an optional parameter. */
static void print_synopsis(const char *text)
{
	size_t column = (size_t)printf("  ");

	while (*text != '\0') {
		const char *next = strstr(text + 1, " [");
		size_t len = next != NULL ? (size_t)(next - text) : strlen(text);

		if (column + len > SYNOPSIS_WIDTH)
			column = (size_t)printf("\n   ") - 1;
		column += (size_t)printf("%.*s", (int)len, text);
		text += len;
	}
	putchar('\n');
}

void print_help(const char *prefix)
{
	const struct command *all = all_commands();
	bool found = false, uses_operands = false;

	if (*prefix == '\0')
		printf("usage: packhouse %sCOMMAND\n\nRegistry commands:\n",
		       on_server() ? "[--dir DIR] " : "");
	for (const struct command *c = all; c->synopsis != NULL; c++) {
		if (!starts_with_words(c->synopsis, prefix))
			continue;
		if (*prefix == '\0' && c > all && c->run == NULL && c[-1].run != NULL)
			puts("\nServer commands:");
		print_synopsis(c->synopsis);
		printf("        %s\n", c->description);
		found = true;
		for (const struct topic *t = OPERANDS; t->name != NULL; t++)
			uses_operands |= strstr(c->synopsis, t->name) != NULL;
	}
	if (!found) {
		char *second = format("%s", prefix), *first = strsep(&second, " ");

		reject_command(first, second);
	}
	if (uses_operands)
		print_topics("Arguments", OPERANDS, (int)strlen("VERSION"));
	print_topics("Global options", OPTIONS, (int)strlen("--dir DIR"));
	if (*prefix == '\0')
		print_topics("Environment", VARIABLES, (int)strlen("PACKHOUSE_TOKEN"));
}

static bool print_values(const char *name)
{
	for (size_t i = 0; i < sizeof(VALUES) / sizeof(VALUES[0]); i++)
		if (equal(name, VALUES[i].name)) {
			puts(VALUES[i].lines);
			return true;
		}
	return false;
}

void print_completions(char *const *words)
{
	char **typed;
	const char *first;
	size_t count = 0, i;
	struct arguments args;
	json_t *word;

	while (words[count] != NULL)
		count++;
	if (count > 1 && print_values(words[count - 2]))
		return;
	typed = arena_alloc(invocation.arena, (count + 1) * sizeof(*typed));
	memcpy(typed, words, (count > 0 ? count - 1 : 0) * sizeof(*typed));
	args = syntax_parse(invocation.arena, read_synopsis("help"), typed);
	first = args.operands[0];
	if (args.operand_count < 2) {
		json_t *next = next_words(first);

		json_array_foreach(next, i, word)
			puts(json_string_value(word));
	}
	for (const struct command *c = all_commands(); c->synopsis != NULL; c++) {
		const struct syntax *s = read_synopsis(c->synopsis);

		args = syntax_parse(invocation.arena, s, typed);
		if (args.matched_words < s->word_count)
			continue;
		if (args.operand_count < s->operand_count)
			print_values(s->operands[args.operand_count].metavar);
		for (i = 0; i < s->option_count; i++)
			puts(s->options[i].name);
	}
}

/* Prints text for roff, with `quoted` words in bold. */
static void print_roff(const char *text)
{
	for (bool bold = false; *text != '\0'; text++) {
		if (*text == '`')
			fputs((bold = !bold) ? "\\fB" : "\\fR", stdout);
		else if (*text == '-' || *text == '\\')
			fputs(*text == '-' ? "\\-" : "\\e", stdout);
		else
			putchar(*text);
	}
}

static void print_man_entry(const char *name, const char *description)
{
	fputs(".TP\n.B ", stdout);
	print_roff(format("%s\n%s.\n", name, description));
}

static void print_man_section(const char *heading, const struct topic *topics)
{
	printf(".SH %s\n", heading);
	for (; topics->name != NULL; topics++)
		if (on_server() || !topics->server_only)
			print_man_entry(topics->name, topics->description);
}

void print_man_page(void)
{
	puts(".TH PACKHOUSE 1\n.SH NAME\npackhouse \\- manage a Packhouse container registry\n"
	     ".SH SYNOPSIS\n.B packhouse\nCOMMAND [OPTION]...\n.SH DESCRIPTION\n"
	     "Manages the packages, accounts and settings of a registry through its REST API.\n"
	     "Run \\fBpackhouse login\\fR first. Options can be in any position.");
	if (on_server())
		puts(".PP\nThe command also starts, stops, checks and backs up the registry on "
		     "this machine.\nWithout a login or a token, it acts as that registry's "
		     "site administrator;\nrun it as root, or as the user who started the "
		     "registry.");
	puts(".SH COMMANDS");
	for (const struct command *c = all_commands(); c->synopsis != NULL; c++)
		print_man_entry(c->synopsis, c->description);
	print_man_section("ARGUMENTS", OPERANDS);
	print_man_section("OPTIONS", OPTIONS);
	print_man_section("ENVIRONMENT", VARIABLES);
	puts(".SH EXIT STATUS\n0 on success and 1 on failure.");
	if (on_server())
		puts("\\fBbackup\\fR exits with 2 if it saved everything except the layers, "
		     "and\n"
		     "\\fBbackup verify\\fR exits with 2 for an intact backup without layers.");
	puts(".SH FILES");
	print_man_entry("~/.config/packhouse/login.json", "The stored login");
	if (on_server()) {
		print_man_entry(
			"/var/lib/packhouse",
			"Data, settings and logs. `packhouse.env` contains the URL and the "
			"site administrator's token");
		puts(".SH SEE ALSO\nThe manual in /usr/share/doc/packhouse/manual/README.md.");
	}
}
