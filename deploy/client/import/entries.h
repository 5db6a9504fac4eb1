/* The translation of a source's configuration into the objects of `packhouse apply`. */
#pragma once

#include "deploy/client/apply/plan.h"
#include "deploy/client/import/import.h"

/* When an import applies an entry. A configuration file has all of them but the credentials. */
enum timing {
	BEFORE_IMAGES,
	AFTER_IMAGES,
	AFTER_REVIEW, /* only through the file */
};

/* One object, or one field of an object, that the source's configuration calls for. */
struct entry {
	const char *project;
	const char *description; /* a noun phrase: "the team shop/shop-guests" */
	enum timing timing;
	struct object *object;
	json_t *fields;
	const char *field;	    /* the entry only sets this one of `fields` */
	const struct object *needs; /* besides the object's parent */
	const char *former_key;	    /* of its only record up to release 0.5.0 */

	/* These are set for a grant, which the source can revoke. */
	const char *grantee;
	const char *list; /* names the list of the source that has it */
	json_t *undo;	  /* the fields that remove a grant of one field */

	/* These are set for a credential. */
	struct reply (*send)(const struct entry *e); /* NULL: this run cannot create it */
	const char *version;			     /* changes with the secret */
	const char *terms; /* changes whenever the secret may have changed */
	bool needs_update; /* it exists with other fields */

	bool exists;
	struct entry *next;
};

/* entries.c */

void begin_entries(void);
/* Finds the object of a section, and reads it. A list's object is named by `fields`. */
struct object *find_object(struct object *parent, const char *section, const char *name,
			   json_t *fields);
/*
 * The fields as they are sent or written. A source's pattern is meant literally, so it gets ./
 * if it begins with the owner's name or with one that could be a host's.
 */
json_t *with_literal_patterns(const struct object *o, json_t *fields);
/* Entries are applied in the order in which they are added. */
void add_entry(struct entry e);
/* Records that an earlier release has imported the entry. */
void adopt_entry(struct entry e);
/* Records that the entry is yet to be imported, whatever its `former_key` says. */
void announce_entry(const struct entry *e);
/* Moves the records of memberships. `names` is {former username: current one}. */
void rename_grantees(json_t *names);
/* Whether the entry's `terms` differ from those with which it was imported. */
bool has_new_terms(const struct entry *e);
void apply_entries(enum timing timing);
/* Declares that the entries have all grants of the list. */
void complete_list(const char *list);
/* Reports the imported grants that complete lists lack, or whose project `is_deleted`. */
void check_revocations(bool (*is_deleted)(const char *project));

/* config_file.c */

/* Fails unless the file can be created. */
void check_config_file(void);
void add_to_file(const struct entry *e);
/* `owner` is "" for the head of the file. */
void add_comment(const char *owner, const char *text);
/* Returns the {file: PATH} of a new file beside the configuration. */
json_t *write_secret(const char *name, const char *value);
void write_config_file(void);
