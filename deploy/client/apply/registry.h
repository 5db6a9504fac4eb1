/* Reads objects from the registry, and keeps its records of the managed ones. */
#pragma once

#include "deploy/client/apply/objects.h"
#include "deploy/client/http.h"

#define DEFAULT_CONFIGURATION "default"
/* The states of a record whose object is about to be written. */
#define STATE_CREATING "creating"
#define STATE_UPDATING "updating"
/* The state of a membership that began with a declared role in a team. */
#define STATE_IMPLIED "implied"
/* Precedes a declared former name in the fields of a record. */
#define FORMER_NAME "renamed_from="

/* Loads the registry's OpenAPI description. Call this first. */
void registry_open(bool changes);
/* Revokes the token that act_for() may have created. fail() also calls this. */
void registry_close(void);
/* The query with which a replaced token is revoked, so that running jobs keep theirs. */
const char *rotation_query(void);
/* Selects the token for requests about `o`, or the caller's own if it is NULL. */
void act_for(const struct object *o);

/* A template of the table, for this object. */
const char *path_of(const struct object *o, const char *template);
/* Sets `live`. The parent must have been read. Lists are requested once. */
void read_object(struct object *o);
/*
 * Whether the registry would not store this declared membership, which must have been read: it
 * is lower than the user's mapped role, or is the caller's own mapped role.
 */
bool is_masked_by_mapping(const struct object *o);
/* The row's existing objects below `parent`, as an array of names sorted for export. */
json_t *live_names(const struct kind *kind, struct object *parent);
/* An API object of the section that `o` is in, whose field has this value in any case. */
json_t *find_live(const struct object *o, const char *field, const char *value);
void forget_lists(void);
/* The fields of `live` as a document has them, without secrets and defaults. */
json_t *live_fields(const struct object *o);
bool caller_owns(const struct object *organization);
/* Whether the caller's token is authorized for the organization's single sign-on. */
bool is_token_authorized(const struct object *organization);
/* Whether the caller can manage the organization's repositories and packages now. */
bool acts_as_owner(const struct object *organization);
/* The names of the organizations that the caller owns, as the keys of an object. */
json_t *own_organizations(void);

/* renames.c: the name that the registry has now, and the object with the ID that follows from
 * it. */
const char *stored_name(const struct object *o);
struct object *stored(const struct object *o);
/* Replaces the names in an API object with those after the planned renames, or before them. */
void translate_names(const struct object *o, json_t *json, bool forward);

/* Reads the records that the caller may see. `name` is the configuration; NULL reads them
 * again. */
void records_load(const char *name);
/* The configuration's records that no declared object has: {scope: {id: record}}. */
json_t *undeclared_records(void);
/* "admin" or "orgs/ORG": where the object is recorded. */
const char *scope_of(const struct object *o);
/* The state that the configuration has recorded, or NULL if it does not manage the object. */
const char *recorded_state(const struct object *o);
/* The fields that it has declared, as keys, or NULL if they are unknown. */
json_t *recorded_fields(const struct object *o);
/* The current ID of a declared object that was renamed by other means, or NULL. */
const char *renamed_elsewhere(const struct object *o);
/* The name of the object that the last applied files had renamed from this one, or NULL. */
const char *renamed_by_files(const struct object *o);
/* The user who has applied the object from other files with the same --name, or NULL. */
const char *other_applier(const struct object *o);
/* Another configuration that declares the field or, if that is NULL, the object; or NULL. */
const char *field_manager(const struct object *o, const char *field);
/* Whether another configuration has recorded the object without its fields. */
bool has_unknown_fields(const struct object *o);
/* Another configuration that manages the object. NULL with --take-over. */
const char *other_manager(const struct object *o);
/* The same for any record that matches the glob, in a scope or, if that is NULL, in all. */
const char *other_manager_of(const char *scope, const char *pattern);
bool secrets_match(const struct object *o);

/* These take effect at the next records_flush(). */
void record(const struct object *o, const char *state, bool with_secrets);
void record_forget(const char *scope, const char *id);
/* Moves the records of renamed objects to their current names. */
void records_follow(void);
void records_flush(void);
