/* Extracts what the registry stores from SLSA provenance (v0.2 and v1) and from OpenVEX. */
#include <string.h>

#include "deploy/scanner/attestation.h"

constexpr int TEXT_MAX = 500;

/* The first of two texts that is neither empty nor too long, or NULL. */
static const char *first_text(const char *one, const char *other)
{
	if (one != NULL && *one != '\0' && strlen(one) <= TEXT_MAX)
		return one;
	return other != NULL && *other != '\0' && strlen(other) <= TEXT_MAX ? other : NULL;
}

static const char *commit_of(const json_t *resource)
{
	return first_text(text_at(resource, "digest.gitCommit"),
			  text_at(resource, "digest.sha1"));
}

/* The resource that was built: the configuration's source, or else the first Git repository. */
static const json_t *source_of(const json_t *config_source, const json_t *dependencies)
{
	if (first_text(text_at(config_source, "uri"), NULL) != NULL)
		return config_source;
	for (size_t i = 0; i < json_array_size(dependencies); i++) {
		const json_t *one = json_array_get(dependencies, i);

		if (has_prefix(text_at(one, "uri"), "git+") ||
		    member_at(one, "digest.gitCommit") != NULL)
			return one;
	}
	return NULL;
}

json_t *attestation_provenance(const struct attestation *at)
{
	const json_t *p = at->predicate, *source, *buildkit;
	const char *builder, *uri, *commit;

	if (!has_prefix(at->predicate_type, PREDICATE_SLSA))
		return NULL;
	if (has_prefix(at->predicate_type, PREDICATE_SLSA "v0.")) {
		builder = text_at(p, "builder.id");
		source = source_of(member_at(p, "invocation.configSource"),
				   member_at(p, "materials"));
		buildkit = json_object_get(member_at(p, "metadata"),
					   "https://mobyproject.org/buildkit@v1#metadata");
	} else {
		builder = text_at(p, "runDetails.builder.id");
		source = source_of(
			member_at(p, "buildDefinition.externalParameters.configSource"),
			member_at(p, "buildDefinition.resolvedDependencies"));
		buildkit = member_at(p, "runDetails.metadata.buildkit_metadata");
	}
	/* For a local build context, BuildKit reports the checkout in its own metadata. */
	uri = source != NULL ? text_at(source, "uri") : text_at(buildkit, "vcs.source");
	commit = source != NULL ? commit_of(source) : text_at(buildkit, "vcs.revision");
	return json_pack("{s:s?, s:s?, s:s?}", "builder", first_text(builder, NULL), "source",
			 first_text(uri, NULL), "commit", first_text(commit, NULL));
}

/* OpenVEX before 0.2 has a plain string where later versions have an object. */
static const char *identifier_of(const json_t *thing)
{
	if (json_is_string(thing))
		return json_string_value(thing);
	return first_text(text_at(thing, "identifiers.purl"), text_at(thing, "@id"));
}

/* Adds a package URL without its qualifiers and subpath. Returns false if it is not one. */
static bool add_purl(json_t *purls, const char *text)
{
	if (!has_prefix(text, "pkg:") || strcspn(text, "?#") > TEXT_MAX)
		return false;
	json_array_append_new(purls, json_stringn(text, strcspn(text, "?#")));
	return true;
}

/* Returns false if one of them has no package URL. */
static bool add_subcomponents(json_t *purls, const json_t *subcomponents)
{
	bool all = true;

	for (size_t i = 0; i < json_array_size(subcomponents); i++)
		all &= add_purl(purls, identifier_of(json_array_get(subcomponents, i)));
	return all;
}

/* Whether a product has a digest, and that is not the subject's. */
static bool is_other_image(const json_t *product, const char *id, const char *subject)
{
	const char *hex = subject + strcspn(subject, ":") + (strchr(subject, ':') != NULL);
	const char *hash = text_at(product, "hashes.sha-256");

	if (id != NULL && (strstr(id, "sha256") != NULL || strstr(id, "sha512") != NULL))
		return strstr(id, hex) == NULL;
	return hash != NULL && strcmp(hash, hex) != 0;
}

/*
 * Adds the components that a statement names in the subject to `purls`. Returns true if it
 * covers all components instead. A subcomponent without a package URL cannot be matched: it
 * excepts nothing, and cancels all exceptions.
 */
static bool collect_components(const json_t *statement, const char *subject, bool excepts,
			       json_t *purls)
{
	const json_t *products = member_at(statement, "products");
	const json_t *shared = member_at(statement, "subcomponents");
	bool covers_all = false, concerned = json_array_size(products) == 0;

	for (size_t i = 0; i < json_array_size(products); i++) {
		const json_t *product = json_array_get(products, i);
		const json_t *own = member_at(product, "subcomponents");
		const char *id = identifier_of(product);
		bool is_image = !has_prefix(id, "pkg:") || has_prefix(id, "pkg:oci/") ||
				has_prefix(id, "pkg:docker/");

		if (is_image && is_other_image(product, id, subject))
			continue;
		if (json_array_size(own) > 0)
			covers_all |= !add_subcomponents(purls, own) && !excepts;
		else if (is_image || json_array_size(shared) > 0)
			concerned = true;
		else
			add_purl(purls, id);
	}
	if (concerned && json_array_size(shared) > 0)
		covers_all |= !add_subcomponents(purls, shared) && !excepts;
	return covers_all || (concerned && json_array_size(shared) == 0);
}

/* Returns a new object, or NULL if the statement is incomplete or concerns other images. */
static json_t *convert_statement(const json_t *document, const json_t *statement,
				 const char *subject)
{
	const json_t *vulnerability = member_at(statement, "vulnerability");
	const json_t *given = member_at(vulnerability, "aliases");
	const char *name =
		first_text(json_string_value(vulnerability), text_at(vulnerability, "name"));
	const char *status = first_text(text_at(statement, "status"), NULL);
	const char *time = first_text(
		first_text(text_at(statement, "last_updated"), text_at(statement, "timestamp")),
		text_at(document, "timestamp"));
	json_t *purls, *aliases;

	if (name == NULL || status == NULL)
		return NULL;
	purls = json_array();
	if (collect_components(statement, subject,
			       strcmp(status, "not_affected") == 0 ||
				       strcmp(status, "fixed") == 0,
			       purls)) {
		json_decref(purls);
		purls = NULL;
	} else if (json_array_size(purls) == 0) {
		json_decref(purls);
		return NULL;
	}
	aliases = json_array();
	for (size_t i = 0; i < json_array_size(given); i++)
		if (first_text(json_string_value(json_array_get(given, i)), NULL) != NULL)
			json_array_append(aliases, json_array_get(given, i));
	return json_pack("{s:s, s:o, s:s, s:s*, s:o*}", "vulnerability", name, "aliases",
			 aliases, "status", status, "timestamp", time, "purls", purls);
}

json_t *attestation_vex(const struct attestation *at, const char *subject)
{
	const json_t *statements = member_at(at->predicate, "statements");
	json_t *list;

	if (!has_prefix(at->predicate_type, PREDICATE_OPENVEX))
		return NULL;
	list = json_array();
	for (size_t i = 0; i < json_array_size(statements); i++) {
		json_t *one = convert_statement(at->predicate, json_array_get(statements, i),
						subject);

		if (one != NULL)
			json_array_append_new(list, one);
	}
	return list;
}
