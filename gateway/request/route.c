/*
 * Matching paths against patterns, segment by segment.
 *
 *   pattern   /v2/ {name}      /blobs/uploads/ {uuid}
 *   path      /v2/ acme/team/app /blobs/uploads/ 0196…
 *             head   middle: the rest      tail
 *
 * A few dozen rows are tried in order; most fall at their first literal, so there is nothing to
 * build or to keep.
 */
#include "gateway/request/route.h"

#include <string.h>

constexpr int PATTERN_SEGMENTS_MAX = 16;

/* Segments of a pattern; `rest` is the index of the one that may take several, if any. */
struct pattern {
	unsigned count;
	unsigned rest;
	bool slash; /* ends in one, which may be left out */
	struct slice segment[PATTERN_SEGMENTS_MAX];
};

static bool is_param(struct slice s)
{
	return s.len > 2 && s.data[0] == '{';
}

static void pattern_split(const char *text, const char *rest, struct pattern *out)
{
	const char *at = text + 1;

	*out = (struct pattern){.rest = PATTERN_SEGMENTS_MAX};
	assert(text[0] == '/');
	out->slash = text[strlen(text) - 1] == '/';
	while (*at != '\0') {
		size_t len = strcspn(at, "/");
		struct slice s = {at, len};

		assert(out->count < PATTERN_SEGMENTS_MAX);
		if (len == strlen(rest) && memcmp(at, rest, len) == 0)
			out->rest = out->count;
		out->segment[out->count++] = s;
		at += len + (at[len] == '/');
	}
}

static bool same(struct slice a, struct slice b)
{
	return a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

static void add_param(struct route_match *m, struct slice pattern, const char *value)
{
	assert(m->count < ROUTE_PARAMS_MAX);
	m->param[m->count].name = (struct slice){pattern.data + 1, pattern.len - 2};
	m->param[m->count].value = value;
	m->count++;
}

static bool match_run(const struct slice *pattern, const struct slice *path, unsigned count,
		      struct route_match *m)
{
	for (unsigned i = 0; i < count; i++) {
		if (!is_param(pattern[i])) {
			if (!same(pattern[i], path[i]))
				return false;
		} else if (path[i].len == 0) {
			return false;
		} else {
			add_param(m, pattern[i], path[i].data);
		}
	}
	return true;
}

static const char *join(struct arena *a, const struct slice *s, unsigned count)
{
	size_t len = 0;
	char *text, *to;

	for (unsigned i = 0; i < count; i++)
		len += s[i].len + 1;
	to = text = arena_alloc(a, len);
	for (unsigned i = 0; i < count; i++) {
		if (i > 0)
			*to++ = '/';
		memcpy(to, s[i].data, s[i].len);
		to += s[i].len;
	}
	return text;
}

/* `rest`: the parameter that may take several segments */
/* Rejects most routes cheaply, by the segments before their first parameter. */
static bool may_match(const char *text, const struct uri_path *path)
{
	for (unsigned i = 0; i < path->count && text[0] == '/' && text[1] != '{'; i++) {
		const struct slice *segment = &path->segment[i];

		text++;
		for (size_t k = 0; k < segment->len; k++, text++)
			if (*text == '\0' || *text != segment->data[k])
				return false;
	}
	return true;
}

static bool match(const char *text, const char *rest, struct arena *a,
		  const struct uri_path *path, struct route_match *m)
{
	struct pattern p;
	unsigned count = path->count;
	bool slash = count > 0 && path->segment[count - 1].len == 0;
	unsigned tail, first;

	m->count = 0;
	if (!may_match(text, path))
		return false;
	pattern_split(text, rest, &p);
	if (slash && !p.slash)
		return false;
	count -= slash;
	if (p.rest == PATTERN_SEGMENTS_MAX)
		return count == p.count && match_run(p.segment, path->segment, count, m);
	if (count < p.count)
		return false;
	tail = p.count - p.rest - 1;
	first = count - tail;
	if (!match_run(p.segment, path->segment, p.rest, m) ||
	    !match_run(p.segment + p.rest + 1, path->segment + first, tail, m))
		return false;
	add_param(m, p.segment[p.rest], join(a, path->segment + p.rest, first - p.rest));
	return true;
}

/* HEAD is a GET whose body stays here: what a GET changes must not happen by it. */
static unsigned methods_of(const struct route *r)
{
	bool heads = (r->methods & METHOD_GET) != 0 && !r->access.changes;

	return r->methods | (heads ? METHOD_HEAD : 0);
}

static unsigned segments_of(const char *pattern)
{
	unsigned n = 0;

	for (; *pattern != '\0'; pattern++)
		n += *pattern == '/';
	return n;
}

/*
 * REST has a package's name in one segment, team%2Fapp, but some proxies decode paths. So where
 * no pattern fits, the name may take several; the longest pattern is the one that was meant.
 * NULL: none.
 */
static const struct route *find_decoded(const struct route *rows, struct arena *a,
					const struct uri_path *path, struct route_match *out)
{
	const struct route *best = NULL;

	for (const struct route *r = rows; r->pattern != NULL; r++) {
		struct route_match m = {.name_joined = true};

		if ((best == NULL || segments_of(r->pattern) > segments_of(best->pattern)) &&
		    match(r->pattern, "{package_name}", a, path, &m)) {
			best = r;
			*out = m;
		}
	}
	return best;
}

void route_find(const struct route *rows, struct arena *a, enum method method,
		const struct uri_path *path, struct route_match *out)
{
	const struct route *r;

	*out = (struct route_match){};
	for (r = rows; r->pattern != NULL; r++)
		if (match(r->pattern, "{name}", a, path, out))
			break;
	if (r->pattern == NULL) {
		*out = (struct route_match){};
		r = find_decoded(rows, a, path, out);
	}
	if (r == NULL)
		return;
	for (const struct route *same_row = r;
	     same_row->pattern != NULL && strcmp(same_row->pattern, r->pattern) == 0;
	     same_row++) {
		out->allowed |= methods_of(same_row);
		if (out->route == NULL && (methods_of(same_row) & (unsigned)method) != 0)
			out->route = same_row;
	}
}

bool route_changes(const struct route *r, enum method method)
{
	if (r->access.changes)
		return true;
	return (method & (METHOD_GET | METHOD_HEAD)) == 0 && !r->access.changes_nothing;
}

unsigned route_scopes(const struct route_access *access)
{
	switch (access->need) {
	case NEED_SITE_ADMIN:
		return SCOPE_SITE_ADMIN;
	case NEED_ORG_ADMIN:
		return access->scopes != 0 ? access->scopes : SCOPE_ADMIN_ORG;
	case NEED_ORG_MEMBER:
		return access->scopes != 0 ? access->scopes : SCOPE_READ_ORG;
	case NEED_PACKAGE:
		return action_scopes(access->action);
	case NEED_CALLER:
		return access->scopes;
	case NEED_NOTHING:
	case NEED_VALID:
	case NEED_REPOSITORY:
	case NEED_SCANNER:
		break;
	}
	return 0;
}
