/* Shows what the registry reports that a change would do, and asks for confirmation. */
#pragma once

#include "deploy/client/http.h"

#define DELETED_ACCOUNT_FACTS                                                                \
	"A site administrator can restore its packages to another owner during the restore " \
	"window. If it has ever had public packages, its name can never be used again."

/* When a command asks, unless it has --yes. */
enum asking {
	ASK_IF_LOSS = 0,	  /* on a terminal, if the change may take something away */
	ASK_ON_TERMINAL = 1 << 0, /* on a terminal, whatever the effect */
	ASK_ALWAYS = 1 << 1,	  /* the same, and without a terminal the command fails */
	OWN_DRY_RUN = 1 << 2,	  /* a dry run continues, because it has its own output */
	NO_EFFECT = 1 << 3,	  /* the route lacks HAS_EFFECT, and has only a dry run */
};

struct change {
	const char *method, *path;
	const json_t *body;
	const char *label; /* tells it from the command's other changes */
};

/*
 * Prints the effect of each request, and returns only if the command may send them. Fails if
 * the registry would refuse one. A dry run ends here; with --json it prints `subject`, which
 * may be NULL. `summary` names the change, and adds only what an effect cannot state.
 */
void confirm_effect(const struct change *changes, size_t count, enum asking asking,
		    const json_t *subject, const char *summary);
/* confirm_effect() for one request, and then request(). */
json_t *confirmed_request(const char *method, const char *path, const json_t *body,
			  enum asking asking, const json_t *subject, const char *fmt, ...)
	PRINTF_LIKE(6, 7);
/* get(), but NULL without a request unless confirm_effect() will print its subject. */
json_t *subject_at(const char *path);

/*
 * Returns true, and tells the user, if a grant would add nothing to the role `held`, which may
 * be NULL. Only --lower replaces a role with a lower one.
 */
bool already_has_role(const char *grantee, const char *target, const char *held,
		      const char *wanted);
