/*
 * Parses tags into series and orders them by version. A version starts with two numbers, such
 * as 1.4, optionally after a v. A single number is not a version, because a short commit hash
 * can be all digits and would rank as the newest forever.
 */
#include "metadb/retention/series.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/model/version_order.h"

static const char digits[] = "0123456789";

/* The length of the counter that begins at c, or 0. `start` is the start of the variant. */
static size_t counter_at(const char *start, const char *c, enum retention_counter *form)
{
	bool word_begins = c == start || c[-1] == '-';
	size_t len = 1 + strspn(c + 1, digits), hash;

	if (*c == '.' && c > start && isalpha((unsigned char)c[-1])) {
		*form = COUNTER_DOTTED;
	} else if (word_begins && *c == 'r') {
		*form = COUNTER_REVISION;
	} else if (word_begins && isdigit((unsigned char)*c) &&
		   strncmp(c + len, "-g", 2) == 0) {
		*form = COUNTER_COMMITS;
		hash = strspn(c + len + 2, "0123456789abcdef");
		return hash >= 7 ? len + 2 + hash : 0;
	} else {
		return 0;
	}
	return len > 1 ? len : 0;
}

/* Cuts the first counter out of the variant. Other numbers, such as those of jdk17, debian-12
 * and alpine3.20, name different variants. */
static void cut_counter(struct retention_series *s)
{
	const char *start = s->variant.data, *end = start + s->variant.len;

	for (const char *c = start; c < end; c++) {
		enum retention_counter form = COUNTER_NONE;
		const char *next = c + counter_at(start, c, &form);

		if (next > c && (next == end || *next == '-')) {
			s->counter = form;
			s->variant.len = (size_t)(c - start);
			s->tail = (struct slice){next, (size_t)(end - next)};
			return;
		}
	}
}

/* Does this pre-release label name an automatic build? */
static bool is_nightly(const char *label)
{
	static const char *const words[] = {"snapshot", "nightly", "canary", "dev"};

	for (size_t i = 0; i < countof(words); i++)
		if (strncasecmp(label, words[i], strlen(words[i])) == 0)
			return true;
	return false;
}

/* Reads what follows the numbers: "-alpine", "rc1", "-rc.1-alpine", "-1". */
static void read_rest(const char *rest, struct retention_series *out)
{
	/* Helm writes the + of build metadata as _. In an image's tag it may begin a variant.
	 */
	const char *end = rest + strcspn(rest, out->chart ? "_" : "");
	bool hyphen = *rest == '-', underscore = *rest == '_' && !out->chart;
	size_t early;

	rest += rest < end && strchr("-._", *rest) != NULL;
	/* A bare -dev also names the variant of an image that has development tools. */
	early = !out->chart && strcmp(rest, "dev") == 0 ? 0 : version_prerelease_length(rest);
	out->early = early > 0;
	out->nightly = out->early && is_nightly(rest);
	rest += early;
	rest += early > 0 && *rest == '-';
	if (rest + strspn(rest, "0123456789.") < end)
		out->variant = (struct slice){rest, (size_t)(end - rest)};
	else if (hyphen && !out->early)
		out->counter = COUNTER_NUMBER;
	else if (underscore && !out->early)
		out->counter = COUNTER_UPDATE;
}

static bool by_version(const struct retention_rule *rule, const char *tag,
		       struct retention_series *out)
{
	const char *number = tag + (*tag == 'v' || *tag == 'V');
	size_t major = strspn(number, digits), minor, all;

	if (major == 0 || number[major] != '.')
		return false;
	minor = strspn(number + major + 1, digits);
	if (minor == 0)
		return false;
	all = minor += major + 1;
	while (number[all] == '.' && strspn(number + all + 1, digits) > 0)
		all += 1 + strspn(number + all + 1, digits);
	out->name = (struct slice){number, rule->per == PER_MAJOR   ? major
					   : rule->per == PER_MINOR ? minor
								    : 0};
	read_rest(number + all, out);
	if (rule->group_suffixes)
		cut_counter(out);
	return true;
}

bool retention_series(const struct retention_rule *rule, unsigned kinds, const char *tag,
		      struct retention_series *out)
{
	const char *hyphen;

	*out = (struct retention_series){.name = {"", 0}, .variant = {"", 0}, .tail = {"", 0}};
	if (rule->by_version) {
		out->chart = (kinds & RETENTION_CHART) != 0;
		return tag != NULL && by_version(rule, tag, out);
	}
	if (rule->per == PER_PREFIX && tag != NULL) {
		hyphen = strrchr(tag, '-');
		out->name = (struct slice){tag, hyphen != NULL ? (size_t)(hyphen - tag)
							       : strlen(tag)};
	}
	return true;
}

/* A bare 386 is not listed, because it is more often a build number. */
static bool begins_with_architecture(const char *text)
{
	static const char *const names[] = {
		"amd64",   "x86_64", "arm64",	"arm64v8",   "aarch64", "arm",
		"armhf",   "armv6",  "armv7",	"arm32v6",   "arm32v7", "i386",
		"ppc64le", "s390x",  "loong64", "linux-386", "riscv64"};

	for (size_t i = 0; i < countof(names); i++) {
		size_t len = strlen(names[i]);

		if (strncmp(text, names[i], len) == 0 && !isalnum((unsigned char)text[len]))
			return true;
	}
	return false;
}

bool retention_platform_tags(const char *tags)
{
	bool found = false; /* in the current tag */

	for (const char *word = tags;; word++) {
		found = found || begins_with_architecture(word);
		word += strcspn(word, "-_. ");
		if (*word == '\0' || (*word == ' ' && !found))
			return found;
		found = found && *word != ' ';
	}
}

static int compare_slices(struct slice a, struct slice b)
{
	if (a.len != b.len)
		return a.len < b.len ? -1 : 1;
	return memcmp(a.data, b.data, a.len);
}

int retention_series_compare(const struct retention_series *a, const struct retention_series *b)
{
	int order = compare_slices(a->name, b->name);

	if (order == 0)
		order = compare_slices(a->variant, b->variant);
	if (order == 0)
		order = compare_slices(a->tail, b->tail);
	if (order == 0)
		order = (int)a->counter - (int)b->counter;
	if (order == 0)
		order = a->chart - b->chart;
	if (order == 0)
		order = a->nightly - b->nightly;
	return order != 0 ? order : a->early - b->early;
}

int retention_series_order(const struct retention_series *series, const char *a, const char *b)
{
	/* SemVer compares these two counters as text, and would rank r9 above r10. */
	bool textual =
		series->counter == COUNTER_REVISION || series->counter == COUNTER_COMMITS;

	return series->chart && !textual ? semver_order(a, b) : version_order(a, b);
}
