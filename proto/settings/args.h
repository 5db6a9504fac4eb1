/* Settings on a command line: --key VALUE, --key=VALUE and the switches of settings_load(). */
#pragma once

#include "proto/settings/syntax.h"

/*
 * For syntax.take_setting: adds the flag at **argv to args->settings, and advances *argv if the
 * next word is its value. Returns NULL, or an error message in `a`.
 */
const char *args_take_setting(struct arena *a, char *const **argv, struct arguments *args);

struct flag {
	char key[64];
	const char *value; /* NULL for a switch, or if the value is missing */
};

/* Splits the setting or switch at argv[i], which starts with "--". Returns 1 or 2 words. */
int args_split_flag(int argc, char *const *argv, int i, struct flag *f);
