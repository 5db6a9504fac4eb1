/*
 * Offers commands, options and their values. It requests the names of packages and tags from
 * the registry, and the completion scripts discard the error if that fails.
 */
#include "deploy/client/complete.h"

#include <string.h>
#include <unistd.h>

#include "deploy/client/handlers.h"
#include "deploy/client/lookup.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int TIMEOUT_S = 5;
constexpr int PAGES_MAX = 10;

/* The completions of an operand or an option. */
static const struct {
	const char *name, *lines;
} VALUES[] = {
	{"VISIBILITY", "private\ninternal\npublic"},
	{"--visibility", "private\ninternal\npublic"},
	{"ROLE", "read\nwrite\nadmin"},
	{"SHELL", "bash\nzsh"},
	{"STATE", "on\noff"},
	{"--active", "on\noff"},
	{"--mode", "audit\nenforce"},
	{"--severity", "low\nmedium\nhigh\ncritical"},
	{"--sort", "size\npulls\nseverity\nupdated"},
	{"--auth", "basic\naws"},
};

static bool print_values(const char *name)
{
	for (size_t i = 0; i < countof(VALUES); i++)
		if (equal(name, VALUES[i].name)) {
			puts(VALUES[i].lines);
			return true;
		}
	return false;
}

/* Prints the names in a list that start with `typed`. A NULL `prefix` stands for "OWNER/". */
static void print_names(const char *path, const char *prefix, const char *typed)
{
	path = with_query(path, "per_page", "100");
	for (int pages = 0; path != NULL && pages < PAGES_MAX; pages++) {
		struct response r = http_send("GET", path, NULL, NULL);
		json_t *page = http_result(&r), *one;
		size_t i;

		json_array_foreach(page, i, one) {
			const char *name = format(
				"%s%s",
				or_else(prefix, format("%s/", text_at(one, "owner.login"))),
				or_else(string_at(one, "slug"), text_at(one, "name")));

			/* A shell inserts the name into the command line without quotes. */
			if (strncmp(name, typed, strlen(typed)) == 0 &&
			    name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789"
					      "ABCDEFGHIJKLMNOPQRSTUVWXYZ._-/:")] == '\0')
				puts(name);
		}
		path = r.next_page;
	}
}

static void print_owners(void)
{
	json_t *organizations, *one;
	size_t i;

	print_line("%s", text_at(get("user"), "login"));
	organizations = get("user/orgs?per_page=100");
	json_array_foreach(organizations, i, one)
		print_line("%s", text_at(one, "login"));
}

/* Completes ORG/NAME from an organization's `collection`: teams or robots. */
static void print_members_of(const char *collection, const char *typed)
{
	const char *org = format("%.*s", (int)strcspn(typed, "/"), typed);

	if (equal(org, typed))
		print_owners();
	else
		print_names(format("%s/%s", org_path(org), collection), format("%s/", org),
			    typed);
}

static void print_tags(const char *package, const char *prefix, const char *typed)
{
	const char *start = typed + strlen(prefix);

	print_names(with_query(format("%s/tags", package_path(package)), "q",
			       *start != '\0' ? start : NULL),
		    prefix, typed);
}

/* Completes OWNER/NAME, and with `has_version` also OWNER/NAME:TAG. */
static void print_references(const char *typed, bool has_version)
{
	const char *path = reads_site() ? "admin/packages" : "packages";
	char *name = format("%s", typed), *tag = strchr(name, ':'), *owner;

	if (tag != NULL) {
		*tag = '\0';
		if (has_version)
			print_tags(name, format("%s:", name), typed);
		return;
	}
	owner = strsep(&name, "/");
	if (name != NULL)
		path = with_query(with_query(path, "owner", owner), "q",
				  *name != '\0' ? name : NULL);
	print_names(path, NULL, typed);
}

static void print_operands(const struct command *c, const struct syntax *s, const char *typed)
{
	bool has_version = strchr(c->synopsis, ':') != NULL;
	const char *package = operand(0), *metavar;
	size_t index = invocation.args.operand_count;

	if (has_version && package != NULL && split_version(&package) != NULL)
		index++;
	if (index >= s->operand_count && s->operand_count > 0 &&
	    s->operands[s->operand_count - 1].repeats)
		index = s->operand_count - 1;
	if (index >= s->operand_count || print_values(metavar = s->operands[index].metavar))
		return;
	if (equal(metavar, "OWNER") || equal(metavar, "ORG"))
		print_owners();
	else if (strstr(metavar, "ORG/") != NULL)
		print_members_of(equal(s->words[0], "robot") ? "robots" : "teams", typed);
	else if (has_version && index > 0 && strchr(typed, '/') == NULL)
		print_tags(package, "", typed);
	else if (has_version || equal(metavar, "TARGET") ||
		 (equal(metavar, "OWNER/NAME") && !equal(s->words[0], "repo")))
		print_references(typed, has_version);
}

void print_completions(char *const *words)
{
	const struct parameter *previous;
	const struct command *c;
	const struct syntax *s;
	size_t count = 0, i;
	char **typed;
	json_t *word;

	alarm(TIMEOUT_S);
	while (words[count] != NULL)
		count++;
	if (count > 1 && words[count - 2][0] == '-' && print_values(words[count - 2]))
		return;
	typed = arena_alloc(invocation.arena, (count + 1) * sizeof(*typed));
	memcpy(typed, words, (count > 0 ? count - 1 : 0) * sizeof(*typed));
	parse_as("help", typed);
	if (operand(1) == NULL) {
		json_t *next = next_words(operand(0));

		json_array_foreach(next, i, word)
			puts(json_string_value(word));
	}
	if ((c = find_command(all_commands(), typed, &s)) == NULL)
		return;
	previous = words[count - 2][0] == '-' ? syntax_option(s, words[count - 2]) : NULL;
	if (previous != NULL &&
	    (equal(previous->name, "--owner") || equal(previous->name, "--org")))
		print_owners();
	if (previous != NULL && equal(previous->name, "--team") && operand(0) != NULL)
		print_names(format("%s/teams",
				   org_path(format("%.*s", (int)strcspn(operand(0), "/"),
						   operand(0)))),
			    "", words[count - 1]);
	if (previous != NULL && previous->metavar != NULL)
		return; /* the shell offers file names */
	for (i = 0; i < s->option_count; i++)
		puts(s->options[i].name);
	if (c->run != NULL && words[count - 1][0] != '-')
		print_operands(c, s, words[count - 1]);
}

void command_completion(void)
{
	extern const unsigned char bash_completion[], zsh_completion[]; /* see CMakeLists.txt */

	if (!has_word("bash zsh", operand(0)))
		usage_error("%s: expected bash or zsh", operand(0));
	printf("%s", equal(operand(0), "bash") ? bash_completion : zsh_completion);
}
