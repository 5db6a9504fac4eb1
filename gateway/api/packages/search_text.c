/*
 * Splits the text of a search into a name and a version. A pasted line has no fixed syntax, so
 * each of its words is ranked by how much it looks like an image reference or a commit.
 */
#include "gateway/api/packages/search_text.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/base/prefix.h"

#define SEPARATORS " \t\r\n\"'`=,;()[]{}<>|^\\"
#define HEX	   "0123456789abcdefABCDEF"

enum rank {
	RANK_NONE,
	RANK_KEYED,  /* web, after FROM or image: */
	RANK_TAGGED, /* web:1 */
	RANK_PATH,   /* acme/web */
	RANK_HOSTED, /* example.org/acme/web */
	RANK_COMMIT,
	RANK_DIGEST,
	RANK_REFERENCE, /* acme/web:1 */
	RANK_HOSTED_REFERENCE,
	RANK_LOCAL, /* anything with this registry's host */
	RANK_LOCAL_REFERENCE,
};

static bool is_digest(const char *text)
{
	return strncasecmp(text, "sha256:", 7) == 0 || strncasecmp(text, "sha512:", 7) == 0;
}

bool search_text_is_commit(const char *text)
{
	size_t len = strspn(text, HEX);

	return len >= 7 && len <= 64 && text[len] == '\0';
}

static bool is_ascii(char c)
{
	return (c & 0x80) == 0;
}

/* References are ASCII, so other text is a word of its own, except after OWNER/. */
static size_t word_length(const char *word)
{
	size_t len = 0;

	while (strchr(SEPARATORS, word[len]) == NULL && is_ascii(word[len]) == is_ascii(*word))
		len++;
	if (!is_ascii(*word))
		return len + strspn(word + len, ".:");
	return len > 0 && word[len - 1] == '/' ? len + strcspn(word + len, SEPARATORS) : len;
}

/* Returns the next word without its final punctuation, or "" at the end. */
static const char *next_word(struct arena *a, const char **text)
{
	for (;;) {
		const char *word = *text + strspn(*text, SEPARATORS);
		size_t len;

		/* A variable stands for the host: ${HOST}/, {{ host }}/, $HOST/ or %HOST%/. */
		if (*word == '/' && word > *text && strchr("})>", word[-1]) != NULL)
			word++;
		else if ((*word == '$' || *word == '%') &&
			 word[len = strcspn(word, "/" SEPARATORS)] == '/')
			word += len + 1;
		len = word_length(word);
		*text = word + len;
		while (len > 0 && strchr(".:", word[len - 1]) != NULL)
			len--;
		if (len > 0 || **text == '\0')
			return arena_memdup(a, word, len);
	}
}

/* Removes the scheme of a URL. Of a commit's URL, only the commit remains. */
static const char *without_scheme(struct arena *a, const char *word)
{
	const char *at = strstr(word, "://");

	if (at == NULL)
		return word;
	word = at + 3;
	at = strstr(word, "/commit/") ?: strstr(word, "/commits/");
	if (at == NULL)
		return word;
	at = strchr(at + 1, '/') + 1;
	return arena_memdup(a, at, strcspn(at, "/?#"));
}

/* The commit in git's OLD..NEW or TAG-3-gCOMMIT, or else the word. A tag of the second form is
 * still found, because it contains the commit. */
static const char *commit_in(struct arena *a, const char *word)
{
	const char *commit = word;

	for (const char *at = word; *at != '\0'; at++)
		if (has_prefix(at, "..") ||
		    (at > word && isdigit((unsigned char)at[-1]) && has_prefix(at, "-g")))
			commit = at + 2;
	if (commit == word || strpbrk(word, "/:@") != NULL)
		return word;
	commit = arena_memdup(a, commit, strcspn(commit, "-")); /* as in -dirty */
	return search_text_is_commit(commit) ? commit : word;
}

/* NAME@VERSION for [HOST]/v2/NAME/manifests/VERSION, or else NULL. */
static const char *requested_image(struct arena *a, const char *word)
{
	const char *name = strchr(word, '/'), *end;

	if (name == NULL || !has_prefix(name, "/v2/"))
		return NULL;
	name += strlen("/v2/");
	if ((end = strstr(name, "/manifests/")) == NULL)
		return NULL;
	word = end + strlen("/manifests/");
	word = arena_memdup(a, word, strcspn(word, "?#"));
	if (strchr(word, '/') != NULL || name + strcspn(name, ":@") < end)
		return NULL;
	return arena_printf(a, "%.*s@%s", (int)(end - name), name, word);
}

static struct search_text split_reference(struct arena *a, const char *text)
{
	const char *at, *name;

	if (strpbrk(text, "/:@") == NULL || is_digest(text))
		return (struct search_text){text, "", text};
	at = strrchr(text, '/') ?: text; /* an earlier colon belongs to a port */
	at += strcspn(at, ":@");
	name = arena_memdup(a, text, (size_t)(at - text));
	at = strchr(at, '@') ?: at; /* a digest overrides a tag */
	return (struct search_text){name, name, at + (*at != '\0')};
}

static enum rank rank_of(const char *word, const char *host, bool keyed)
{
	const char *slash = strrchr(word, '/');
	bool versioned = strpbrk(slash ?: word, ":@") != NULL;
	size_t first = strcspn(word, "/");

	if (is_digest(word))
		return RANK_DIGEST;
	if (search_text_is_commit(word))
		return RANK_COMMIT;
	/* Options, files, volumes, platforms, ports and dates. */
	if (!isalnum((unsigned char)*word) || strstr(word, ":/") != NULL ||
	    has_prefix(word, "linux/") || word[strspn(word, "0123456789/:.+-TZ")] == '\0')
		return RANK_NONE;
	if (slash == NULL)
		return versioned ? RANK_TAGGED : keyed ? RANK_KEYED : RANK_NONE;
	if (first == strlen(host) && strncasecmp(word, host, first) == 0)
		return versioned ? RANK_LOCAL_REFERENCE : RANK_LOCAL;
	if (strcspn(word, ".:") < first)
		return versioned ? RANK_HOSTED_REFERENCE : RANK_HOSTED;
	return versioned ? RANK_REFERENCE : RANK_PATH;
}

/* Typed words: the last may be a version, and the others a name. */
static struct search_text split_words(struct arena *a, const char *text)
{
	const char *last = strrchr(text, ' ');
	size_t len = (size_t)(last - text);

	while (len > 0 && text[len - 1] == ' ')
		len--;
	return (struct search_text){text, arena_memdup(a, text, len), last + 1};
}

struct search_text search_text_parse(struct arena *a, const char *text, const char *host)
{
	bool keyed =
		strstr(text, "FROM ") || strstr(text, "image:") || strstr(text, "image\":");
	bool is_merge = strstr(text, "Merge: ") != NULL; /* its last parent was merged */
	const char *rest = text, *best = "", *best_word = "", *after_best = "", *word, *option;
	size_t count = 0, best_at = 0, len;
	enum rank best_rank = RANK_NONE;
	struct search_text found;

	for (; *(word = next_word(a, &rest)) != '\0'; count++) {
		const char *bare = commit_in(a, without_scheme(a, word));
		const char *requested = requested_image(a, bare);
		enum rank rank = requested != NULL
					 ? RANK_LOCAL_REFERENCE
					 : rank_of(bare, host,
						   keyed && count > 0 && *word != '-' &&
							   strcmp(word, "image") != 0);

		if (count == 0 || rank > best_rank ||
		    (is_merge && rank == RANK_COMMIT && best_rank == rank &&
		     best_at + 1 == count)) {
			best = requested ?: bare;
			best_word = word;
			best_rank = rank;
			best_at = count;
			after_best = rest;
		}
	}
	text += strspn(text, " \t\r\n");
	for (len = strlen(text); len > 0 && isspace((unsigned char)text[len - 1]);)
		len--;
	text = arena_memdup(a, text, len);
	if (best_rank == RANK_COMMIT || best_rank == RANK_DIGEST) {
		if (count > 1 && best_at + 1 == count && !has_prefix(text, "commit ") &&
		    strchr(text, ' ') != NULL && strcmp(strrchr(text, ' ') + 1, best_word) == 0)
			return (struct search_text){text, split_words(a, text).name, best};
		return (struct search_text){text, "", best};
	}
	if (best_at == 0 && best_rank <= RANK_PATH && strchr(text, ' ') != NULL)
		return split_words(a, text);
	found = split_reference(a, best_rank == RANK_NONE && count != 1 ? text : best);
	/* As in a command of Helm, and in a row of `docker images`. */
	option = strstr(after_best, " --version");
	if (*found.version == '\0' && (option != NULL || best_at == 0)) {
		rest = option != NULL ? option + strlen(" --version") : after_best;
		word = next_word(a, &rest);
		found.version = is_ascii(*word) ? word : "";
	}
	return found;
}
