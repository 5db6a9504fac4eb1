/* POST /api/v3/markdown/html: converts Markdown for the web UI, which sanitizes the result. */
#include "gateway/api/slots.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/text/markdown.h"
#include "proto/compute/compute.h"

/* Bounds how long conversions can delay other work on the compute thread. */
static struct api_slots conversions = {
	.what = "Markdown conversions", .total = 4, .per_caller = 2, .wait_ms = 20000};

struct markdown_job {
	struct arena *arena;
	const char *text;
	const char *html;
	int rc;
};

static void convert(void *arg)
{
	struct markdown_job *job = arg;

	job->rc = markdown_to_html(job->arena, job->text, &job->html);
}

int api_markdown_post(struct request *rq)
{
	struct markdown_job job = {.arena = rq->arena};
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	job.text = api_json_short_text(rq, body, "Markdown", "text", MARKDOWN_MAX, &status);
	if (status != 0)
		return status;
	if (job.text == NULL)
		return api_json_invalid(rq, "Markdown", "text", "missing_field");
	status = await_api_slot(rq, &conversions);
	if (status != 0)
		return status;
	/* Even a short text can use the whole time limit, so it avoids the event loop. */
	rc = await_compute(MARKDOWN_MAX, convert, &job);
	if (rc == 0)
		rc = job.rc;
	if (rc == ERR_LIMIT)
		return api_json_wrong(rq, "Markdown", "text",
				      "[markdown_too_complex] is too complex to render");
	if (rc < 0)
		return reply_failure(rq, rc, "rendering Markdown");
	return await_api_json_reply(rq, 200, json_pack("{s:s}", "unsanitized_html", job.html));
}
