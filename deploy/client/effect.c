/*
 * Presents the effect of a change. The registry computes it by running the very request in a
 * transaction that it rolls back, so no command predicts the consequences of its own request.
 */
#include "deploy/client/effect.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/output.h"

/* How long all effects together may delay a command that asks nobody. */
constexpr long UNATTENDED_WAIT_MS = 5000;
constexpr size_t ENTRIES_SHOWN = 10; /* of each section, except in a dry run */

/* A newer registry can send names that the table lacks. */
static const char *look_up(const char *const (*table)[2], const char *name,
			   const char *fallback)
{
	for (; (*table)[0] != NULL; table++)
		if (equal((*table)[0], name))
			return (*table)[1];
	return fallback;
}

/* "the team core", for an entry's `type` and `name`, or its `target_type` and `target`. */
static const char *noun_phrase(const char *type, const char *name)
{
	static const char *const phrases[][2] = {
		{"workflow", "the workflows of"},
		{"codespace", "the codespaces of"},
		{"anyone", "anyone"},
		{"all_accounts", "every account"},
		{"pattern", "the packages that match"},
		{"versions", "versions of"},
		{"token_limit", "the limit of the token"},
		{"retention", "the retention rule"},
		{"exemption", "the policy's exemption for"},
		{"creation", "the creation of packages by"},
		{"immutable_tags", "the immutable tags"},
		{},
	};
	const char *phrase = look_up(phrases, type, format("the %s", type));

	return *name != '\0' ? format("%s %s", phrase, name) : phrase;
}

static const char *describe_entry(const char *kind, const json_t *entry)
{
	static const char *const prepositions[][2] = {{"issuer", "at"},
						      {"account", "of"},
						      {"organization", "in"},
						      {"team", "in"},
						      {}};
	const char *type = text_at(entry, "type"), *before = string_at(entry, "before"),
		   *after = string_at(entry, "after"), *reason = string_at(entry, "reason");
	const char *text = noun_phrase(type, text_at(entry, "name"));

	if (string_at(entry, "target_type") != NULL)
		text = format(
			"%s %s %s", text,
			look_up(prepositions, text_at(entry, "target_type"), "on"),
			noun_phrase(text_at(entry, "target_type"), text_at(entry, "target")));
	if (has_word("access_lost access_gained", kind))
		text = format("%s: from %s to %s", text, or_else(before, "no role"),
			      or_else(after, "no role"));
	else if (equal(kind, "tags_moved"))
		text = format("%s: from %s to %s", text,
			      as_short_digest(member(entry, "before")),
			      as_short_digest(member(entry, "after")));
	else if (equal(kind, "deleted") && before != NULL)
		text = format("%s (%s version%s)", text, before, equal(before, "1") ? "" : "s");
	return reason != NULL ? format("%s: %s", text, reason) : text;
}

static void describe_section(json_t *lines, const json_t *section, bool complete)
{
	static const char *const nouns[][2] = {
		{"access_lost", "role"},    {"access_gained", "role"},
		{"tags_stopped", "tag"},    {"tags_served", "tag"},
		{"tags_moved", "tag"},	    {"logins_stopped", "login"},
		{"rules_ended", "rule"},    {"rules_started", "rule"},
		{"pushes_stopped", "name"}, {},
	};
	static const char *const verbs[][2] = {
		{"access_lost", "be lost or lowered"},
		{"access_gained", "be gained or raised"},
		{"tags_stopped", "no longer be served"},
		{"tags_served", "start to be served"},
		{"tags_moved", "point to another image"},
		{"logins_stopped", "stop working"},
		{"pushes_stopped", "no longer accept pushes"},
		{"deleted", "be deleted"},
		{"rules_ended", "no longer apply"},
		{"rules_started", "start to apply"},
		{},
	};
	const char *kind = text_at(section, "kind");
	const json_t *entries = member(section, "entries");
	size_t count = (size_t)json_integer_value(member(section, "count")), i;

	json_array_append(lines,
			  pack("s", format("%s%s will %s:", complete ? "" : "At least ",
					   counted(count, look_up(nouns, kind, "object")),
					   look_up(verbs, kind, format("change (%s)", kind)))));
	for (i = 0; i < json_array_size(entries) && (i < ENTRIES_SHOWN || is_dry_run()); i++)
		json_array_append(
			lines,
			pack("s+", "  ", describe_entry(kind, json_array_get(entries, i))));
	if (count > i)
		json_array_append(
			lines,
			pack("s+", format("  and %zu more", count - i),
			     i < json_array_size(entries) ? "; --dry-run lists more" : ""));
}

static void print_effect(const json_t *effect, const char *label, bool is_result)
{
	bool complete = json_is_true(member(effect, "complete"));
	json_t *lines = pack("[]"), *one;
	size_t i;

	json_array_foreach(member(effect, "sections"), i, one)
		describe_section(lines, one, complete);
	if (!complete)
		json_array_append(lines, pack("s", "The registry has not looked at everything, "
						   "so the change can affect more."));
	if (json_is_true(member(effect, "restricted")))
		json_array_append(lines, pack("s", "Packages and accounts that you cannot see "
						   "are left out."));
	if (json_array_size(lines) == 0 && is_result)
		json_array_append(lines, pack("s", "The registry reports no effect on roles, "
						   "tags or logins."));
	if (label != NULL && json_array_size(lines) > 0)
		(is_result ? print_line : notice)("For %s:", label);
	json_array_foreach(lines, i, one)
		(is_result ? print_line : notice)("%s%s", label != NULL ? "  " : "",
						  as_text(one));
}

/* Returns NULL, and says why, if the registry cannot compute the effect. */
static json_t *fetch_effect(const struct change *c, long timeout_ms)
{
	struct response r =
		http_try(c->method, format("effect/%s", c->path), c->body, timeout_ms);
	bool is_older = r.status == 404 && equal(error_message(&r), "no such path");
	/* 400 can mean that the route has no effect. Otherwise the real request repeats it. */
	bool is_unavailable =
		r.status == 0 || r.status == 400 || r.status == 429 || r.status >= 500;

	if (!is_older && (!is_unavailable || is_dry_run()))
		return http_result(&r);
	rehearse(c->method, c->path, c->body);
	notice("packhouse: warning: the effect of this change was not computed: %s",
	       r.status == 0 ? r.error
	       : is_older    ? "the registry is older than this client"
			     : format("%s (%ld)", error_message(&r), r.status));
	return NULL;
}

/* One element for each change; null if its effect is unknown. */
static json_t *fetch_effects(const struct change *changes, size_t count, bool may_wait)
{
	double deadline = monotonic_seconds() * 1000 + UNATTENDED_WAIT_MS;
	json_t *effects = pack("[]");
	bool available = true;

	for (size_t i = 0; i < count; i++) {
		long left = (long)(deadline - monotonic_seconds() * 1000);
		json_t *effect = available || is_dry_run()
					 ? fetch_effect(&changes[i], may_wait	? 0
								     : left > 0 ? left
										: 1)
					 : NULL;

		available = effect != NULL;
		json_array_append(effects, effect ?: json_null());
	}
	return effects;
}

/* The user may have taken any time to answer. */
static void reject_if_outdated(const struct change *changes, const json_t *effects)
{
	json_t *shown;
	size_t i;

	json_array_foreach(effects, i, shown) {
		const json_t *now = json_is_true(member(shown, "complete"))
					    ? fetch_effect(&changes[i], UNATTENDED_WAIT_MS)
					    : NULL;

		if (json_is_true(member(now, "complete")) && !json_equal(now, shown))
			fail("another client has just changed what this "
			     "command would do; nothing "
			     "was changed. Run it again to see the new effect");
	}
}

static bool prints_subject(void)
{
	return is_dry_run() && option("--json") != NULL;
}

json_t *subject_at(const char *path)
{
	return prints_subject() ? get(path) : NULL;
}

void confirm_effect(const struct change *changes, size_t count, enum asking asking,
		    const json_t *subject, const char *summary)
{
	bool ends = is_dry_run() && !(asking & OWN_DRY_RUN);
	bool prints_text = ends && !prints_subject();
	bool may_ask = !is_dry_run() && option("--yes") == NULL &&
		       (isatty(STDIN_FILENO) || (asking & ASK_ALWAYS));
	bool always = asking & (ASK_ON_TERMINAL | ASK_ALWAYS), takes_away = false;
	json_t *effects = NULL, *effect;
	size_t i;

	if (!(asking & NO_EFFECT))
		effects = fetch_effects(changes, count, may_ask || is_dry_run());
	else if (ends)
		rehearse(changes->method, changes->path, changes->body);
	if (prints_text)
		print_line("Dry run: %s", summary);
	json_array_foreach(effects, i, effect) {
		takes_away |= !json_is_false(member(effect, "takes_away")) ||
			      json_is_true(member(effect, "restricted"));
		if (!json_is_null(effect))
			print_effect(effect, count > 1 ? changes[i].label : NULL, prints_text);
	}
	if (count > 1 && (always || takes_away))
		(prints_text ? print_line
			     : notice)("Each of these %zu changes was tried alone. "
				       "Together they can take away more.",
				       count);
	if (ends) {
		json_t *result = subject != NULL ? owned(json_deep_copy(subject)) : pack("{}");

		/* This does nothing for a list, or without effects. */
		json_object_set(result, "effects", effects);
		show_result(result, "Nothing was changed.");
		flush_output();
		exit(0);
	}
	if (may_ask && (always || takes_away)) {
		confirm(NULL, "%s", summary);
		reject_if_outdated(changes, effects);
	}
}

json_t *confirmed_request(const char *method, const char *path, const json_t *body,
			  enum asking asking, const json_t *subject, const char *fmt, ...)
{
	const char *summary;
	va_list args;

	va_start(args, fmt);
	summary = arena_vprintf(invocation.arena, fmt, args);
	va_end(args);
	confirm_effect(&(struct change){method, path, body, NULL}, 1, asking, subject, summary);
	return request(method, is_dry_run() ? format("dry-run/%s", path) : path, body);
}

/* 0 for no role, or an unknown one. */
static size_t role_rank(const char *role)
{
	static const char *const names[] = {"read pull", "triage", "write push", "maintain",
					    "admin"};

	for (size_t i = 0; i < countof(names) && role != NULL; i++)
		if (has_word(names[i], role))
			return i + 1;
	return 0;
}

bool already_has_role(const char *grantee, const char *target, const char *held,
		      const char *wanted)
{
	bool lowers = role_rank(held) > role_rank(wanted);

	if (role_rank(wanted) == 0 || role_rank(held) < role_rank(wanted) ||
	    (lowers && option("--lower") != NULL))
		return false;
	notice("packhouse: %s already has the role %s on %s%s", grantee, held, target,
	       lowers ? format("; to replace it with %s, add --lower", wanted) : "");
	return true;
}
