/* Reads a synopsis, and parses a command line according to it. */
#include "proto/settings/syntax.h"

#include <ctype.h>
#include <string.h>

#include "proto/base/spelling.h"

/* An empty value of these types means "none". */
#define MAY_BE_EMPTY \
	" ADDRESS JSON KIND N NAME SCOPE STATE TEAM=ROLE TEXT URL USERNAME=ROLE WORD "

/* Removes the closing bracket and the ellipsis from the last word of a parameter. */
static const char *strip_marks(char *word, struct parameter *p)
{
	p->repeats = strstr(word, "…") != NULL ||
		     (islower((unsigned char)*word) && strchr(word, '=') != NULL);
	word[strcspn(word, "]…")] = '\0';
	return word;
}

struct syntax *syntax_read(struct arena *a, const char *synopsis)
{
	struct syntax *s = arena_alloc(a, sizeof(*s));
	char *rest = arena_strdup(a, synopsis), *word;

	while ((word = strsep(&rest, " ")) != NULL) {
		struct parameter p = {.optional = *word == '['};

		assert(s->option_count < SYNTAX_WORDS_MAX &&
		       s->operand_count < SYNTAX_WORDS_MAX);
		word += p.optional;
		if (islower((unsigned char)*word) && s->word_count < 2) {
			s->name = s->name == NULL ? word
						  : arena_printf(a, "%s %s", s->name, word);
			s->words[s->word_count++] = word;
		} else if (*word != '-') {
			p.metavar = strip_marks(word, &p);
			s->operands[s->operand_count++] = p;
		} else {
			if (word[1] != '-') {
				p.letter = word[1];
				word += strlen("-X|");
			}
			if (strchr(word, ']') == NULL && rest != NULL && *rest != '[')
				p.metavar = strip_marks(strsep(&rest, " "), &p);
			else
				strip_marks(word, &p);
			p.name = word;
			s->options[s->option_count++] = p;
		}
	}
	return s;
}

const struct parameter *syntax_option(const struct syntax *s, const char *name)
{
	for (size_t i = 0; i < s->option_count; i++)
		if (name[1] == '-' ? strcmp(name, s->options[i].name) == 0
				   : name[1] != '\0' && name[1] == s->options[i].letter)
			return &s->options[i];
	return NULL;
}

static const char *similar_option(const struct syntax *s, const char *name)
{
	for (size_t i = 0; i < s->option_count; i++)
		if (spelling_close(name + strspn(name, "-"), s->options[i].name + 2))
			return s->options[i].name;
	return NULL;
}

/* Free text may start with a dash, unless it resembles one of the command's options. */
static bool is_option_instead_of_value(struct arena *a, const struct syntax *s,
				       const struct parameter *p, const char *word)
{
	if (!args_looks_like_option(word))
		return false;
	if (s->take_setting != NULL ||
	    (strcmp(p->metavar, "TEXT") != 0 && strcmp(p->metavar, "NAME") != 0))
		return true;
	word = arena_memdup(a, word, strcspn(word, "="));
	return strlen(word) == 2 || syntax_option(s, word) != NULL ||
	       similar_option(s, word) != NULL;
}

/* Stores the option at **argv, and advances *argv if the next word is its value. */
static const char *take_option(struct arena *a, const struct syntax *s, char *const **argv,
			       struct arguments *args)
{
	const char *word = **argv, *next = (*argv)[1];
	const char *name = arena_memdup(a, word, strcspn(word, "="));
	const struct parameter *p = syntax_option(s, name);
	const char *value = word + (word[1] == '-' ? strlen(name) : 2);

	if (p == NULL && s->take_setting != NULL && word[1] == '-')
		return s->take_setting(a, argv, args);
	if (p == NULL) {
		if (args->error == NULL)
			args->suggestion = similar_option(s, name);
		return arena_printf(a, "unknown option %s", name);
	}
	if (p->metavar == NULL) {
		if (*value != '\0')
			return arena_printf(a, "%s takes no value", p->name);
		value = "yes";
	} else if (*value != '\0') {
		value += *value == '=';
	} else if (next == NULL) {
		return arena_printf(a, "%s needs a value", name);
	} else if (is_option_instead_of_value(a, s, p, next)) {
		return arena_printf(
			a, "%s needs a value (write %s=VALUE if the value starts with a dash)",
			name, p->name);
	} else {
		value = *++*argv;
	}
	if (*value == '\0' &&
	    (s->take_setting != NULL ||
	     strstr(MAY_BE_EMPTY, arena_printf(a, " %s ", p->metavar)) == NULL))
		return arena_printf(a, "%s needs a value", p->name);
	args->options[args->option_count++] = (struct given_option){p->name, value};
	return NULL;
}

struct arguments syntax_parse(struct arena *a, const struct syntax *s, char *const *argv)
{
	struct arguments args = {};
	bool options_ended = false;
	size_t count = 0;

	while (argv[count] != NULL)
		count++;
	args.options = arena_alloc(a, (count + 2) * sizeof(*args.options));
	args.operands = arena_alloc(a, (count + 1) * sizeof(*args.operands));
	args.settings = arena_alloc(a, (count + 2) * sizeof(*args.settings));
	args.setting_count = 1;
	for (; *argv != NULL; argv++) {
		bool in_name = args.operand_count == 0 && args.matched_words < s->word_count;

		if (!options_ended && strcmp(*argv, "--") == 0) {
			options_ended = args.matched_words > 0 || !in_name;
		} else if (!options_ended && (*argv)[0] == '-' && (*argv)[1] != '\0') {
			const char *error = take_option(a, s, &argv, &args);

			args.error = args.error != NULL ? args.error : error;
		} else if (in_name && strcmp(*argv, s->words[args.matched_words]) == 0) {
			args.matched_words++;
		} else {
			args.operands[args.operand_count++] = *argv;
		}
	}
	return args;
}

const char *arguments_find(const struct arguments *args, const char *name)
{
	for (size_t i = args->option_count; i-- > 0;)
		if (strcmp(args->options[i].name, name) == 0)
			return args->options[i].value;
	return NULL;
}

const char *syntax_check(struct arena *a, const struct syntax *s, const struct arguments *args)
{
	if (args->error != NULL)
		return args->error;
	for (const struct parameter *p = s->options; p < s->options + s->option_count; p++)
		if (!p->optional && arguments_find(args, p->name) == NULL)
			return arena_printf(a, "%s is missing", p->name);
	return syntax_check_operands(a, s, args);
}

const char *syntax_check_operands(struct arena *a, const struct syntax *s,
				  const struct arguments *args)
{
	size_t most = s->operand_count, count = args->operand_count;

	if (count < most && !s->operands[count].optional)
		return arena_printf(a, "%s is missing", s->operands[count].metavar);
	if (count > most && (most == 0 || !s->operands[most - 1].repeats))
		return arena_printf(a, "unexpected argument %s", args->operands[most]);
	for (size_t i = 0; i < count; i++)
		if (*args->operands[i] == '\0') /* such as an unset variable in a script */
			return "an argument is empty";
	return NULL;
}
