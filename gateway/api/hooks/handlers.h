/*
 * Webhook handlers (hook.c), for gateway/route_table.c.
 */
#pragma once

struct request;

/* …/hooks */
int api_hooks_list(struct request *rq);
int api_hooks_post(struct request *rq);
/* …/hooks/{hook_id} */
int api_hook_get(struct request *rq);
int api_hook_patch(struct request *rq);
int api_hook_remove(struct request *rq);
int api_hook_ping(struct request *rq);
/* …/hooks/{hook_id}/config */
int api_hook_config_get(struct request *rq);
int api_hook_config_patch(struct request *rq);
/* …/hooks/{hook_id}/deliveries */
int api_hook_deliveries(struct request *rq);
int api_hook_delivery(struct request *rq);
int api_hook_attempt(struct request *rq);
