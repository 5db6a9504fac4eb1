/* Prints the help and the man page from the command table. */
#include "deploy/client/help.h"

#include <string.h>

#include "deploy/client/output.h"
#include "proto/settings/deployment.h"

constexpr int LINE_WIDTH = 80;
constexpr int SYNOPSIS_WIDTH = 120;
constexpr int TERM_WIDTH_MAX = 26;

struct topic {
	const char *name, *description;
	bool server_only;
};

/*
 * The commands that most operators need: a heading, or a first word and a summary of at most 26
 * columns. All other commands are advanced, and the overview only names them.
 */
static const struct topic COMMON_COMMANDS[] = {
	{NULL, "Images", false},
	{"package", "list, rename, delete", false},
	{"version", "inspect, prune, restore", false},
	{"tag", "move, roll back, delete", false},
	{"copy", "images between packages", false},
	{"retention", "automatic cleanup", false},
	{"quota", "storage limits", false},
	{"webhook", "event notifications", false},
	{"remote", "caches and replication", false},
	{NULL, "Security", false},
	{"image", "vulnerabilities and SBOM", false},
	{"find", "images with a CVE", false},
	{"security", "summary of findings", false},
	{"policy", "which images may be pulled", false},
	{"block", "stop a bad image", false},
	{"scanner", "vulnerability scanners", false},
	{"signer", "trusted signing keys", false},
	{"audit", "who changed what", false},
	{NULL, "Accounts and access", false},
	{"access", "roles on one package", false},
	{"user", "accounts", false},
	{"org", "organizations", false},
	{"team", "teams and their members", false},
	{"robot", "service accounts", false},
	{"token", "personal access tokens", false},
	{"repo", "source repositories", false},
	{"issuer", "OpenID Connect providers", false},
	{NULL, "General", false},
	{"login", "log in, also for docker", false},
	{"logout", "delete the stored logins", false},
	{"whoami", "current registry and user", false},
	{"status", "problems and remedies", false},
	{"settings", "effective settings", false},
	{"import", "copy another registry", false},
	{"apply", "configure from YAML files", false},
	{"api", "send a REST request", false},
	{NULL, "Server", false},
	{"up", "start or reconfigure", false},
	{"down", "stop the registry", false},
	{"logs", "logs of all processes", false},
	{"backup", "create and verify backups", false},
	{"restore", "restore a backup", false},
	{"nodes", "storage daemons", false},
	{"bucket", "the bucket", false},
	{"check", "check consistency", false},
	{NULL, NULL, false},
};
/* In a container, these run in packhouse-metadb and have no row in the table. */
static const struct topic METADB_COMMANDS[] = {
	{"adopt", "confirms a restored or failed-over database", false},
	{"key", "manages the cluster keys", false},
	{"migrate", "updates the database schema", false},
	{"promote", "makes this second site the first", false},
	{"secrets", "manages the encryption of stored secrets", false},
	{NULL, NULL, false},
};
static const struct topic OPTIONS[] = {
	{"--dir DIR",
	 "registry directory (default: $PACKHOUSE_DIR, else var/ in the clone, else "
	 "/var/lib/packhouse)",
	 true},
	{"--as-admin", "act as the local registry's site administrator", true},
	{"--json", "print the result as JSON", false},
	{"--json-fields LIST", "print only these comma-separated fields", false},
	{"-q, --jq EXPR", "filter that JSON with a jq expression", false},
	{"--debug", "log each API request to standard error", false},
	{"--yes", "do not ask for confirmation", false},
	{NULL, NULL, false},
};
/* Options that mean the same in every command that has them. */
static const char COMMON_DETAILS[] =
	"--dry-run run the checks and show the effect, but change nothing\n"
	"--limit list at most COUNT entries\n"
	"--no-build in a clone, use the programs that are already built\n"
	"--no-install in a clone, do not install missing Debian packages\n"
	"--build-dir in a clone, the directory in which the programs are built\n";
static const struct topic OPERANDS[] = {
	{"TARGET", "a user or an organization (OWNER), or a package (OWNER/NAME)", false},
	{"VERSION",
	 "a tag, a digest or its first digits (sha256:1a2b3c4), or id:NUMBER. It can also "
	 "follow OWNER/NAME after `@` or a space. The default, where it is optional, is latest",
	 false},
	{"ROBOT", "ORG/NAME or ORG+NAME, or only NAME if the command names the organization",
	 false},
	{"TEAM", "a team's slug or display name; --team also accepts ORG/TEAM", false},
	{"DURATION", "a number with the unit s, m, h, d or w, such as 90m or 30d", false},
	{"PATTERN", "a name in which `*` matches any text, such as 'pr-*'", false},
	{"SIZE", "bytes, or a number with the unit K, M, G or T (powers of 1024)", false},
	{NULL, NULL, false},
};
static const struct topic VARIABLES[] = {
	{"PACKHOUSE_URL", "the registry to use instead of the stored login", false},
	{"PACKHOUSE_TOKEN", "the token to use instead of the stored one", false},
	{"PACKHOUSE_CA", "a PEM file with the private CA of PACKHOUSE_URL", false},
	{"NO_COLOR", "turns off colors in tables", false},
	{NULL, NULL, false},
};

/* Does `text` start with the complete words `prefix`? */
static bool starts_with_words(const char *text, const char *prefix)
{
	size_t len = strlen(prefix);

	return len == 0 ||
	       (strncmp(text, prefix, len) == 0 && (text[len] == ' ' || text[len] == '\0'));
}

/* Continues a line at `column`, and breaks it before `separator` to stay within `width`. */
static void print_wrapped(const char *text, const char *separator, int column, int indent,
			  int width)
{
	for (bool first = true; *text != '\0'; first = false) {
		const char *next = strstr(text + 1, separator);
		int len = (int)(next != NULL ? (size_t)(next - text) : strlen(text));

		if (!first && column + len > width)
			column = printf("\n%*s", indent - 1, "") - 1;
		column += printf("%.*s", len, text);
		text += len;
	}
	putchar('\n');
}

/* Prints a heading and a table. `terms` is an object with the description of each term. */
static void print_terms(const char *heading, json_t *terms)
{
	json_t *description;
	const char *term;
	int width = 0;

	json_object_foreach(terms, term, description)
		if ((int)strlen(term) > width && strlen(term) <= TERM_WIDTH_MAX)
			width = (int)strlen(term);
	if (json_object_size(terms) > 0)
		printf("\n%s:\n", heading);
	json_object_foreach(terms, term, description)
		print_wrapped(as_text(description), " ", printf("  %-*s  ", width, term),
			      width + 4, LINE_WIDTH);
}

/* The topics that `text` mentions; NULL selects all. */
static json_t *topics_in(const struct topic *topics, const char *text)
{
	json_t *terms = pack("{}");

	for (; topics->name != NULL; topics++)
		if ((on_server() || !topics->server_only) &&
		    (text == NULL || strstr(text, topics->name) != NULL))
			json_object_set(terms, topics->name, pack("s", topics->description));
	return terms;
}

/* The rest of each line of the command's details that starts with the word `key`. */
static json_t *details_of(const struct command *c, const char *key)
{
	char *rest = format("%s\n%s", or_else(c->details, ""), COMMON_DETAILS), *line;
	json_t *found = pack("[]");

	while ((line = strsep(&rest, "\n")) != NULL)
		if (starts_with_words(line, key))
			json_array_append(found, pack("s", line + strlen(key) + 1));
	return found;
}

static json_t *options_of(const struct command *c)
{
	const struct syntax *s = syntax_read(invocation.arena, c->synopsis);
	json_t *terms = pack("{}");

	for (const struct parameter *p = s->options; p < s->options + s->option_count; p++)
		json_object_set(
			terms,
			format("%s%s%s%s", p->letter != 0 ? format("-%c, ", p->letter) : "",
			       p->name, p->metavar != NULL ? " " : "", or_else(p->metavar, "")),
			pack("s", as_text(json_array_get(details_of(c, p->name), 0))));
	return terms;
}

static void print_command(const struct command *c)
{
	const struct syntax *s = read_synopsis(c->synopsis);
	json_t *examples = details_of(c, "$"), *aliases = aliases_of(s->words[1]), *example;
	size_t i;

	print_wrapped(format("packhouse %s %s.", s->name, c->description), " ", 0, 1,
		      LINE_WIDTH);
	puts("\nUsage:");
	print_wrapped(c->synopsis, " [", printf("  packhouse "), 6, LINE_WIDTH);
	if (json_array_size(aliases) > 0)
		printf("\nAliases of %s: %s\n", s->words[1], as_enumeration(aliases));
	print_terms("Arguments", topics_in(OPERANDS, c->synopsis));
	print_terms("Options", options_of(c));
	json_array_foreach(examples, i, example)
		printf("%s  $ packhouse %s\n", i == 0 ? "\nExamples:\n" : "", as_text(example));
}

/* Lists the commands whose name starts with `prefix` and is longer. Returns their number. */
static size_t print_subcommands(const char *prefix, const char *heading, int width)
{
	const struct command *all = all_commands();
	size_t count = 0;

	for (const struct command *c = all; c->synopsis != NULL; c++) {
		if (!starts_with_words(c->synopsis, prefix) ||
		    equal(read_synopsis(c->synopsis)->name, prefix))
			continue;
		if (count++ == 0)
			puts(heading);
		else if (*prefix == '\0' && c->run == NULL && c[-1].run != NULL)
			puts("\nServer commands:");
		print_wrapped(c->synopsis, " [", printf("  "), 4, width);
		print_wrapped(c->description, " ", printf("        "), 8, width);
	}
	return count;
}

/* Removes `word` from the array. Returns false if it is not there. */
static bool take_word(json_t *words, const char *word)
{
	for (size_t i = 0; i < json_array_size(words); i++)
		if (equal(json_string_value(json_array_get(words, i)), word))
			return json_array_remove(words, i) == 0;
	return false;
}

static void print_advanced(json_t *words)
{
	for (const struct topic *t = METADB_COMMANDS; t->name != NULL; t++)
		if (deployment_in_container())
			json_array_append(words, pack("s", t->name));
	puts("\n\nAdvanced:");
	print_wrapped(as_enumeration(words), " ", printf("  "), 2, LINE_WIDTH);
}

static void print_overview(void)
{
	json_t *words = next_words(NULL);
	const char *heading = NULL;
	int count = 0, column = 0;

	printf("usage: packhouse %sCOMMAND [--json | --jq EXPR] [--yes]",
	       on_server() ? "[--dir DIR] " : "");
	for (const struct topic *t = COMMON_COMMANDS; t->description != NULL; t++) {
		if (t->name == NULL) {
			heading = t->description;
		} else if (take_word(words, t->name)) {
			if (heading != NULL)
				printf("\n\n%s:", heading);
			count = heading != NULL ? 0 : count + 1;
			heading = NULL;
			printf("%*s", count % 2 == 0 ? 0 : LINE_WIDTH / 2 - column,
			       count % 2 == 0 ? "\n" : "");
			column = printf("  %-11s %s", t->name, t->description);
		}
	}
	print_advanced(words);
	puts("\nRun `packhouse help all` to list all commands, or `packhouse COMMAND --help`.");
}

void print_help(const char *name)
{
	char *second = format("%s", name), *first = strsep(&second, " ");
	const struct syntax *s;
	size_t found = 0;

	if (*name == '\0') {
		print_overview();
		return;
	}
	if (equal(name, "all")) {
		print_subcommands("", "Registry commands:", SYNOPSIS_WIDTH);
		if (deployment_in_container())
			print_terms("Server commands", topics_in(METADB_COMMANDS, NULL));
		print_terms("Arguments", topics_in(OPERANDS, NULL));
		print_terms("Global options", topics_in(OPTIONS, NULL));
		print_terms("Environment", topics_in(VARIABLES, NULL));
		return;
	}
	if (find_command(all_commands(), (char *[]){first, second, NULL}, &s) != NULL)
		name = s->name; /* it may have been an alias */
	for (const struct command *c = all_commands(); c->synopsis != NULL; c++) {
		if (!equal(read_synopsis(c->synopsis)->name, name))
			continue;
		fputs(found++ > 0 ? "\n" : "", stdout);
		print_command(c);
	}
	if (print_subcommands(name, found > 0 ? "\nCommands:" : "Commands:", LINE_WIDTH) > 0)
		printf("\nRun `packhouse %s COMMAND --help` for options and examples.\n", name);
	else if (found == 0)
		reject_command(first, second);
	if (found > 0)
		print_terms("Global options", topics_in(OPTIONS, NULL));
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

static void print_man_terms(const char *request, json_t *terms)
{
	json_t *description;
	const char *term;

	puts(request);
	json_object_foreach(terms, term, description)
		print_man_entry(term, as_text(description));
}

static void print_man_command(const struct command *c)
{
	json_t *examples = details_of(c, "$"), *example;
	size_t i;

	print_man_entry(c->synopsis, c->description);
	print_man_terms(".RS", options_of(c));
	json_array_foreach(examples, i, example)
		print_roff(format(".PP\n$ packhouse %s\n", as_text(example)));
	puts(".RE");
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
		print_man_command(c);
	print_man_terms(".SH ARGUMENTS", topics_in(OPERANDS, NULL));
	print_man_terms(".SH OPTIONS", topics_in(OPTIONS, NULL));
	print_man_terms(".SH ENVIRONMENT", topics_in(VARIABLES, NULL));
	puts(".SH EXIT STATUS\n0 on success and 1 on failure.");
	if (on_server())
		puts("\\fBbackup\\fR exits with 2 if it saved everything except the layers, "
		     "and\n"
		     "\\fBbackup verify\\fR exits with 2 for an intact backup without layers.");
	puts(".SH FILES");
	print_man_entry("~/.config/packhouse/login.json", "The stored logins");
	if (on_server()) {
		print_man_entry(
			"/var/lib/packhouse",
			"Data, settings and logs. `packhouse.env` contains the URL and the "
			"site administrator's token");
		puts(".SH SEE ALSO\nThe manual in /usr/share/doc/packhouse/manual/README.md.");
	}
}
