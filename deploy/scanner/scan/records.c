/* Reduces syft's artifacts to records, and assembles records into a document for grype. */
#include "deploy/scanner/scan/records.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/scanner/tool_output.h"
#include "proto/json/json_arena.h"

constexpr int COMPONENTS_MAX = 20000;
constexpr int ARTIFACTS_MAX = 100000; /* with duplicates */
constexpr int RECORD_MAX = 16384;
constexpr size_t ALL_RECORDS_MAX = 48 << 20;
constexpr int METADATA_TEXT_MAX = 512;
constexpr int PATH_TEXT_MAX = 4096;
constexpr int ID_MAX = 200;
constexpr int PATHS_MAX = 20; /* of unreadable files */
#define OWNERSHIP  "ownership-by-file-overlap"
#define TOO_MANY   "the image has more than 20,000 components"

#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})

struct catalog {
	struct arena *arena;
	json_t *components; /* {"record", "path"} by artifact ID */
	json_t *owners;	    /* the owner's record by artifact ID */
	struct syft_report *report;
	size_t bytes;
	bool has_artifacts;
};

static bool is_one_of(const char *text, const char *const *names)
{
	while (*names != NULL && strcmp(*names, text) != 0)
		names++;
	return *names != NULL;
}

bool record_is_system_package(const json_t *record)
{
	return is_one_of(text_member(record, "type"),
			 NAMES("deb", "apk", "rpm", "alpm", "portage"));
}

static json_t *copy_members(const json_t *object, const char *const *names)
{
	json_t *copy = json_object();

	for (; *names != NULL; names++)
		if (json_object_get(object, *names) != NULL)
			json_object_set(copy, *names, json_object_get(object, *names));
	return copy;
}

/*
 * Keeps the short scalar values. grype matches on none of the others, and lists of files or a
 * Java manifest would exceed the size of a record. Locations differ between equal packages.
 */
static json_t *reduce_metadata(json_t *metadata, int depth)
{
	json_t *reduced = json_object(), *value;
	const char *key;

	json_object_foreach(metadata, key, value) {
		if (json_is_array(value) || json_string_length(value) > METADATA_TEXT_MAX ||
		    is_one_of(key,
			      NAMES("virtualPath", "path", "sitePackagesRootPath",
				    "description", "pomProject", "manifest", "extraFields")))
			continue;
		if (!json_is_object(value))
			json_object_set(reduced, key, value);
		else if (depth > 0)
			json_object_set_new(reduced, key, reduce_metadata(value, depth - 1));
	}
	return reduced;
}

static json_t *record_of(const json_t *artifact)
{
	json_t *record = copy_members(
		artifact, NAMES("name", "version", "type", "language", "purl", "metadataType"));
	json_t *metadata = json_object_get(artifact, "metadata"), *cpes = json_array(), *cpe;
	size_t i;

	/* A Java archive can have hundreds of guessed CPEs, and grype does not use them. */
	if (!is_one_of(text_member(artifact, "type"), NAMES("java-archive", "jenkins-plugin")))
		json_array_foreach(json_object_get(artifact, "cpes"), i, cpe)
			json_array_append_new(cpes, json_string(text_member(cpe, "cpe")));
	json_object_set_new(record, "cpes", cpes);
	if (json_is_object(metadata))
		json_object_set_new(record, "metadata", reduce_metadata(metadata, 1));
	return record;
}

static const char *add_artifact(struct catalog *c, const json_t *artifact)
{
	const char *id = text_member(artifact, "id");
	const char *path =
		text_member(json_array_get(json_object_get(artifact, "locations"), 0), "path");
	json_t *record;

	if (*id == '\0' || strlen(id) > ID_MAX || json_object_get(c->components, id) != NULL ||
	    *text_member(artifact, "name") == '\0')
		return "a package has no name or no unique ID";
	if (strlen(path) > PATH_TEXT_MAX)
		path = "";
	record = record_of(artifact);
	c->bytes += json_dumpb(record, NULL, 0, JSON_COMPACT) + strlen(path);
	json_object_set_new(c->components, id,
			    json_pack("{s:o, s:s?}", "record", record, "path",
				      *path != '\0' ? path : NULL));
	if (json_object_size(c->components) > ARTIFACTS_MAX)
		return TOO_MANY;
	return c->bytes > ALL_RECORDS_MAX ? "the list of components exceeds 48 MiB" : NULL;
}

static json_t *record_by_id(const struct catalog *c, const char *id)
{
	return json_object_get(json_object_get(c->components, id), "record");
}

static bool has_similar_version(const json_t *a, const json_t *b)
{
	const char *x = text_member(a, "version"), *y = text_member(b, "version");

	return strncmp(x, y, strlen(x) < strlen(y) ? strlen(x) : strlen(y)) == 0;
}

/* Of several owners, one with a similar version matters most: grype then matches only it. */
static void add_ownership(struct catalog *c, const json_t *relationship)
{
	const char *child_id = text_member(relationship, "child");
	json_t *owner = record_by_id(c, text_member(relationship, "parent"));
	const json_t *child = record_by_id(c, child_id);

	if (child != NULL && strcmp(text_member(relationship, "type"), OWNERSHIP) == 0 &&
	    record_is_system_package(owner) &&
	    (json_object_get(c->owners, child_id) == NULL || has_similar_version(owner, child)))
		json_object_set(c->owners, child_id, owner);
}

/* syft also reports empty lists of packages, and Go programs whose modules it did read. */
static bool hides_components(const char *problem)
{
	return problem != NULL && strstr(problem, "unable to determine packages") == NULL &&
	       strstr(problem, "unable to read golang version info") == NULL &&
	       strstr(problem, "unable to read golang arch info") == NULL;
}

static void add_file(struct catalog *c, const json_t *file)
{
	const char *path = text_member(json_object_get(file, "location"), "path");
	const json_t *problem;
	size_t i;

	json_array_foreach(json_object_get(file, "unknowns"), i, problem) {
		if (!hides_components(json_string_value(problem)))
			continue;
		if (c->report->unreadable_files++ < PATHS_MAX)
			json_array_append_new(
				c->report->unreadable_paths,
				json_string(error_line(c->arena,
						       (struct slice){path, strlen(path)})));
		return;
	}
}

static void add_layers(struct catalog *c, const json_t *source)
{
	const json_t *layers = json_object_get(json_object_get(source, "metadata"), "layers");

	for (size_t i = 0; i < json_array_size(layers); i++)
		json_array_append_new(
			c->report->diff_ids,
			json_string(text_member(json_array_get(layers, i), "digest")));
}

/* syft writes its artifacts before their relationships. */
static const char *visit_syft(void *context, const char *member, json_t *value)
{
	struct catalog *c = context;

	if (strcmp(member, "artifacts") == 0) {
		c->has_artifacts = true;
		return value != NULL ? add_artifact(c, value) : NULL;
	}
	if (strcmp(member, "artifactRelationships") == 0)
		add_ownership(c, value);
	if (strcmp(member, "files") == 0)
		add_file(c, value);
	if (strcmp(member, "source") == 0)
		add_layers(c, value);
	if (strcmp(member, "distro") == 0)
		json_object_update_new(
			c->report->distro,
			copy_members(value,
				     NAMES("id", "idLike", "name", "prettyName", "version",
					   "versionID", "versionCodename", "extendedSupport")));
	return NULL;
}

/* syft guesses over 100 CPEs for some long names. grype ignores those of these types. */
static void drop_unused_cpes(json_t *record)
{
	if (json_dumpb(record, NULL, 0, JSON_COMPACT) > RECORD_MAX &&
	    is_one_of(text_member(record, "type"), NAMES("python", "npm", "gem", "rust-crate",
							 "dotnet", "go-module", "deb", "rpm")))
		json_array_clear(json_object_get(record, "cpes"));
}

/* Adds the owners, and drops the components whose record is already listed. */
static const char *list_components(struct catalog *c, json_t *list)
{
	json_t *seen = arena_own_json(c->arena, json_object()), *component;
	const char *id, *error = NULL;

	json_object_foreach(c->components, id, component) {
		json_t *record = json_object_get(component, "record");
		const json_t *owner = json_object_get(c->owners, id);
		char *text;

		if (owner != NULL)
			json_object_set_new(
				record, "owner",
				copy_members(owner, NAMES("name", "version", "type", "purl",
							  "metadataType", "metadata")));
		drop_unused_cpes(record);
		text = canonical_json(record);
		if (strlen(text) > RECORD_MAX)
			error = "the description of a component exceeds 16 KiB";
		else if (json_object_get(seen, text) == NULL)
			json_array_append(list, component);
		json_object_set_new(seen, text, json_true());
		free(text);
		if (json_array_size(list) > COMPONENTS_MAX)
			error = TOO_MANY;
		if (error != NULL)
			break;
	}
	return error;
}

const char *records_from_syft(struct arena *a, struct slice output, struct syft_report *out)
{
	struct catalog c = {.arena = a,
			    .components = arena_own_json(a, json_object()),
			    .owners = arena_own_json(a, json_object()),
			    .report = out};
	const char *error;

	*out = (struct syft_report){.distro = arena_own_json(a, json_object()),
				    .components = arena_own_json(a, json_array()),
				    .diff_ids = arena_own_json(a, json_array()),
				    .unreadable_paths = arena_own_json(a, json_array())};
	error = json_stream(output, visit_syft, &c);
	if (error == NULL && !c.has_artifacts)
		error = "it has no list of packages";
	return error != NULL ? error : list_components(&c, out->components);
}

/*
 * grype matches kernel headers against all CVEs of their source package, the kernel, and keeps
 * the matches in memory only to ignore them. Advisories that name the headers still match.
 */
static void drop_kernel_source(json_t *artifact)
{
	static const struct {
		const char *type, *name, *member, *source;
	} headers[] = {{"deb", "linux-libc-dev", "source", "linux"},
		       {"deb", "linux-headers-*", "source", "linux*"},
		       {"deb", "linux-*-headers-*", "source", "linux*"},
		       {"rpm", "kernel-headers", "sourceRpm", "kernel-[0-9]*"}};
	json_t *metadata = json_object_get(artifact, "metadata");

	for (size_t i = 0; i < countof(headers); i++) {
		if (strcmp(headers[i].type, text_member(artifact, "type")) != 0 ||
		    fnmatch(headers[i].name, text_member(artifact, "name"), 0) != 0 ||
		    fnmatch(headers[i].source, text_member(metadata, headers[i].member), 0) !=
			    0)
			continue;
		json_object_del(metadata, headers[i].member);
		json_object_del(artifact, "purl"); /* it names the source too */
	}
}

/* Appends a copy of the record as an artifact that is located at /ID. */
static json_t *append_artifact(json_t *artifacts, const json_t *record, json_t *id)
{
	json_t *artifact = json_is_object(record) ? json_deep_copy(record) : json_object();

	json_object_del(artifact, "owner");
	drop_kernel_source(artifact);
	json_object_set_new(artifact, "locations",
			    json_pack("[{s:s+}]", "path", "/", json_string_value(id)));
	json_object_set_new(artifact, "id", id);
	json_array_append_new(artifacts, artifact);
	return artifact;
}

/*
 * Returns the artifact for this owner, which all components with an equal owner share. It is
 * separate from the component with the same record, and its own matches are not used.
 */
static json_t *owner_artifact(json_t *artifacts, json_t *owners, const json_t *owner)
{
	char *text = canonical_json(owner);
	json_t *artifact = json_object_get(owners, text);

	if (artifact == NULL) {
		artifact = append_artifact(artifacts, owner,
					   json_sprintf("owner-%zu", json_object_size(owners)));
		json_object_set_new(json_object_get(artifact, "metadata"), "files",
				    json_array());
		json_object_set(owners, text, artifact);
	}
	free(text);
	return artifact;
}

json_t *records_to_syft(struct arena *a, const json_t *distro, const json_t *components)
{
	json_t *artifacts = json_array(), *relationships = json_array(), *component;
	json_t *owners = arena_own_json(a, json_object());
	size_t i;

	json_array_foreach(components, i, component) {
		const json_t *record = json_object_get(component, "record");
		const json_t *owner = json_object_get(record, "owner"), *parent;
		const char *id = text_member(
			append_artifact(artifacts, record, json_sprintf("%zu", i)), "id");

		if (!json_is_object(owner))
			continue;
		parent = owner_artifact(artifacts, owners, owner);
		json_array_append_new(
			json_object_get(json_object_get(parent, "metadata"), "files"),
			json_pack("{s:s+}", "path", "/", id));
		json_array_append_new(relationships, json_pack("{s:s, s:s, s:s}", "parent",
							       text_member(parent, "id"),
							       "child", id, "type", OWNERSHIP));
	}
	/* grype recognizes the format by the URL of the schema, which it does not fetch. */
	return arena_own_json(a, json_pack("{s:o, s:o, s:O*, s:{s:s, s:{s:s}}, s:{s:s, s:s}}",
					   "artifacts", artifacts, "artifactRelationships",
					   relationships, "distro", distro, "source", "type",
					   "directory", "metadata", "path", "/", "schema",
					   "version", "16.1.3", "url",
					   "https://github.com/anchore/syft"));
}
