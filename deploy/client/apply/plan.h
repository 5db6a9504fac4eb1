/* The phases of `packhouse apply` after the files are read. */
#pragma once

#include "deploy/client/apply/registry.h"

/* compare.c */
/* json_equal(), except that 14d equals 336h. */
bool same_value(const json_t *a, const json_t *b);
/* Reads a declared object, and sets its action and changes. */
void plan_object(struct object *o);
/* The declared fields that differ from `live`, as {field: {from, to}}. */
json_t *differences(const struct object *o);
/* Whether `live` has the secret with this index in the table. */
bool is_secret_set(const struct object *o, size_t index);
/* What to record for an object that has just been applied and read. */
const char *settled_state(const struct object *o);

/* defaults.c: declares the defaults of omitted fields. Returns a note on those that stay, or
 * NULL. */
const char *plan_omitted_fields(struct object *o);

/* renames.c: leaves `renamed_from` set only where a rename is due. Calls reject(). */
void plan_renames(void);

/* checks.c: these call reject(). */
/* Whether the caller may read what is declared. */
void check_caller(void);
/* Whether the plan can be carried out, and leaves the caller in control. */
void check_plan(void);
/* The number of a team's declared ancestors. */
size_t team_depth(const struct object *team);

/* prune.c: marks managed objects that are no longer declared. Returns the records of objects
 * that no longer exist, as {scope: {id: …}}. */
json_t *plan_removals(void);

/* validate.c */
/* Has the registry try the plan. Calls reject() and mark_unchecked(). */
void validate_plan(void);
/* Adds a request to those that are tried. Returns an object whose ID later paths can use. */
json_t *validate_later(const struct object *o, const char *method, const char *path,
		       const json_t *body);

/* report.c */
/* Makes a dry run say what it could not check about the object. */
void mark_unchecked(const struct object *o, const char *what);
/* Asks the registry which images the object's new rules would delete or refuse. */
void preview(struct object *o);
/* Warns of written patterns that match nothing, unless their organization is new. */
void warn_about_patterns(const struct object *o);
void report(const struct object *o);
/* Prints the summary. Returns whether the plan changes the registry. */
bool report_summary(void);

/* execute.c */
/* Whether this run deletes or resets the object. */
bool is_pruned(const struct object *o);
/* Passes the requests that execute() would send to validate_later(). */
void rehearse_plan(void);
/* Returns the requests that carry out the object's action, as [{method, path, body}]. */
json_t *list_requests(struct object *o);
void execute(json_t *vanished);

/* Makes errors start with the object's place in its file; NULL ends that. */
void blame(const struct object *o);
