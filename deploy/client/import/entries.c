/*
 * Applies translated entries with the machinery of `packhouse apply`, and finds the grants that
 * the source has revoked.
 *
 * Unlike `apply`, an import sets each entry only once, so it never restores what an owner has
 * removed. For that it keeps a record of each entry, with one of the states below, and leaves
 * the objects unmanaged.
 */
#include "deploy/client/import/entries.h"

#include "deploy/client/resources.h"
#include "proto/json/pattern_marks.h"

#define PENDING	 "pending"  /* its request may or may not have been carried out */
#define OFFERED	 "offered"  /* a configuration file has it; the administrator decides */
#define IMPORTED "imported" /* it has existed here because of an import or a file */
#define KEPT	 "kept"	    /* it existed before, or --keep-access has accepted it */
#define REMOVED	 "removed"  /* --prune has removed it, so the source can grant it again */

constexpr int RECORD_MAX = 2000; /* bytes of a value in admin/import/state */

static struct entry *entries, **last = &entries;
static json_t *wanted, *complete_lists; /* sets of keys and of names */

void begin_entries(void)
{
	registry_open(true);
	set_error_cleanup(end_session);
	wanted = pack("{}");
	complete_lists = pack("{}");
}

static const struct kind *find_kind(const struct object *parent, const char *section)
{
	for (const struct kind *k = kinds; k->key != NULL; k++)
		if (equal(k->key, section) &&
		    kind_is_below(k, parent != NULL ? parent->kind : NULL))
			return k;
	fail("the records of earlier imports have the unknown section %s: upgrade this client",
	     section);
}

/* `apply` ignores imported secrets, so read_object() would not find them. */
static void read_credential(struct object *o)
{
	json_t *tokens = o->parent->live != NULL ? list_registry(path_of(o, o->kind->list))
						 : NULL,
	       *token;
	size_t i;

	json_array_foreach(tokens, i, token)
		if (o->live == NULL && strcasecmp(text_at(token, "note"), o->name) == 0)
			o->live = token;
}

struct object *find_object(struct object *parent, const char *section, const char *name,
			   json_t *fields)
{
	const struct kind *kind = find_kind(parent, section);
	struct object *o;

	if (fields != NULL && kind->adjust != NULL)
		kind->adjust(fields);
	o = object_at(kind, parent,
		      name != NULL ? name : identity_of(kind, fields, pack("{}")));
	keep_session();
	if (o->live == NULL && kind_is(kind, "tokens"))
		read_credential(o);
	else if (o->live == NULL && (parent != NULL || is_organization(find_owner(name))))
		read_object(o); /* it would fail for a renamed organization */
	return o;
}

static struct object *object_with_id(const char *id)
{
	struct object *o = NULL;

	for (char *rest = format("%s", id); rest != NULL;) {
		const char *section = strsep(&rest, "/");
		const char *name =
			strsep(&rest, find_kind(o, section)->shape == SHAPE_LIST ? "" : "/");

		o = find_object(o, section, or_else(name, ""), NULL);
	}
	return o;
}

static bool exists(const struct entry *e)
{
	const json_t *live = e->object->live;

	return live != NULL && (e->field == NULL || same_value(member(live, e->field),
							       member(e->fields, e->field)));
}

static const char *key_of(const struct entry *e)
{
	return e->field != NULL ? format("%s\t%s", e->object->id, e->field) : e->object->id;
}

/* Returns NULL unless the key is that of an entry. */
static json_t *read_record(const char *key)
{
	const char *text = find_source_record(key);

	return text != NULL && *text == '{' ? owned(json_loads(text, 0, NULL)) : NULL;
}

/* NULL if the organization is yet to be created. */
static json_t *organization_id(const struct entry *e)
{
	return member(enclosing(e->object, "organizations")->live, "id");
}

static const char *record_text(const struct entry *e, const char *state)
{
	return as_json(pack("{ss sO* ss ss ss* ss* ss* sO* sO* ss* ss*}", "state", state,
			    "organization", organization_id(e), "project", e->project,
			    "description", e->description, "grantee", e->grantee, "list",
			    e->list, "field", e->field, "fields",
			    e->undo != NULL ? e->fields : NULL, "undo", e->undo, "version",
			    e->version, "terms", e->terms));
}

static void set_state(const struct entry *e, const char *state)
{
	set_source_record(key_of(e), record_text(e, state));
	/* exempt_from_quota() recognizes the quotas of earlier imports by these records. */
	if (e->former_key != NULL && equal(state, IMPORTED) &&
	    find_source_record(e->former_key) == NULL)
		set_source_record(e->former_key, "");
}

/* Returns NULL for an entry that is new at the source. */
static const char *state_of(const struct entry *e)
{
	const json_t *record = read_record(key_of(e));
	const char *state = string_at(record, "state");

	if (record == NULL)
		return e->former_key != NULL && find_source_record(e->former_key) != NULL
			       ? IMPORTED
			       : NULL;
	/* The records of a deleted organization do not apply to a new one with its name. */
	if (member(record, "organization") != NULL &&
	    (organization_id(e) != NULL || writes_config()) &&
	    !json_equal(member(record, "organization"), organization_id(e)))
		return NULL;
	return equal(state, REMOVED) ? NULL : state;
}

static bool fits_record(const struct entry *e)
{
	if (strlen(record_text(e, IMPORTED)) <= RECORD_MAX &&
	    strlen(key_of(e)) <= RECORD_MAX / 2)
		return true;
	report_unchecked(e->project, NULL, "%.200s… is too long to be imported",
			 e->description);
	return false;
}

void add_entry(struct entry e)
{
	/* Several projects can call for one membership. */
	if (!fits_record(&e) ||
	    (e.object->kind->group != NULL && json_object_get(wanted, key_of(&e)) != NULL))
		return;
	e.exists = exists(&e);
	json_object_set(wanted, key_of(&e), json_true());
	*last = arena_alloc(invocation.arena, sizeof(e));
	**last = e;
	last = &(*last)->next;
}

void adopt_entry(struct entry e)
{
	if (fits_record(&e) && read_record(key_of(&e)) == NULL)
		set_state(&e, IMPORTED);
}

void announce_entry(const struct entry *e)
{
	set_state(e, PENDING);
}

void rename_grantees(json_t *names)
{
	json_t *moved = pack("{}"), *vacated = pack("{}"), *value;
	const char *key;

	json_object_foreach(json_object_size(names) > 0 ? source_records() : NULL, key, value) {
		json_t *record = strstr(key, "/members/") != NULL ? read_record(key) : NULL;
		const char *former = format("%s", text_at(record, "grantee")),
			   *login = json_string_value(json_object_get(names, former));
		const char *end = key + strcspn(key, "\t");

		if (login == NULL ||
		    !equal(strrchr(format("%.*s", (int)(end - key), key), '/') + 1, former))
			continue;
		json_object_update(
			record, pack("{ss ss+}", "grantee", login, "description", login,
				     or_else(strchr(text_at(record, "description"), ' '), "")));
		json_object_set(moved,
				format("%.*s%s%s", (int)(end - key - (long)strlen(former)), key,
				       login, end),
				pack("s", as_json(record)));
		json_object_set(vacated, key, pack("s", ""));
	}
	json_object_update(vacated, moved);
	json_object_foreach(vacated, key, value)
		set_source_record(key, as_text(value));
}

bool has_new_terms(const struct entry *e)
{
	return exists(e) && (equal(state_of(e), PENDING) ||
			     !equal(e->terms, string_at(read_record(key_of(e)), "terms")));
}

json_t *with_literal_patterns(const struct object *o, json_t *fields)
{
	json_t *patterns, *one;
	size_t i;

	if (o->kind->setting == NULL || fields == NULL)
		return fields;
	fields = owned(json_deep_copy(fields));
	patterns = owned(patterns_in(pack("{sO* sO*}", "pattern", member(fields, "pattern"),
					  "fixed_tags", member(fields, "fixed_tags"))));
	json_array_foreach(patterns, i, one) {
		const char *glob = as_text(one) + (*as_text(one) == '!');

		if (repeats_owner(o->parent->name, glob) ||
		    (strchr(glob, '/') != NULL && strcspn(glob, ".") < strcspn(glob, "/")))
			pattern_mark(one);
	}
	return fields;
}

/* Returns an error message, or NULL. */
static const char *send_requests(struct object *o, enum action action, json_t *fields)
{
	json_t *requests, *request;
	size_t i;

	o->action = action;
	o->fields = with_literal_patterns(o, fields);
	requests = list_requests(o);
	json_array_foreach(requests, i, request) {
		const char *method = text_at(request, "method");
		struct reply reply = call_registry(method, text_at(request, "path"),
						   member(request, "body"));

		if (reply.error != NULL && (reply.status != 404 || !equal(method, "DELETE")))
			return reply.error;
	}
	return NULL;
}

static bool is_credential(const struct entry *e)
{
	return kind_is(e->object->kind, "tokens");
}

static bool create(const struct entry *e)
{
	const char *error;

	if (is_dry_run()) {
		notice("add %s", e->description);
		return true;
	}
	set_state(e, PENDING);
	save_records();
	error = is_credential(e)
			? e->send(e).error
			: send_requests(e->object,
					e->object->live == NULL ? ACTION_CREATE : ACTION_UPDATE,
					e->fields);
	if (error != NULL) {
		report_skipped(e->project, "cannot add %s: %s", e->description, error);
		return false;
	}
	set_state(e, IMPORTED);
	save_records();
	notice("add %s", e->description);
	return true;
}

static bool has_prerequisites(const struct entry *e)
{
	const struct object *parent = e->object->parent;

	return (parent == NULL || parent->live != NULL) &&
	       (e->needs == NULL || e->needs->live != NULL);
}

/* A refreshed secret replaces even one that an owner has revoked, as after a leak. */
static void apply_credential(const struct entry *e, const char *state)
{
	const json_t *record = read_record(key_of(e));
	bool is_refreshed =
		e->version != NULL && !equal(e->version, string_at(record, "version"));
	bool is_due = is_refreshed || e->needs_update || equal(state, PENDING) ||
		      (state == NULL && !e->exists);

	if (e->send != NULL && is_due && has_prerequisites(e))
		create(e);
	else if (e->exists && (record == NULL || (e->version != NULL && !is_due)))
		set_state(e, IMPORTED);
}

/* Returns whether the entry exists afterward, or would exist. */
static bool apply_missing(const struct entry *e, const char *state)
{
	bool is_new = state == NULL || equal(state, PENDING);

	if (writes_config() && has_prerequisites(e) && (is_new || equal(state, OFFERED))) {
		set_state(e, OFFERED);
		return true;
	}
	if (writes_config())
		add_comment(enclosing(e->object, "organizations")->name,
			    format("omitted, because it was removed here: %s", e->description));
	else if (is_new && e->timing == AFTER_REVIEW)
		report_skipped(e->project, "needs a review with --write-config: %s",
			       e->description);
	else if (is_new && has_prerequisites(e) && !is_verification())
		return create(e);
	else if (is_new && has_prerequisites(e))
		report_result(RESULT_FAILED, e->project, format("missing: %s", e->description));
	else if (equal(state, OFFERED))
		report_skipped(e->project, "in the configuration file, but not applied: %s",
			       e->description);
	else if (is_verification() || is_new)
		report_skipped(e->project, "removed here: %s", e->description);
	return false;
}

void apply_entries(enum timing timing)
{
	for (struct entry *e = entries; e != NULL; e = e->next) {
		const char *state = state_of(e);

		if ((e->timing == AFTER_IMAGES) != (timing == AFTER_IMAGES))
			continue;
		if (is_credential(e)) {
			apply_credential(e, state);
			continue;
		}
		if (e->exists)
			set_state(e, state == NULL || equal(state, KEPT) ? KEPT : IMPORTED);
		else if (!apply_missing(e, state))
			continue;
		if (e->object->live == NULL)
			e->object->live = e->fields;
		if (writes_config())
			add_to_file(e);
	}
	save_records();
}

void complete_list(const char *list)
{
	json_object_set(complete_lists, list, json_true());
}

static bool is_membership(const struct entry *e)
{
	return e->object->kind->group != NULL &&
	       kind_is(e->object->parent->kind, "organizations");
}

/* Leaving an organization would also end the roles that an owner has given. */
static bool has_other_roles(const struct object *membership)
{
	json_t *roles = list_registry(
		       with_query("admin/effective-access", "user", membership->name)),
	       *role;
	size_t i;

	json_array_foreach(roles, i, role)
		if (equal(string_at(role, "owner"), membership->parent->name) &&
		    !has_word("anyone all_accounts", text_at(role, "type")))
			return true;
	return false;
}

static void revoke_grant(const struct entry *e)
{
	const char *error;

	if (!exists(e)) /* its record stays, because an owner's removal outlasts the source's */
		return;
	if (option("--keep-access") != NULL) {
		set_state(e, KEPT);
	} else if (option("--prune") == NULL || is_dry_run()) {
		report_revoked(e->project, e->grantee, e->description, false);
		if (option("--prune") != NULL && e->object->parent == NULL)
			json_object_set(find_owner(e->object->name), "planned_settings",
					e->undo);
	} else if (e->undo == NULL && is_membership(e) && has_other_roles(e->object)) {
		report_skipped(e->project,
			       "%s stays in %s because of roles that were granted here",
			       e->grantee, e->object->parent->name);
		set_state(e, KEPT);
	} else {
		error = send_requests(e->object,
				      e->undo != NULL ? ACTION_UPDATE : ACTION_DELETE, e->undo);
		if (error != NULL)
			report_result(RESULT_FAILED, e->project,
				      format("cannot remove %s: %s", e->description, error));
		else
			set_state(e, REMOVED);
		report_revoked(e->project, e->grantee, e->description, error == NULL);
	}
}

void check_revocations(bool (*is_deleted)(const char *project))
{
	/* Fields go before their objects, and memberships last. */
	json_t *keys[] = {pack("[]"), pack("[]"), pack("[]")}, *value;
	const char *key;
	size_t i;

	json_object_foreach(source_records(), key, value) {
		const json_t *record =
			json_object_get(wanted, key) == NULL ? read_record(key) : NULL;

		if (string_at(record, "grantee") != NULL &&
		    !has_word(KEPT " " REMOVED, text_at(record, "state")) &&
		    (json_object_get(complete_lists, text_at(record, "list")) != NULL ||
		     is_deleted(text_at(record, "project"))))
			json_array_append(keys[member(record, "undo") != NULL	? 0
					       : strstr(key, "/teams/") != NULL ? 1
										: 2],
					  pack("s", key));
	}
	for (size_t pass = 0; pass < countof(keys); pass++)
		json_array_foreach(keys[pass], i, value) {
			const json_t *record = read_record(key = json_string_value(value));

			revoke_grant(
				&(struct entry){.project = text_at(record, "project"),
						.description = text_at(record, "description"),
						.object = object_with_id(format(
							"%.*s", (int)strcspn(key, "\t"), key)),
						.fields = member(record, "fields"),
						.field = string_at(record, "field"),
						.grantee = text_at(record, "grantee"),
						.list = text_at(record, "list"),
						.undo = member(record, "undo")});
		}
	save_records();
}
