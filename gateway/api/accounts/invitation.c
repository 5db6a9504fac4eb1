/*
 * Invitations: there are none, because roles and memberships are effective at once. But
 * clients look for them before they go on (Terraform at each refresh).
 */
#include "gateway/api/page.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"

int api_invitation_list(struct request *rq)
{
	struct api_page page;
	int status = api_page_read(rq, &page);

	return status != 0 ? status : api_page_reply(rq, &page, json_array(), 0);
}

int api_invitation_none(struct request *rq)
{
	return reply_api_error(rq, 404, "Not Found");
}
