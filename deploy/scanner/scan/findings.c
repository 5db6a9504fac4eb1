/*
 * A finding is named after its CVE if it has exactly one, so several advisories can describe
 * the same finding. They are merged in a way that does not depend on their order, because grype
 * sorts by a risk score that changes daily.
 */
#include "deploy/scanner/scan/findings.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "deploy/scanner/tool_output.h"
#include "proto/json/json_arena.h"

constexpr int MATCHES_MAX = 200000;
constexpr size_t ALL_MATCHES_MAX = 128 << 20;
constexpr int ID_MAX = 200;
constexpr int ALIASES_MAX = 200;
constexpr int VERSION_TEXT_MAX = 1024;
constexpr int URL_MAX = 1024;
constexpr int SUMMARY_MAX = 500;

static const char *const SEVERITIES[] = {"unknown", "negligible", "low",
					 "medium",  "high",	  "critical"};

struct report {
	json_t *findings; /* for each component, an object of its findings by ID */
	json_t *distro;
	size_t matches, bytes;
	bool has_matches;
};

static size_t severity_of(const json_t *object)
{
	size_t rank = countof(SEVERITIES) - 1;

	while (rank > 0 && strcasecmp(SEVERITIES[rank], text_member(object, "severity")) != 0)
		rank--;
	return rank;
}

/* At most `max` bytes of the text, or null if it is empty. */
static json_t *shortened(const char *text, size_t max)
{
	size_t len = strnlen(text, max);

	while (len > 0 && (text[len] & 0xC0) == 0x80)
		len--;
	return len > 0 ? json_stringn(text, len) : json_null();
}

/* Inserts a name into a sorted array, unless it is there. */
static void insert_name(json_t *names, const char *name)
{
	size_t i = 0;
	int order = 1;

	while (i < json_array_size(names) &&
	       (order = strcmp(json_string_value(json_array_get(names, i)), name)) < 0)
		i++;
	if (order != 0 && *name != '\0' && strlen(name) <= ID_MAX)
		json_array_insert_new(names, i, json_string(name));
	json_array_remove(names, ALIASES_MAX);
}

static const char *finding_id(const json_t *match)
{
	const char *advisory = text_member(json_object_get(match, "vulnerability"), "id");
	const char *cve = NULL;
	json_t *related;
	size_t i;

	if (strncmp(advisory, "CVE-", 4) == 0)
		return advisory;
	json_array_foreach(json_object_get(match, "relatedVulnerabilities"), i, related) {
		const char *id = text_member(related, "id");

		if (strncmp(id, "CVE-", 4) != 0)
			continue;
		if (cve != NULL && strcmp(cve, id) != 0)
			return advisory;
		cve = id;
	}
	return cve != NULL ? cve : advisory;
}

static const char *fixed_version(const json_t *match)
{
	const json_t *fix = json_object_get(json_object_get(match, "vulnerability"), "fix");
	const char *version =
		json_string_value(json_array_get(json_object_get(fix, "versions"), 0));
	json_t *detail;
	size_t i;

	/* With fixes on several branches, grype suggests the one for the installed version. */
	json_array_foreach(json_object_get(match, "matchDetails"), i, detail)
		if (*text_member(json_object_get(detail, "fix"), "suggestedVersion") != '\0')
			return text_member(json_object_get(detail, "fix"), "suggestedVersion");
	return version != NULL ? version : "";
}

static json_t *finding_of(const json_t *match, const char *id)
{
	const json_t *advisory = json_object_get(match, "vulnerability");
	const char *summary = text_member(advisory, "description");
	const char *url = text_member(advisory, "dataSource");
	bool exploited = json_array_size(json_object_get(advisory, "knownExploited")) > 0;
	json_t *aliases = json_array(), *related;
	size_t i;

	if (strcmp(text_member(advisory, "id"), id) != 0)
		insert_name(aliases, text_member(advisory, "id"));
	json_array_foreach(json_object_get(match, "relatedVulnerabilities"), i, related) {
		if (strcmp(text_member(related, "id"), id) != 0)
			insert_name(aliases, text_member(related, "id"));
		if (*summary == '\0')
			summary = text_member(related, "description");
		exploited |= json_array_size(json_object_get(related, "knownExploited")) > 0;
	}
	return json_pack("{s:s, s:o, s:s, s:o, s:b, s:o, s:o}", "id", id, "aliases", aliases,
			 "severity", SEVERITIES[severity_of(advisory)], "fixed_in",
			 shortened(fixed_version(match), VERSION_TEXT_MAX), "exploited",
			 exploited, "url",
			 shortened(strlen(url) <= URL_MAX ? url : "", URL_MAX), "summary",
			 shortened(summary, SUMMARY_MAX));
}

static void merge_finding(json_t *into, const json_t *other)
{
	static const char *const texts[] = {"fixed_in", "url", "summary"};
	json_t *alias;
	size_t i;

	json_array_foreach(json_object_get(other, "aliases"), i, alias)
		insert_name(json_object_get(into, "aliases"), json_string_value(alias));
	if (severity_of(other) > severity_of(into))
		json_object_set(into, "severity", json_object_get(other, "severity"));
	if (json_is_true(json_object_get(other, "exploited")))
		json_object_set_new(into, "exploited", json_true());
	for (i = 0; i < countof(texts); i++)
		if (strverscmp(text_member(other, texts[i]), text_member(into, texts[i])) > 0)
			json_object_set(into, texts[i], json_object_get(other, texts[i]));
}

static const char *add_match(struct report *r, const json_t *match)
{
	const char *artifact = text_member(json_object_get(match, "artifact"), "id");
	const char *id = finding_id(match);
	json_t *findings, *finding;
	char *end;

	if (strncmp(artifact, "owner-", strlen("owner-")) == 0)
		return NULL;
	findings = json_array_get(r->findings, strtoul(artifact, &end, 10));
	if (findings == NULL || end == artifact || *end != '\0')
		return "a match names an unknown component";
	if (*id == '\0' || strlen(id) > ID_MAX)
		return "a match has no valid vulnerability ID";
	finding = finding_of(match, id);
	r->bytes += json_dumpb(finding, NULL, 0, JSON_COMPACT);
	if (json_object_get(findings, id) != NULL)
		merge_finding(json_object_get(findings, id), finding);
	else
		json_object_set(findings, id, finding);
	json_decref(finding);
	if (++r->matches > MATCHES_MAX || r->bytes > ALL_MATCHES_MAX)
		return "it has more than 200,000 matches or 128 MiB of findings";
	return NULL;
}

static const char *visit_grype(void *context, const char *member, json_t *value)
{
	struct report *r = context;

	if (strcmp(member, "distro") == 0)
		json_object_update(r->distro, value);
	if (strcmp(member, "matches") != 0)
		return NULL;
	r->has_matches = true;
	return value != NULL ? add_match(r, value) : NULL;
}

const char *findings_from_grype(struct arena *a, struct slice output, json_t *components,
				json_t **distro)
{
	struct report r = {.findings = arena_own_json(a, json_array()),
			   .distro = arena_own_json(a, json_object())};
	json_t *component, *finding;
	const char *error, *id;
	size_t i;

	*distro = r.distro;
	for (i = 0; i < json_array_size(components); i++)
		json_array_append_new(r.findings, json_object());
	if ((error = json_stream(output, visit_grype, &r)) != NULL)
		return error;
	if (!r.has_matches)
		return "it has no list of matches";
	json_array_foreach(components, i, component) {
		json_t *list = json_array(), *by_id = json_array_get(r.findings, i);

		json_object_foreach(by_id, id, finding)
			json_array_append(list, finding);
		json_object_set_new(component, "findings", list);
	}
	return NULL;
}
