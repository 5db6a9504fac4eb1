/*
 * The `bucket.*` settings that need interpretation. Read the others from settings().
 *
 * Settings are constant in a process. An operator changes the mode with a rolling restart, so
 * processes in different modes run side by side.
 */
#pragma once

enum bucket_mode {
	BUCKET_NONE, /* bucket.url is empty */
	BUCKET_COPY,
	BUCKET_TIER,
	BUCKET_PRIMARY,
	BUCKET_DRAIN,
};

enum bucket_redirect { BUCKET_REDIRECT_NEVER, BUCKET_REDIRECT_COLD, BUCKET_REDIRECT_ALL };

/* The configured mode, whatever bucket.read_only is. Its name is settings()->bucket_mode. */
enum bucket_mode bucket_mode(void);
/* Whether there is a bucket, bucket.read_only is off, and this is not a second site. */
bool bucket_writable(void);
/* Lets this process write although it belongs to a second site. */
void bucket_allow_promotion(void);
/* BUCKET_REDIRECT_NEVER if there is no bucket. */
enum bucket_redirect bucket_redirect(void);
/* Whether the store accepts a range such as "bytes=-5". */
bool bucket_serves_suffix_ranges(void);

/* The end of bucket.url: "" or "/PREFIX". */
const char *bucket_url_prefix(void);

/* Reports contradictory settings and unusable files; for the `check` of settings_load(). */
void bucket_check_settings(void);
