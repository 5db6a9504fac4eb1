/* Recognizes the settings on a command line. */
#include "proto/settings/args.h"

#include <stdio.h>
#include <string.h>

#include "proto/settings/rows.h"
#include "proto/settings/settings.h"

/* The word after argv[i], if it can be a value. */
static const char *next_value(int argc, char *const *argv, int i)
{
	return i + 1 < argc && !args_looks_like_option(argv[i + 1]) ? argv[i + 1] : NULL;
}

static bool is_setting_flag(const char *key)
{
	return setting_row_find(key) != NULL || strcmp(key, "config") == 0;
}

int args_split_flag(int argc, char *const *argv, int i, struct flag *f)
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

/* A name with a dot was meant to be a setting, for which settings_set() has suggestions. */
static const char *unknown_option(struct arena *a, const char *key)
{
	char why[512];

	if (strchr(key, '.') != NULL && settings_set(key, "", why, sizeof(why)) < 0)
		return arena_strdup(a, why);
	return arena_printf(a, "unknown option --%s", key);
}

const char *args_take_setting(struct arena *a, char *const **argv, struct arguments *args)
{
	struct flag f;
	int words = args_split_flag((*argv)[1] != NULL ? 2 : 1, *argv, 0, &f);

	if (is_setting_flag(f.key) && f.value == NULL)
		return arena_printf(a, "--%s needs a value", f.key);
	if (!is_setting_flag(f.key) &&
	    strstr(" help version check dump ", arena_printf(a, " %s ", f.key)) == NULL)
		return unknown_option(a, f.key);
	args->settings[args->setting_count++] = **argv;
	if (words == 2)
		args->settings[args->setting_count++] = *++*argv;
	return NULL;
}
