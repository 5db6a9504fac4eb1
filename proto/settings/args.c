/* Splits a command line into options, their values and operands. */
#include "proto/settings/args.h"

#include <stdio.h>
#include <string.h>

#include "proto/settings/rows.h"
#include "proto/settings/settings.h"

/* The word after argv[i], if it can be a value. */
static const char *next_value(int argc, char **argv, int i)
{
	return i + 1 < argc && !args_looks_like_option(argv[i + 1]) ? argv[i + 1] : NULL;
}

static bool is_setting_flag(const char *key)
{
	return setting_row_find(key) != NULL || strcmp(key, "config") == 0;
}

int args_split_flag(int argc, char **argv, int i, struct flag *f)
{
	const char *text = argv[i] + 2;
	size_t len = strcspn(text, "=");

	snprintf(f->key, sizeof(f->key), "%.*s", (int)len, text);
	f->value = text[len] == '=' ? text + len + 1 : NULL;
	if (f->value != NULL || !is_setting_flag(f->key))
		return 1;
	f->value = next_value(argc, argv, i);
	return f->value != NULL ? 2 : 1;
}

static bool list_has(struct arena *a, const char *list, const char *word)
{
	return strstr(arena_printf(a, " %s ", list), arena_printf(a, " %s ", word)) != NULL;
}

static const struct command_option *find_option(struct arena *a, const struct command_syntax *s,
						const char *name)
{
	for (const struct command_option *o = s->options; o->name != NULL; o++)
		if (strcmp(o->name, name) == 0 && list_has(a, o->commands, s->command))
			return o;
	return NULL;
}

/* Stores the option at argv[*i], and moves *i to its value if that is the next word. */
static const char *read_option(struct arena *a, const struct command_option *o,
			       const char *value, int argc, char **argv, int *i)
{
	if (o->is_set != NULL) {
		*o->is_set = true;
		return value != NULL ? arena_printf(a, "--%s takes no value", o->name) : NULL;
	}
	if (value == NULL && (value = next_value(argc, argv, *i)) != NULL)
		++*i;
	*o->value = value;
	if (value != NULL && *value != '\0')
		return NULL;
	return arena_printf(a, "--%s needs a value (write --%s=VALUE if it starts with a dash)",
			    o->name, o->name);
}

/* A name with a dot was meant to be a setting, for which settings_set() has suggestions. */
static const char *unknown_option(struct arena *a, const char *key)
{
	char why[512];

	if (strchr(key, '.') != NULL && settings_set(key, "", why, sizeof(why)) < 0)
		return arena_strdup(a, why);
	return arena_printf(a, "unknown option --%s", key);
}

const char *args_extract_options(struct arena *a, struct command_syntax *s, int *argc,
				 char **argv)
{
	const char *error = NULL;
	bool options_ended = false;
	int kept = 1;

	for (int i = 1; i < *argc && error == NULL; i++) {
		const struct command_option *option;
		struct flag f;
		int words;

		if (options_ended || argv[i][0] != '-' || argv[i][1] == '\0') {
			if (s->operand_count == s->operands_max)
				return arena_printf(a, "unexpected argument %s", argv[i]);
			s->operands[s->operand_count++] = argv[i];
			continue;
		}
		if (argv[i][1] != '-')
			return arena_printf(a, "unknown option %s", argv[i]);
		options_ended = argv[i][2] == '\0';
		if (options_ended)
			continue;
		words = args_split_flag(*argc, argv, i, &f);
		if ((option = find_option(a, s, f.key)) != NULL) {
			error = read_option(a, option, f.value, *argc, argv, &i);
		} else if (is_setting_flag(f.key) && f.value == NULL) {
			error = arena_printf(a, "--%s needs a value", f.key);
		} else if (is_setting_flag(f.key) ||
			   list_has(a, "help version check dump", f.key)) {
			argv[kept++] = argv[i];
			if (words == 2)
				argv[kept++] = argv[++i];
		} else {
			error = unknown_option(a, f.key);
		}
	}
	*argc = kept;
	return error;
}
