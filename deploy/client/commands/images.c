/* `packhouse image`: the scan results, signatures and policy verdict of one version. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/commands/trust.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/settings/value.h"

constexpr long long WAIT_MAX_MS = DAY_MS;
constexpr int EXIT_UNCHECKED = 2;

/* The path of the version that the operands name. */
static const char *version_path(void)
{
	return format("%s/versions/%s", package_path(operand(0)),
		      text_at(find_version(operand(0), operand(1), false), "id"));
}

static const char *image_path(const char *resource)
{
	return format("%s/%s", version_path(), resource);
}

/* The operands as one reference, for messages. */
static const char *image_name(void)
{
	const char *version = operand(1);

	return format("%s%s%s", operand(0), strchr(version, ':') != NULL ? "@" : ":", version);
}

static const char *as_scan(const json_t *scan)
{
	const char *state = text_at(scan, "state"), *error = string_at(scan, "error");

	if (equal(state, "failed"))
		return format("failed: %s", text_at(scan, "error"));
	if (equal(state, "off"))
		return "not scanned, because no scanner is registered";
	if (equal(state, "unsupported"))
		return "not scanned, because this version is not an image";
	if (equal(state, "waiting") && json_array_size(member(scan, "missing_platforms")) > 0)
		return "waiting; a platform is scanned once it is stored";
	if (!equal(state, "done"))
		return state;
	return format("done at %s, %s components%s%s%s", text_at(scan, "scanned_at"),
		      text_at(scan, "components"),
		      json_is_true(member(scan, "stale")) ? "; the vulnerability data is stale"
							  : "",
		      json_is_true(member(scan, "pending")) ? "; a new scan is queued" : "",
		      error != NULL ? format("; a later scan failed: %s", error) : "");
}

/* What the scan could not check, or "". */
static const char *as_unchecked(const json_t *scan)
{
	size_t packages = (size_t)json_integer_value(member(scan, "unmatched_packages"));
	size_t files = (size_t)json_integer_value(member(scan, "unreadable_files"));
	const json_t *paths = member(scan, "unreadable_paths");
	const char *text = "";

	if (packages > 0)
		text = format("; %s, because %s", counted(packages, "system package"),
			      json_array_size(member(scan, "distributions")) == 0
				      ? "no /etc/os-release names the distribution"
				      : "the vulnerability database does not cover the "
					"distribution");
	if (files > 0)
		text = format("%s; %s (%s%s)", text, counted(files, "unreadable file"),
			      as_enumeration(paths),
			      files > json_array_size(paths) ? ", ..." : "");
	if (json_array_size(member(scan, "missing_platforms")) > 0)
		text = format("%s; platforms that are not stored (%s)", text,
			      as_enumeration(member(scan, "missing_platforms")));
	return *text != '\0' ? text + 2 : text;
}

/* Warns about each reason why the findings may be incomplete. */
static void warn_about_coverage(const json_t *scan)
{
	if (equal(text_at(scan, "components"), "0"))
		notice("packhouse: warning: the scanner recognized no component in this image, "
		       "so it could not find any vulnerability");
	if (json_is_true(member(scan, "partial")))
		notice("packhouse: warning: the scan is partial; not checked: %s",
		       as_unchecked(scan));
	if (json_is_true(member(scan, "stale")))
		notice("packhouse: warning: the vulnerability database is outdated, so recent "
		       "vulnerabilities may be missing");
}

static const char *as_counts(const json_t *report)
{
	const json_t *counts = member(report, "distinct_vulnerabilities");

	if (!json_is_object(counts))
		return "unknown";
	return format("%s critical, %s high, %s medium, %s low, %s unknown; %s fixable",
		      text_at(counts, "critical"), text_at(counts, "high"),
		      text_at(counts, "medium"), text_at(counts, "low"),
		      text_at(counts, "unknown"), text_at(counts, "fixable"));
}

static const char *as_origin(const json_t *origin)
{
	if (!json_is_object(origin))
		return "";
	return format("%s, commit %s",
		      or_else(string_at(origin, "claims.workflow_ref"),
			      or_else(string_at(origin, "claims.ci_config_ref_uri"),
				      text_at(origin, "repository"))),
		      or_else(string_at(origin, "claims.sha"), "unknown"));
}

static const char *as_attachment_details(const json_t *attachment)
{
	const json_t *built = member(attachment, "provenance");

	if (string_at(attachment, "error") != NULL || !json_is_object(built))
		return or_else(string_at(attachment, "error"), "");
	return format("source %s, commit %s, builder %s",
		      or_else(string_at(built, "source"), "unknown"),
		      or_else(string_at(built, "commit"), "unknown"),
		      or_else(string_at(built, "builder"), "unknown"));
}

/* Adds the block, which is a field of the version. */
static json_t *get_report(const char *version)
{
	json_t *report = get(format("%s/trust", version));

	json_object_set(report, "block", member(get(version), "block") ?: json_null());
	return report;
}

static bool is_waiting(const json_t *report)
{
	if (string_at(report, "block") != NULL)
		return false;
	return equal(string_at(report, "scan.state"), "waiting") ||
	       json_is_true(member(report, "scan.pending")) ||
	       json_is_true(member(report, "verifying")) ||
	       equal(string_at(report, "policy.state"), "waiting");
}

static json_t *poll_report(const char *path)
{
	const char *timeout = or_else(option("--timeout"), "20m");
	json_t *report;
	time_t deadline;
	int64_t ms;

	if (duration_parse(timeout, 0, &ms) < 0 || ms > WAIT_MAX_MS)
		usage_error("--timeout must be a duration of at most 1d, such as 20m");
	deadline = time(NULL) + ms / 1000;
	while (is_waiting(report = get_report(path))) {
		if (time(NULL) >= deadline)
			fail("%s is still waiting after %s; run `packhouse status` on the "
			     "server to check the keeper and the scanners",
			     image_name(), timeout);
		sleep(1);
	}
	return report;
}

void end_unchecked(const char *why)
{
	flush_output();
	if (option("--allow-unchecked") != NULL) {
		notice("packhouse: warning: %s", why);
		return;
	}
	notice("packhouse: %s", why);
	notice("To accept an unchecked result, add --allow-unchecked.");
	exit(EXIT_UNCHECKED);
}

void image_report(void)
{
	bool waits = option("--wait") != NULL;
	const char *path;
	json_t *report;

	if (!waits && option("--timeout") != NULL)
		usage_error("--timeout requires --wait");
	path = version_path();
	report = waits ? poll_report(path) : get_report(path);
	show_fields(report,
		    COLUMNS({"Scan", "scan", as_scan}, {"Vulnerabilities", "", as_counts},
			    COLUMN("Distribution", "scan.distributions"),
			    {"Not checked", "scan", as_unchecked},
			    COLUMN("Database built", "scan.database_built_at"),
			    COLUMN("Signed by", "signed_by"),
			    {"Pushed by", "origin", as_origin}, COLUMN("Running in", "running"),
			    COLUMN("Block", "block"), COLUMN("Policy", "policy.state"),
			    {"Violations", "policy.violations", as_violations}));
	if (option("--json") == NULL && json_array_size(member(report, "attachments")) > 0)
		print_table(member(report, "attachments"),
			    COLUMNS(COLUMN("ATTACHMENT", "version_id"),
				    COLUMN("FORMAT", "format"), COLUMN("STATE", "state"),
				    COLUMN("SIGNERS", "signers"),
				    COLUMN("TYPE", "predicate_type"),
				    {"DETAILS", "", as_attachment_details}));
	warn_about_coverage(member(report, "scan"));
	if (waits && string_at(report, "block") != NULL)
		fail("a block refuses pulls of %s", image_name());
	if (waits && equal(string_at(report, "policy.state"), "refused"))
		fail("a pull policy refuses %s", image_name());
	if (waits && equal(string_at(report, "scan.state"), "failed"))
		fail("the scan of %s failed", image_name());
	if (waits && !equal(string_at(report, "scan.state"), "done"))
		end_unchecked(
			format("%s is %s", image_name(), as_scan(member(report, "scan"))));
	else if (waits && json_is_true(member(report, "scan.partial")))
		end_unchecked(format("%s is only partly scanned", image_name()));
}

static const char *as_notes(const json_t *finding)
{
	bool exploited = json_is_true(member(finding, "exploited"));

	if (json_is_true(member(finding, "excepted")))
		return exploited ? "exploited,excepted" : "excepted";
	return exploited ? "exploited" : "";
}

void image_vulnerabilities(void)
{
	const char *version = image_path(""), *path = format("%svulnerabilities", version);

	path = with_query(path, "severity", option("--severity"));
	show_list(get_all(with_flag(path, "fixable", "--fixable")),
		  COLUMNS(COLUMN("ID", "id"), COLUMN("SEVERITY", "severity"),
			  COLUMN("COMPONENT", "component.name"),
			  COLUMN("VERSION", "component.version"),
			  COLUMN("FIXED-IN", "fixed_in"), COLUMN("PLATFORMS", "platforms"),
			  {"NOTES", "", as_notes}));
	warn_about_coverage(member(get(format("%strust", version)), "scan"));
}

void image_components(void)
{
	const char *version = image_path("");

	label_field("q", "--search");
	show_list(get_all(with_query(format("%scomponents", version), "q", option("--search"))),
		  COLUMNS(COLUMN("NAME", "name"), COLUMN("VERSION", "version"),
			  COLUMN("TYPE", "type"), COLUMN("PATH", "path")));
	warn_about_coverage(member(get(format("%strust", version)), "scan"));
}

void image_sbom(void)
{
	label_field("package_version_id", "VERSION");
	print_document(get(image_path("sbom")));
}

void image_scan(void)
{
	show_result(request("POST", image_path("scan"), NULL), "queued a scan of %s",
		    image_name());
}
