/*
 * Builds the stored form of a pull policy from a request body. Unknown fields are rejected at
 * every depth, because a misspelled rule would let images through. A null counts as an omitted
 * field. The functions record the first fault and continue, so they need no error paths.
 */
#include "gateway/api/trust/policy_document.h"

#include <ctype.h>
#include <string.h>

#include "gateway/identity/oidc_job.h"
#include "gateway/identity/oidc_rules.h"
#include "gateway/request/time.h"
#include "gateway/text/json_print.h"
#include "metadb/registry/lookups.h"
#include "proto/base/prefix.h"
#include "proto/json/json_arena.h"
#include "proto/settings/value.h"

constexpr int LIST_MAX = 20; /* workflows, signers, exempt logins, and patterns in one list */
constexpr int EXCEPTIONS_MAX = 500;
constexpr int PATTERNS_MAX = 1000; /* in the whole policy */
constexpr int WILDCARDS_MAX = 8;
constexpr int NAME_BYTES = 100; /* of a signer or vulnerability */
constexpr int REASON_BYTES = 500;
constexpr int QUOTED_BYTES = 60;
constexpr int64_t DURATION_MAX_MS = (int64_t)3650 * 86400 * 1000;
#define UNTIL_MAX    ((int64_t)253402300799) /* the end of the year 9999 */

#define DIGITS	     "0123456789"
#define LOWER_DIGITS "abcdefghijklmnopqrstuvwxyz" DIGITS
#define ALNUM	     LOWER_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define WORDS(...)   ((const char *const[]){__VA_ARGS__, NULL})

struct reader {
	struct arena *arena;
	bool of_package;
	size_t patterns;
	struct policy_fault *fault;
};

/* An object of the body, and its stored form. */
struct object {
	struct reader *reader;
	const char *path; /* "", or such as "exceptions[2]" */
	const json_t *in;
	json_t *out;
};

/* Returns the stored form of a string, or NULL if it is invalid. */
typedef const char *string_reader(struct arena *a, const char *text);

static void reject(const struct object *o, const char *name, const char *message)
{
	struct reader *r = o->reader;

	if (r->fault->field == NULL)
		*r->fault = (struct policy_fault){
			.field = arena_printf(r->arena, "%s%s%s", o->path,
					      *o->path != '\0' && *name != '\0' ? "." : "",
					      oidc_cut(r->arena, name, QUOTED_BYTES)),
			.message = message};
}

static const json_t *member(const struct object *o, const char *name)
{
	const json_t *value = json_object_get(o->in, name);

	return json_is_null(value) ? NULL : value;
}

static bool is_listed(const char *const *words, const char *text)
{
	while (*words != NULL && strcmp(*words, text) != 0)
		words++;
	return *words != NULL;
}

static const char *join(struct arena *a, const char *const *words)
{
	const char *text = *words;

	while (*++words != NULL)
		text = arena_printf(a, "%s, %s", text, *words);
	return text;
}

static struct object open_object(struct reader *r, const char *path, const json_t *in,
				 const char *const *fields)
{
	struct object o = {r, path, in, json_object()};
	const char *name;
	json_t *value;

	if (!json_is_object(in))
		reject(&o, "",
		       arena_printf(r->arena, "must be an object with the fields %s",
				    join(r->arena, fields)));
	json_object_foreach((json_t *)in, name, value) {
		if (is_listed(fields, name))
			continue;
		reject(&o, name,
		       arena_printf(r->arena, "is not a known field; valid fields: %s",
				    join(r->arena, fields)));
		break;
	}
	return o;
}

/* The field is required if `fallback` is NULL. */
static void read_word(const struct object *o, const char *name, const char *const *words,
		      const char *fallback)
{
	const json_t *value = member(o, name);
	const char *text = value != NULL ? json_string_value(value) : fallback;

	if (text == NULL || !is_listed(words, text))
		reject(o, name,
		       arena_printf(o->reader->arena, "must be one of %s",
				    join(o->reader->arena, words)));
	json_object_set_new(o->out, name, json_string(text));
}

static void read_flag(const struct object *o, const char *name, bool fallback)
{
	const json_t *value = member(o, name);

	if (value != NULL && !json_is_boolean(value))
		reject(o, name, "must be true or false");
	json_object_set_new(o->out, name,
			    json_boolean(value != NULL ? json_is_true(value) : fallback));
}

/* Reads a required string. */
static void read_string(const struct object *o, const char *name, string_reader *read,
			const char *message)
{
	const char *text = json_string_value(member(o, name));

	if (text != NULL)
		text = read(o->reader->arena, text);
	if (text == NULL)
		reject(o, name, message);
	json_object_set_new(o->out, name, json_string(text));
}

/*
 * Returns a list of valid length, or NULL. An optional list is stored as [] if it is omitted.
 * Any other list must not be empty, because [] could mean either no restriction or no match.
 */
static const json_t *open_list(const struct object *o, const char *name, size_t max,
			       bool optional)
{
	const json_t *list = member(o, name);

	if (list != NULL || optional)
		json_object_set_new(o->out, name, json_array());
	if (list == NULL)
		return NULL;
	if (!json_is_array(list) || json_array_size(list) > max)
		reject(o, name,
		       arena_printf(o->reader->arena,
				    "[policy_too_large] must be a list of at most %zu entries",
				    max));
	else if (json_array_size(list) == 0 && !optional)
		reject(o, name,
		       "[value_required] must not be empty; add an entry, or omit the field "
		       "if it should not restrict anything");
	return o->reader->fault->field == NULL ? list : NULL;
}

static void read_strings(const struct object *o, const char *name, bool optional,
			 string_reader *read, const char *message)
{
	const json_t *list = open_list(o, name, LIST_MAX, optional);
	json_t *value;
	size_t i;

	json_array_foreach(list, i, value) {
		const char *text = json_string_value(value);

		if (text != NULL)
			text = read(o->reader->arena, text);
		if (text == NULL)
			reject(o, arena_printf(o->reader->arena, "%s[%zu]", name, i), message);
		json_array_append_new(json_object_get(o->out, name), json_string(text));
	}
}

static bool consists_of(const char *text, const char *allowed, size_t max)
{
	size_t len = strlen(text);

	return len > 0 && len <= max && strspn(text, allowed) == len;
}

static const char *as_pattern(struct arena *, const char *text)
{
	int wildcards = 0;

	if (!consists_of(text, LOWER_DIGITS "._-/*?", REPOSITORY_MAX))
		return NULL;
	for (const char *c = text; *c != '\0'; c++)
		wildcards += *c == '*' || *c == '?';
	return wildcards <= WILDCARDS_MAX ? text : NULL;
}

static const char *as_signer(struct arena *, const char *text)
{
	return consists_of(text, ALNUM "._-", NAME_BYTES) ? text : NULL;
}

static const char *as_login(struct arena *a, const char *text)
{
	return consists_of(text, ALNUM "+._-", CALLER_LOGIN_MAX)
		       ? login_fold(a, text, strlen(text))
		       : NULL;
}

static const char *as_repository(struct arena *a, const char *text)
{
	const char *slash = strchr(text, '/');

	if (has_prefix(text, "deleted:"))
		return consists_of(text + strlen("deleted:"), DIGITS, 18) ? text : NULL;
	if (slash == NULL)
		return strcmp(text, "linked") == 0 ? text : NULL;
	return as_login(a, arena_memdup(a, text, (size_t)(slash - text))) != NULL &&
			       consists_of(slash + 1, ALNUM "._-", NAME_BYTES)
		       ? text
		       : NULL;
}

bool vulnerability_id_valid(const char *text)
{
	if (strncasecmp(text, "CVE", 3) != 0)
		return consists_of(text, ALNUM "._:-", NAME_BYTES);
	return text[3] == '-' && strspn(text + 4, DIGITS) == 4 && text[8] == '-' &&
	       consists_of(text + 9, DIGITS, 20);
}

/* The prefix of an ID is in upper case; the rest of a GHSA ID is not. */
static const char *as_vulnerability(struct arena *a, const char *text)
{
	char *id;

	if (!vulnerability_id_valid(text))
		return NULL;
	id = arena_strdup(a, text);
	if (strncasecmp(id, "CVE-", 4) == 0 || strncasecmp(id, "GHSA-", 5) == 0)
		for (char *c = id; *c != '-'; c++)
			*c = (char)toupper((unsigned char)*c);
	return id;
}

static const char *as_digest(struct arena *a, const char *text)
{
	struct digest d;

	return digest_parse(text, strlen(text), &d) == 0 ? digest_str(a, &d) : NULL;
}

static const char *as_time(struct arena *a, const char *text)
{
	int64_t seconds;

	return rfc3339_parse(text, &seconds) == 0 && seconds >= 0 && seconds <= UNTIL_MAX
		       ? api_json_time(a, seconds)
		       : NULL;
}

static const char *as_reason(struct arena *, const char *text)
{
	return text[strspn(text, " \t\r\n")] != '\0' && strlen(text) <= REASON_BYTES ? text
										     : NULL;
}

static void read_packages(const struct object *o)
{
	struct reader *r = o->reader;

	if (r->of_package && member(o, "packages") != NULL)
		reject(o, "packages", "is allowed only in the policy of an owner; remove it");
	read_strings(o, "packages", false, as_pattern,
		     "[package_pattern_invalid] must be a package name without its owner, in "
		     "lower case, with at most 8 wildcards (* matches any text, and ? "
		     "matches one character)");
	r->patterns += json_array_size(member(o, "packages"));
	if (r->patterns > PATTERNS_MAX)
		reject(o, "packages",
		       "[policy_too_large] a policy can have at most 1000 package patterns; "
		       "use wildcards");
}

static void read_signers(const struct object *o, const char *name, bool optional)
{
	read_strings(o, name, optional, as_signer,
		     "[signer_not_found] must be the name of one of the owner's signers");
}

/* Only the claims that the registry records for a job can ever match. */
static void read_match(const struct object *o, const json_t *match)
{
	struct arena *a = o->reader->arena;
	const char *const *recorded = oidc_job_names(a);
	const char *name;
	json_t *value;

	if (!oidc_match_valid(match)) {
		reject(o, "match",
		       "[claims_invalid] must be an object with 1 to 16 claims. Each value "
		       "must be a string or a list of up to 16 strings; write numbers and "
		       "booleans in quotes");
		return;
	}
	json_object_foreach((json_t *)match, name, value)
		if (!is_listed(recorded, name))
			reject(o, arena_printf(a, "match.%s", name),
			       arena_printf(a,
					    "[claim_not_recorded] is not a recorded claim; "
					    "valid claims: %s",
					    join(a, recorded)));
	json_object_set(o->out, "match", (json_t *)match);
}

static json_t *read_workflow(struct reader *r, const char *path, const json_t *in)
{
	struct object o = open_object(r, path, in, WORDS("repository", "match"));

	read_string(&o, "repository", as_repository,
		    "[repository_name_invalid] must be \"linked\" or OWNER/NAME");
	if (member(&o, "match") != NULL)
		read_match(&o, member(&o, "match"));
	return o.out;
}

static json_t *read_exception(struct reader *r, const char *path, const json_t *in)
{
	struct object o = open_object(
		r, path, in, WORDS("vulnerability", "digest", "packages", "until", "reason"));

	if ((member(&o, "vulnerability") == NULL) == (member(&o, "digest") == NULL))
		reject(&o, "",
		       "[exception_subject_required] "
		       "must have either vulnerability or digest, but not both");
	else if (member(&o, "digest") != NULL)
		read_string(&o, "digest", as_digest,
			    "[digest_invalid] must be a digest such as sha256:9f86d08…");
	else
		read_string(&o, "vulnerability", as_vulnerability,
			    "[vulnerability_invalid] must be one ID such as CVE-2021-44228, "
			    "without wildcards");
	read_packages(&o);
	if (member(&o, "until") != NULL)
		read_string(&o, "until", as_time,
			    "[time_invalid] must be a time such as 2027-02-01T00:00:00Z");
	read_string(&o, "reason", as_reason,
		    "[reason_invalid] is required, and must be a text of at most 500 bytes");
	return o.out;
}

static void read_objects(const struct object *o, const char *name, const json_t *list,
			 json_t *(*read)(struct reader *r, const char *path, const json_t *in))
{
	struct reader *r = o->reader;

	for (size_t i = 0; i < json_array_size(list) && r->fault->field == NULL; i++)
		json_array_append_new(json_object_get(o->out, name),
				      read(r, arena_printf(r->arena, "%s[%zu]", name, i),
					   json_array_get(list, i)));
}

/* Stores the text, and its value as NAME_seconds. `fallback` is NULL if there is no default. */
static void read_duration(const struct object *o, const char *name, const char *fallback)
{
	const char *text =
		member(o, name) != NULL ? json_string_value(member(o, name)) : fallback;
	int64_t ms = 0;

	if (member(o, name) == NULL && fallback == NULL)
		return;
	if (text == NULL || strlen(text) > NAME_BYTES || duration_parse(text, 0, &ms) < 0 ||
	    ms > DURATION_MAX_MS)
		reject(o, name,
		       "[duration_invalid] must be " DURATION_EXAMPLE ", at most 3650d");
	json_object_set_new(o->out, name, json_string(text));
	json_object_set_new(o->out, arena_printf(o->reader->arena, "%s_seconds", name),
			    json_integer(ms / 1000 + (ms % 1000 != 0)));
}

static json_t *read_vulnerabilities(struct reader *r, const json_t *in)
{
	struct object o = open_object(
		r, "vulnerabilities", in,
		WORDS("severity", "fixable", "grace", "unscanned", "max_database_age", "vex"));

	read_word(&o, "severity", WORDS("low", "medium", "high", "critical"), NULL);
	read_flag(&o, "fixable", false);
	read_word(&o, "unscanned", WORDS("refuse", "allow"), "refuse");
	read_signers(&o, "vex", true);
	read_duration(&o, "grace", "0h");
	read_duration(&o, "max_database_age", NULL);
	if (json_is_integer(json_object_get(o.out, "max_database_age_seconds")) &&
	    json_integer_value(json_object_get(o.out, "max_database_age_seconds")) == 0)
		reject(&o, "max_database_age",
		       "[duration_zero] must not be zero; omit it to accept any age");
	return o.out;
}

static bool has_rule(const struct object *o)
{
	return member(o, "workflows") != NULL || member(o, "signers") != NULL ||
	       member(o, "provenance") != NULL || member(o, "vulnerabilities") != NULL;
}

int policy_document_read(struct arena *a, const json_t *body, bool of_package, const char **out,
			 struct policy_fault *fault)
{
	struct reader r = {.arena = a, .of_package = of_package, .fault = fault};
	/* The request's parameters were checked for unknown fields at this level. */
	struct object o = {&r, "", body, arena_own_json(a, json_object())};
	const char *mode = json_string_value(member(&o, "mode"));
	bool off = mode != NULL && strcmp(mode, "off") == 0;

	*fault = (struct policy_fault){};
	if (json_is_true(member(&o, "redacted")))
		reject(&o, "redacted",
		       "[policy_redacted] the policy that you sent is incomplete, because it "
		       "was fetched without permission to see all of it; ask an owner to "
		       "make the change, or send a complete policy");
	read_word(&o, "mode", WORDS("enforce", "audit", "off"), NULL);
	if (off && has_rule(&o))
		reject(&o, "mode",
		       "[policy_has_rules] cannot be \"off\" in a policy with rules, because "
		       "that mode deletes the policy; use \"audit\" to keep the rules "
		       "without refusing pulls");
	read_packages(&o);
	read_objects(&o, "workflows", open_list(&o, "workflows", LIST_MAX, false),
		     read_workflow);
	read_signers(&o, "signers", false);
	read_signers(&o, "provenance", false);
	if (member(&o, "vulnerabilities") != NULL)
		json_object_set_new(o.out, "vulnerabilities",
				    read_vulnerabilities(&r, member(&o, "vulnerabilities")));
	read_objects(&o, "exceptions", open_list(&o, "exceptions", EXCEPTIONS_MAX, true),
		     read_exception);
	read_strings(&o, "exempt", true, as_login,
		     "[account_not_found] must be the login of a user or a robot");
	read_flag(&o, "spare_running", true);
	/* It can be empty, because a response omits deleted accounts. No hold counts then. */
	if (member(&o, "hold_accounts") != NULL)
		read_strings(&o, "hold_accounts", true, as_login,
			     "[account_not_found] must be the login of a user or a robot");
	if (fault->field != NULL)
		return ERR_SYNTAX;
	*out = off ? NULL : json_print(a, o.out);
	if (!off && *out == NULL)
		reject(&o, "mode", "the policy could not be serialized");
	return fault->field != NULL ? ERR_SYNTAX : 0;
}
