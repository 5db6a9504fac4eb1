/* `packhouse package`. */
#include <string.h>

#include "deploy/client/commands/parts.h"
#include "deploy/client/commands/trust.h"
#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static const char *package_name(const json_t *package)
{
	return format("%s/%s", text_at(package, "owner.login"), text_at(package, "name"));
}

static void warn_of_link(const json_t *package)
{
	const char *name = package_name(package),
		   *repository = text_at(package, "repository.name");

	if (json_is_true(member(package, "link_unconfirmed")))
		notice("packhouse: warning: the label of a copied image gave the repository %s "
		       "access to %s. Keep the link with `packhouse package link %s %s`, or "
		       "remove it with `packhouse package unlink %s`",
		       repository, name, name, repository, name);
}

static void list_deleted_packages(const char *owner)
{
	if (option("--search") != NULL || option("--visibility") != NULL ||
	    option("--sort") != NULL)
		usage_error(
			"--deleted cannot be combined with --search, --visibility or --sort");
	show_list(get_all(format("%s/deleted-packages",
				 owner != NULL ? owner_path(owner) : "user")),
		  COLUMNS({"PACKAGE", "", package_name}, COLUMN("DELETED", "deleted_at"),
			  COLUMN("BY", "deleted_by.login"),
			  COLUMN("RESTORABLE-UNTIL", "restorable_until")));
}

static json_t *packages_matching(const char *owner, const char *words)
{
	const char *path = reads_site() ? "admin/packages" : "packages";
	struct response r;

	path = with_query(with_query(path, "owner", owner), "visibility",
			  option("--visibility"));
	path = with_query(with_query(path, "q", words), "include", "summary");
	if (option("--sort") == NULL)
		return get_all(path);
	path = with_query(path, "sort", option("--sort"));
	if (option("--limit") != NULL)
		return get_all(path);
	/* Only one page by default, because the registry reads all packages for each. */
	r = http_send("GET", with_query(path, "per_page", "100"), NULL, NULL);
	if (r.next_page != NULL)
		notice("The list has only the top 100 packages; use --limit for more.");
	return http_result(&r);
}

static const char *trimmed(const char *text)
{
	const char *start = text + strspn(text, " \t");
	size_t len = strlen(start);

	while (len > 0 && strchr(" \t", start[len - 1]) != NULL)
		len--;
	return format("%.*s", (int)len, start);
}

/*
 * Like the web UI's search, this accepts words, an image reference or a digest. It returns the
 * results of the first interpretation that has any.
 */
static json_t *search_packages(const char *owner, const char *text)
{
	const char *reference = without_host(text);
	const char *name = format("%.*s", (int)strcspn(reference, ":@"), reference);
	const char *slash = strchr(name, '/');
	const char *prefix = format("%.*s", (int)strcspn(name, "/"), name);
	bool is_reference = *name != '\0' && !equal(name, "sha256") && !equal(name, "sha512");
	json_t *found;

	if (slash != NULL && slash != name &&
	    (owner == NULL || strcasecmp(owner, prefix) == 0)) {
		if (slash[1] == '\0')
			return packages_matching(prefix, NULL);
		found = packages_matching(prefix, slash + 1);
	} else {
		found = packages_matching(owner, text);
	}
	if (json_array_size(found) > 0)
		return found;
	if (bare_digest(text) != NULL)
		return packages_matching(owner, bare_digest(text));
	return is_reference && (slash != NULL || !equal(name, text))
		       ? packages_matching(owner, name)
		       : found;
}

void package_list(void)
{
	const char *owner = operand(0), *text = option("--search");
	struct column status;
	json_t *found;

	if (option("--deleted") != NULL) {
		list_deleted_packages(owner);
		return;
	}
	if (owner != NULL)
		owner_path(owner); /* an unknown owner is an error, not an empty list */
	found = text != NULL ? search_packages(owner, trimmed(text))
			     : packages_matching(owner, NULL);
	for (size_t i = 0; i < json_array_size(found); i++)
		warn_of_link(json_array_get(found, i));
	status = status_column("NEWEST-TAG-STATUS", found, "summary.status");
	if (equal(option("--sort"), "tag_severity")) {
		show_list(found,
			  COLUMNS({"PACKAGE", "", package_name}, COLUMN("TAGS", "summary.tags"),
				  {"CRITICAL", "summary.trust", as_critical_count},
				  {"HIGH", "summary.trust", as_high_count},
				  COLUMN("UPDATED", "updated_at"), status));
		return;
	}
	if (option("--sort") != NULL) {
		for (size_t i = 0; i < json_array_size(found); i++)
			if (json_is_true(member(json_array_get(found, i), "summary.truncated")))
				notice("%s has too many images to count all vulnerabilities.",
				       package_name(json_array_get(found, i)));
		show_list(found, COLUMNS({"PACKAGE", "", package_name},
					 COLUMN("CRITICAL", "summary.vulnerabilities.critical"),
					 COLUMN("HIGH", "summary.vulnerabilities.high"),
					 {"SIZE", "summary.size", as_size},
					 COLUMN("PULLS-30D", "summary.recent_pulls"),
					 COLUMN("UPDATED", "updated_at"), status));
		return;
	}
	show_list(found,
		  COLUMNS({"PACKAGE", "", package_name}, COLUMN("VISIBILITY", "visibility"),
			  COLUMN("VERSIONS", "version_count"),
			  COLUMN("REPOSITORY", "repository.full_name"),
			  COLUMN("UPDATED", "updated_at"), status));
}

void package_view(void)
{
	const json_t *package = get(package_path(operand(0)));

	warn_of_link(package);
	show_fields(
		package,
		COLUMNS({"Package", "", package_name}, COLUMN("Description", "description"),
			COLUMN("Visibility", "visibility"), COLUMN("Cached from", "remote.url"),
			COLUMN("Repository", "repository.full_name"),
			COLUMN("Inherits access", "inherits"), COLUMN("License", "licenses"),
			COLUMN("Versions", "version_count"), COLUMN("Newest tag", "newest_tag"),
			COLUMN("Pulls", "download_count"), COLUMN("Created", "created_at"),
			COLUMN("Updated", "updated_at"), COLUMN("Web page", "html_url")));
}

void package_visibility(void)
{
	const char *visibility = operand(1), *path;
	bool is_public = equal(visibility, "public");

	if (!is_public && !equal(visibility, "private") && !equal(visibility, "internal"))
		usage_error("%s: expected private, internal or public", visibility);
	path = package_path(operand(0));
	show_result(confirmed_request("PUT", format("%s/visibility", path),
				      pack("{ss}", "visibility", visibility),
				      is_public ? ASK_ALWAYS : ASK_IF_LOSS, subject_at(path),
				      "The package %s will be %s.", operand(0), visibility),
		    "%s is %s", operand(0), visibility);
}

void package_link(void)
{
	const char *package = package_path(operand(0));
	struct full_name name = repository_of(operand(0), operand(1));
	const char *repository = format("%s/%s", name.owner, name.name);

	get(repository_path(name));
	show_result(confirmed_request("PUT", format("%s/repository", package),
				      pack("{ss}", "repository", repository), ASK_IF_LOSS, NULL,
				      "The package %s will be linked to the repository %s.",
				      operand(0), repository),
		    "linked %s to the repository %s", operand(0), repository);
}

void package_unlink(void)
{
	const char *path = format("%s/repository", package_path(operand(0)));

	show_result(confirmed_request("DELETE", path, NULL, ASK_IF_LOSS, NULL,
				      "The package %s will be unlinked.", operand(0)),
		    "unlinked %s", operand(0));
}

void package_rename(void)
{
	const char *prefix = format("%s/", split_package(operand(0)).owner), *name = operand(1);
	const json_t *package;

	if (strncasecmp(name, prefix, strlen(prefix)) == 0)
		name += strlen(prefix);
	package = confirmed_request("POST", format("%s/rename", package_path(operand(0))),
				    pack("{ss}", "name", name), ASK_IF_LOSS, NULL,
				    "The package %s will be renamed to %s%s.", operand(0),
				    prefix, name);
	show_result(package, "renamed %s to %s", operand(0), package_name(package));
}

void package_transfer(void)
{
	const char *path = package_path(operand(0));
	bool stays = strcasecmp(split_package(operand(0)).owner, operand(1)) == 0;
	const json_t *package;

	owner_path(operand(1)); /* fails if there is no such account */
	package = confirmed_request(
		"POST", format("%s/transfer", path), pack("{ss}", "new_owner", operand(1)),
		ASK_ALWAYS, subject_at(path), "The package %s %s to %s.", operand(0),
		stays ? "already belongs" : "will be transferred", operand(1));
	show_result(package, "transferred %s to %s", operand(0), package_name(package));
}

void package_delete(void)
{
	const char *path = package_path(operand(0));

	show_result(confirmed_request("DELETE", with_force(path), NULL, ASK_ALWAYS,
				      subject_at(path), "The package %s will be deleted.",
				      operand(0)),
		    "deleted %s", operand(0));
}

void package_restore(void)
{
	show_result(request("POST", format("%s/restore", package_path(operand(0))), NULL),
		    "restored %s", operand(0));
}
