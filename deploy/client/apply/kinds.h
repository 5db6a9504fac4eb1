/*
 * The table of resources that a configuration can declare. The fields of each are those of its
 * REST request body, so they are not listed here.
 */
#pragma once

#include "deploy/client/invocation.h"

/* How a document spells the objects of a kind. */
enum shape {
	SHAPE_MAP,    /* fields by name */
	SHAPE_NAMES,  /* a list of names */
	SHAPE_LIST,   /* a list of objects, named by their `identity` */
	SHAPE_SINGLE, /* the fields of the only object */
};

/*
 * Paths are templates: {..} is the parent's path, {parent} its name, {org} the organization,
 * {name} the object's name, {repository} the same as OWNER/NAME, and {id} its ID. Lists of
 * fields are separated by spaces.
 */
struct kind {
	const char *key;    /* in the document */
	const char *parent; /* the key of the first row that has it; NULL: the top level */
	const char *group;  /* the key, unless two rows describe the same objects */
	enum shape shape;

	const char *list;   /* NULL for a single object */
	const char *item;   /* PATCH or PUT changes it, and DELETE removes it */
	const char *patch;  /* PATCH, if not of `item` */
	const char *create; /* POST; NULL: PUT of `item` */
	const char *reset;  /* the object always exists, and PUT of this body removes it */
	const char *rename; /* PATCH, or POST if it ends with /rename, sets the name */
	const char *creator_role; /* the section to which the registry adds the creator */

	const char *name_at;   /* the member of an API object that has its name */
	const char *identity;  /* the fields that name an object of a list */
	const char *pattern;   /* of valid names */
	const char *name_rule; /* the same in words */
	const char *fixed;     /* JSON: fields that all objects of this row have */
	const char *scalar;    /* the only field, which is written without its name */
	const char *omit;      /* fields of the request that are not configuration */
	const char *scope;     /* that an owner's token needs for a change, besides admin:org */
	const char *setting;   /* its name in the API of patterns, if it has any */
	const char *late;      /* fields that can lock the caller out, and are set last */
	/* A write-only field, and the member of an API object that says whether it is set. */
	struct {
		const char *field, *is_set;
	} secrets[3];
	/* A field ("" is the name) that names objects of the row with the key `target`. */
	struct {
		const char *field, *target;
	} references[6];
	/* Normalizes declared fields or an API object. Returns false to hide an API object. */
	bool (*adjust)(json_t *fields);

	bool is_permanent; /* never deleted */
	bool is_shared;	   /* may be declared in several places */
	bool is_brief;	   /* `list` lacks fields, so GET of `item` reads the object */
	bool may_repeat;   /* equal identities are told apart by their order */
	bool needs_owner;  /* being a site administrator is not enough */
	bool needs_admin;  /* being an owner is not enough */
};

/* In the order of creation. Ends with a NULL key. */
extern const struct kind kinds[];

const struct kind *kind_named(const char *key);
/* Whether `kind` is the first row with this key. */
bool kind_is(const struct kind *kind, const char *key);
/* `parent` is NULL for the top level. */
bool kind_is_below(const struct kind *kind, const struct kind *parent);
/* Whether the row has the roles of users or teams on one package. */
bool is_package_role(const struct kind *kind);
const char *lowercase(const char *text);
/* "docker.io" for each host name of Docker Hub. Also removes the default port. */
const char *usual_host(const char *host);
