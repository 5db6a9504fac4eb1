/* GET …/versions/ID/trust, and the version's findings, components, SBOM and comparisons. */
#include <string.h>

#include "gateway/api/packages/version.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/slots.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/trust/reports.h"
#include "proto/settings/settings.h"

static struct api_slots lists = {
	.what = "reports", .total = 4, .per_caller = 2, .wait_ms = 10000};
static struct api_slots exports = {
	.what = "SBOM exports", .total = 2, .per_caller = 1, .wait_ms = 10000};

static struct report_version requested_version(struct request *rq)
{
	return (struct report_version){rq->package_id, api_version_id(rq)};
}

static int reply_lookup_failure(struct request *rq, int rc)
{
	return rc == ERR_NOT_FOUND ? reply_api_error(rq, 404, "Package version not found.")
				   : reply_failure(rq, rc, "reading a trust report");
}

static int await_reply_text(struct request *rq, const char *json)
{
	return await_api_json_reply_text(rq, 200, (struct slice){json, strlen(json)});
}

int api_trust_get(struct request *rq)
{
	const char *json;
	int rc, status = await_api_reports_require(rq);

	if (status != 0)
		return status;
	rc = await_trust_report(rq->worker->metadb, rq->arena, requested_version(rq),
				auth_has_package_role(rq), rq->worker->set->gateway_scan_stale,
				&json);
	return rc < 0 ? reply_lookup_failure(rq, rc) : await_reply_text(rq, json);
}

/* Responds with the page, or with an error that explains why it is unavailable.
 * `page` is NULL for an SBOM. */
static int await_reply_page(struct request *rq, const struct report_page *found,
			    const struct api_page *page)
{
	static const struct {
		const char *state, *message;
	} conflicts[] = {
		{"waiting", "[scan_pending] This version has not been scanned yet; try again "
			    "later."},
		{"failed", "[scan_failed] The scan of this version failed; `packhouse image "
			   "report` and the version's page show the reason."},
		{"unsupported", "[not_scannable] This version is not an image, so it cannot "
				"be scanned."},
		{"off", "[scanner_missing] This version has not been scanned, because no "
			"scanner is registered."},
	};

	for (size_t i = 0; i < countof(conflicts); i++)
		if (strcmp(found->state, conflicts[i].state) == 0)
			return reply_api_error(rq, 409, "%s",
					       reply_constant(rq, conflicts[i].message));
	if (strcmp(found->state, "index") == 0)
		return api_json_wrong(rq, "Sbom", "package_version_id",
				      "[version_is_index] is an index; request the SBOM of "
				      "one of its images, by digest");
	if (strcmp(found->state, "large") == 0)
		return api_json_wrong(rq, "Sbom", "package_version_id",
				      "[sbom_too_large limit] has an SBOM of more than %d "
				      "MiB; list its components instead",
				      REPORT_SBOM_MAX_MIB);
	if (page != NULL)
		api_page_link(rq, page, found->total);
	return await_reply_text(rq, found->json);
}

static int read_severity(struct request *rq, int *out)
{
	static const char *const names[] = {"unknown", "low", "medium", "high", "critical"};
	const char *text = request_query(rq, "severity");

	for (*out = 0; *out < (int)(countof(names)); ++*out)
		if (text == NULL || strcmp(text, names[*out]) == 0)
			return 0;
	return api_json_invalid(rq, "Finding", "severity", "invalid");
}

static int await_reply_findings(struct request *rq, bool by_upgrade)
{
	struct finding_filter filter = {.by_upgrade = by_upgrade};
	struct report_page found;
	struct api_page page;
	int rc, status = await_api_reports_require(rq);

	if (status == 0)
		status = api_page_read(rq, &page);
	if (status == 0)
		status = read_severity(rq, &filter.severity);
	if (status == 0)
		status = api_query_flag(rq, "Finding", "fixable", &filter.fixable);
	filter.part = api_query_part(rq);
	if (status == 0)
		status = await_api_slot(rq, &lists);
	if (status != 0)
		return status;
	rc = await_report_findings(rq->worker->metadb, rq->arena, requested_version(rq),
				   &filter, &(struct list_part){page.offset, page.size},
				   &found);
	return rc < 0 ? reply_lookup_failure(rq, rc) : await_reply_page(rq, &found, &page);
}

int api_trust_vulnerabilities(struct request *rq)
{
	return await_reply_findings(rq, false);
}

int api_trust_upgrades(struct request *rq)
{
	return await_reply_findings(rq, true);
}

int api_trust_comparison(struct request *rq)
{
	const char *json;
	struct version_base base;
	int rc, status = await_api_version_base(rq, &base);

	if (status == 0)
		status = await_api_slot(rq, &lists);
	if (status != 0)
		return status;
	rc = await_api_reports_visible(rq);
	if (rc >= 0)
		rc = await_version_comparison(rq->worker->metadb, rq->arena,
					      requested_version(rq),
					      (struct report_version){base.package_id, base.id},
					      rc == 0		    ? "head"
					      : base.reports_hidden ? "base"
								    : NULL,
					      rq->worker->set->gateway_scan_stale, &json);
	return rc < 0 ? reply_lookup_failure(rq, rc) : await_reply_text(rq, json);
}

int api_trust_components(struct request *rq)
{
	struct report_page found;
	struct api_page page;
	const char *part = NULL;
	int rc, status = await_api_reports_require(rq);

	if (status == 0)
		status = api_page_read(rq, &page);
	part = api_query_part(rq);
	if (status == 0)
		status = await_api_slot(rq, &lists);
	if (status != 0)
		return status;
	rc = await_report_components(rq->worker->metadb, rq->arena, requested_version(rq), part,
				     &(struct list_part){page.offset, page.size}, &found);
	return rc < 0 ? reply_lookup_failure(rq, rc) : await_reply_page(rq, &found, &page);
}

int api_trust_sbom(struct request *rq)
{
	struct report_page found;
	int rc, status = await_api_reports_require(rq);

	if (status == 0)
		status = await_api_slot(rq, &exports);
	if (status != 0)
		return status;
	rc = await_report_sbom(rq->worker->metadb, rq->arena, requested_version(rq), &found);
	return rc < 0 ? reply_lookup_failure(rq, rc) : await_reply_page(rq, &found, NULL);
}
