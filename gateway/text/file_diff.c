/*
 * The entries of all layers are sorted so that each directory is directly followed by its
 * contents. One pass then finds the entry that each image shows at each path. A stack holds
 * the ancestors of the current path, each with the lowest layer that is visible below it.
 */
#include "gateway/text/file_diff.h"

#include <stdlib.h>
#include <string.h>

#define WHITEOUT ".wh."
#define OPAQUE	 ".wh..wh..opq"

struct ancestor {
	const char *path;
	int lowest[DIFF_SIDES];
};

/* Returns "/a/b", or "" for the root. As in a root directory, ".." cannot leave the tree. */
static char *normalize(struct arena *a, const char *path)
{
	char *out = arena_alloc(a, strlen(path) + 2);
	size_t len = 0;

	for (size_t n; *path != '\0'; path += n + (path[n] == '/')) {
		n = strcspn(path, "/");
		if (n == 2 && memcmp(path, "..", 2) == 0) {
			while (len > 0 && out[--len] != '/')
				continue;
		} else if (n > 1 || (n == 1 && *path != '.')) {
			out[len++] = '/';
			memcpy(out + len, path, n);
			len += n;
		}
	}
	out[len] = '\0';
	return out;
}

static bool has_type(const struct diff_entry *e, const char *type)
{
	return e != NULL && strcmp(e->type, type) == 0;
}

void diff_entry_prepare(struct arena *a, struct diff_entry *e)
{
	char *path = normalize(a, e->path), *slash = strrchr(path, '/');
	char *name = slash != NULL ? slash + 1 : path;
	size_t prefix = strlen(WHITEOUT);

	e->effect = DIFF_ENTRY;
	if (slash != NULL && strcmp(name, OPAQUE) == 0) {
		e->effect = DIFF_OPAQUE;
		*slash = '\0';
	} else if (strncmp(name, WHITEOUT, prefix) == 0) {
		e->effect = DIFF_WHITEOUT;
		memmove(name, name + prefix, strlen(name + prefix) + 1);
	}
	e->path = path;
	if (e->link != NULL)
		e->link = has_type(e, "hardlink") ? normalize(a, e->link)
						  : arena_strdup(a, e->link);
}

/* The slash sorts before all other characters. */
static int path_rank(char c)
{
	return c == '\0' ? 0 : c == '/' ? 1 : 1 + (unsigned char)c;
}

/* Orders by path and layer. */
static int compare_places(const void *left, const void *right)
{
	const struct diff_entry *a = left, *b = right;
	size_t i = 0;

	while (a->path[i] == b->path[i] && a->path[i] != '\0')
		i++;
	if (a->path[i] != b->path[i])
		return path_rank(a->path[i]) - path_rank(b->path[i]);
	return memcmp(a->position, b->position, sizeof(a->position));
}

static int compare_entries(const void *left, const void *right)
{
	const struct diff_entry *a = left, *b = right;
	int order = compare_places(a, b);

	return order != 0 ? order : a->index - b->index;
}

/* Gives each hard link the content of its target in the same layer. */
static void resolve_hard_links(struct diff_entry *entries, size_t count)
{
	for (struct diff_entry *e = entries; e < entries + count; e++) {
		struct diff_entry key = *e;
		const struct diff_entry *target;

		if (!has_type(e, "hardlink") || e->link == NULL)
			continue;
		key.path = e->link;
		target = bsearch(&key, entries, count, sizeof(key), compare_places);
		if (!has_type(target, "file") || target->effect != DIFF_ENTRY)
			continue;
		e->type = target->type;
		e->link = NULL;
		e->size = target->size;
		memcpy(e->hash, target->hash, sizeof(e->hash));
	}
}

/*
 * Returns the entry that an image shows, out of those with one path, or NULL. *lowest is the
 * lowest layer that is visible at this path, and becomes the lowest that is visible below it.
 */
static const struct diff_entry *visible_entry(const struct diff_entry *first,
					      const struct diff_entry *end, int side,
					      int *lowest)
{
	const struct diff_entry *top = NULL;
	int own_lowest = *lowest;

	for (const struct diff_entry *e = first; e < end; e++) {
		int position = e->position[side];

		if (e->effect == DIFF_WHITEOUT && position > own_lowest)
			own_lowest = position;
		if ((e->effect != DIFF_ENTRY || !has_type(e, "directory")) &&
		    position > *lowest)
			*lowest = position;
		if (e->effect == DIFF_ENTRY && (top == NULL || position >= top->position[side]))
			top = e;
	}
	return top != NULL && top->position[side] >= own_lowest ? top : NULL;
}

static bool same_file(const struct diff_entry *a, const struct diff_entry *b)
{
	return has_type(a, b->type) && a->mode == b->mode && a->uid == b->uid &&
	       a->gid == b->gid && memcmp(a->hash, b->hash, sizeof(a->hash)) == 0 &&
	       strcmp(a->link != NULL ? a->link : "", b->link != NULL ? b->link : "") == 0;
}

static bool is_change(const struct file_change *c)
{
	const struct diff_entry *base = c->side[DIFF_BASE], *head = c->side[DIFF_HEAD];

	/* Archives need not have entries for directories. */
	if (base == NULL || head == NULL)
		return base != head && !has_type(base != NULL ? base : head, "directory");
	return !same_file(base, head);
}

static bool is_below(const char *path, const char *directory)
{
	size_t len = strlen(directory);

	return strncmp(path, directory, len) == 0 && path[len] == '/';
}

size_t file_diff(struct arena *a, struct diff_entry *entries, size_t count,
		 struct file_change *out)
{
	struct ancestor *stack = arena_alloc(a, (count + 1) * sizeof(*stack)), *top = stack;
	size_t changes = 0;

	if (count == 0)
		return 0;
	qsort(entries, count, sizeof(*entries), compare_entries);
	resolve_hard_links(entries, count);
	*top = (struct ancestor){"", {1, 1}};
	for (const struct diff_entry *e = entries, *end = e; e < entries + count; e = end) {
		while (end < entries + count && strcmp(end->path, e->path) == 0)
			end++;
		while (top > stack && !is_below(e->path, top->path))
			top--;
		top[1] = top[0];
		(++top)->path = e->path;
		for (int side = 0; side < DIFF_SIDES; side++)
			out[changes].side[side] =
				visible_entry(e, end, side, &top->lowest[side]);
		changes += is_change(&out[changes]);
	}
	return changes;
}
