/* Internal to this folder: the table of settings, parsing of values, and their forms. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"

enum setting_kind {
	SETTING_KIND_INT,
	SETTING_KIND_SIZE,
	SETTING_KIND_TIME,
	SETTING_KIND_BOOL,
	SETTING_KIND_TEXT,
};

/* The form of a text setting: returns the value in its normal form, in the arena, or NULL with
 * a text in *why that says what would be right. */
typedef const char *setting_form(struct arena *a, const char *value, const char **why);

setting_form form_text, form_path, form_level, form_log_format, form_database, form_name,
	form_secret, form_names, form_host, form_hosts, form_endpoint, form_endpoint_if_any,
	form_endpoints, form_listeners, form_peer_host, form_keys, form_url, form_origins,
	form_networks, form_proxy, form_no_proxy, form_url_or_off, form_proxy_headers,
	form_domain;
setting_form form_bucket_url, form_bucket_endpoint, form_bucket_region, form_bucket_mode,
	form_bucket_addressing, form_bucket_credentials, form_bucket_redirect;

/* In the order in which settings are listed. */
enum setting_tier {
	SETTING_COMMON,	    /* what most operators need */
	SETTING_DEPLOYMENT, /* `packhouse up`, Compose or the Helm chart sets it */
	SETTING_ADVANCED,   /* the default suits most registries */
	SETTING_TIER_COUNT,
};

struct setting_row {
	const char *key;
	const char *aliases[3]; /* ends with NULL */
	unsigned readers;
	enum setting_tier tier;
	enum setting_kind kind;
	size_t offset;
	int64_t number;	  /* default of numbers and booleans */
	const char *text; /* default of texts */
	int64_t min;
	int64_t max;
	setting_form *form;  /* of texts */
	const char *example; /* may be empty */
	const char *doc;     /* Markdown */
};

extern const struct setting_row SETTING_ROWS[];
extern const size_t SETTING_ROW_COUNT;

void settings_reset(void);
/* Find a row by its key or an alias; letter case is ignored, and '-', '_' and '.' are the same.
 */
const struct setting_row *setting_row_find(const char *key);
/* On failure a sentence is in why. */
int setting_row_set(const struct setting_row *row, const char *value, char *why,
		    size_t why_size) MUST_CHECK;
/* The value as it is printed in messages and by --dump. */
void setting_row_print(FILE *out, const struct setting_row *row);
void setting_readers_print(FILE *out, const struct setting_row *row, const char *separator);
/* The length of the description's first sentence. */
int setting_summary_length(const char *doc);
/* For --help: the program's common settings, and the names of those that a deployment sets. */
void settings_print_help(FILE *out, unsigned program);
/* The row's key or alias that `name` may be a typo of, or NULL. */
const char *setting_row_near(const struct setting_row *row, const char *name);
/* It may hold a password: messages do not repeat it. */
bool setting_row_secret(const struct setting_row *row);

/* value.c: numbers, sizes, times, and switches. ERR_SYNTAX, ERR_LIMIT. */
int setting_number_parse(enum setting_kind kind, const char *text, int64_t *out) MUST_CHECK;
void setting_number_print(FILE *out, enum setting_kind kind, int64_t n);
int setting_bool_parse(const char *text, bool *out) MUST_CHECK;
/* Remove blanks around the value, quotes around the whole value, and a comment after the
 * quotes. */
const char *setting_value_trim(struct arena *a, const char *value);
/* Also remove a comment, for values that cannot contain '#'. */
const char *setting_value_bare(struct arena *a, const char *value);
/* Length in bytes of the blank at `text`, 0: none. Includes Unicode blanks, which copying from
 * web pages and word processors adds. */
size_t setting_blank(const char *text);
