/* The objects of a configuration, declared or found in the registry, as a tree. */
#pragma once

#include "deploy/client/apply/kinds.h"
#include "deploy/client/apply/yaml.h"

/* The value of each secret under --skip-secrets. It is valid as a password and as a URL. */
#define SKIPPED_SECRET "https://secret.invalid/"

enum action {
	ACTION_NONE,
	ACTION_CREATE,
	ACTION_UPDATE,
	ACTION_ADOPT,	/* it is as declared, but not recorded as managed */
	ACTION_PENDING, /* its package does not exist */
	ACTION_UNKNOWN, /* it cannot be read before the caller can act as an owner */
	ACTION_DELETE,
	ACTION_RESET, /* it is not declared but must stay, so --prune writes `fields` instead */
	ACTION_KEEP,  /* it, or one of its fields, is no longer declared but stays */
};

struct object {
	const struct kind *kind;
	struct object *parent;
	const char *name; /* "" for a single object */
	const char *id;	  /* "organizations/acme/teams/core" */
	json_t *live;	  /* the API's object after `adjust`, or NULL */

	const struct node *at; /* NULL unless it is declared */
	json_t *fields;
	json_t *secrets;		       /* values by field; null removes the secret */
	const char *renamed_from, *renamed_to; /* the latter is set under the former name */
	const char *former_name;	       /* as declared, also after the rename */
	bool is_renamed;		       /* the request has been sent */
	json_t *managed_fields;		       /* the fields that its record lists, as keys */

	enum action action;
	json_t *changes;  /* {field: {from, to}}; a secret has neither */
	json_t *images;	  /* that its new rules would delete or refuse */
	const char *note; /* explains the action */
	bool is_needed;	  /* a declared object refers to it */
	bool is_implied;  /* a membership of a declared team member */
	bool is_drift;	  /* it counts as a change even without --prune */
	bool has_failed;
	struct object *next;
};

/* Whether a document has `authoritative: true`, `site_admins` or `auditors`. */
extern bool is_authoritative, declares_site_admins, declares_auditors;
/* Whether these fields of a webhook have the URL that a read-only token is shown. */
bool has_masked_url(const json_t *fields);

/* The one object with this name, which is added if necessary. */
struct object *object_at(const struct kind *kind, struct object *parent, const char *name);
/* All objects of a row, in the order in which they were added. */
struct object *objects_of(const struct kind *kind);
#define FOR_EACH_OBJECT(o)                                               \
	for (const struct kind *row_ = kinds; row_->key != NULL; row_++) \
		for (struct object * (o) = objects_of(row_); (o) != NULL; (o) = (o)->next)

const char *section_id(const struct kind *kind, const struct object *parent);
/* The name of a list's object. `seen` counts equal names, which are numbered if they may be. */
const char *identity_of(const struct kind *kind, const json_t *fields, json_t *seen);
/* The object itself or its ancestor with this key, or NULL. */
struct object *enclosing(const struct object *o, const char *key);
/* Removes the owner from the name of a repository that has access to its own organization's
 * package. */
const char *local_name(const struct kind *kind, const struct object *parent, const char *name);
bool needs_owner(const struct object *o);
json_t *fixed_fields(const struct kind *kind);

/* Replaces each {NAME} with that member of `values`. */
const char *expand(const char *template, const json_t *values);
/* Sets or, if `value` is NULL, removes the member at a path such as "config.secret". */
void set_member(json_t *json, const char *path, json_t *value);

/* Adds the objects that the text declares. Errors go to reject(). */
void declare(const char *file, const char *text);
/* The same for a file, the files of a directory, or "-". */
void declare_path(const char *path);
/* Checks what spans files, and reads the secrets. */
void finish_declarations(void);
/* The node of a field, or the object's own, for reject(). */
const struct node *place_of(const struct object *o, const char *field);
