/* Access to a package, explained in words. */
#pragma once

#include "metadb/packages/explain.h"

/* One reason for a role. */
struct explain_line {
	enum role role;
	bool effective; /* false: it has no effect, and the text says why */
	const char *text;
};

/* The explanation for one person. */
struct explain_text {
	enum role role;	      /* the highest effective one */
	const char *sentence; /* "write: granted directly" */
	size_t count;
	struct explain_line *line;
};

/* `names`: the linked repository may be named even to people without a role on it. */
void explain_person(struct arena *a, const struct explanation *e, bool names,
		    struct explain_text *out);

/* The same for an entry of the list of effective access. */
void explain_holder(struct arena *a, const struct explanation *e, enum access_holder holder,
		    struct explain_text *out);

/* Returns a new object with role, explanation and reasons. */
json_t *explain_json(const struct explain_text *text);

/* Why a token may do something or not; *allowed says which. */
const char *explain_action(struct arena *a, const struct token_explanation *t,
			   enum action action, const char *namespace, bool *allowed);
