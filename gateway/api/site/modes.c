/*
 * /api/v3/manage/v1/maintenance, as at GitHub Enterprise, and …/read-only, which is the same
 * for a mode that GitHub lacks. A mode is for the whole registry, so GitHub's list of nodes
 * has one element.
 */
#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/cluster/map_watch.h"
#include "proto/json/strict_json.h"

#define RESOURCE "Maintenance"

/* One of the two modes as REST shows it. */
struct mode_fields {
	enum registry_mode mode;
	const char *name;
	const char *message_field;
};
static const struct mode_fields maintenance = {
	MODE_MAINTENANCE,
	"Maintenance",
	"maintenance_mode_message",
};
static const struct mode_fields read_only = {
	MODE_READ_ONLY,
	"Read-only",
	"read_only_mode_message",
};

/* The beginning of both answers: the name of the registry. */
static json_t *which_registry(struct request *rq)
{
	const struct cluster_view *view = map_watch_view(rq->worker->map);

	return json_pack("{s:s, s:s}", "hostname", rq->head->host.data, "uuid",
			 view != NULL ? view->cluster_uuid : "");
}

static int reply_one(struct request *rq, json_t *one)
{
	json_t *list = json_array();

	json_array_append_new(list, one);
	return api_json_reply(rq, 200, list);
}

static int await_show(struct request *rq, const struct mode_fields *l)
{
	const struct mode_switch *s;
	struct registry_modes now;
	json_t *json;
	int rc;

	rc = await_modes(rq->worker->metadb, rq->arena, &now);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the registry's mode");
	s = l->mode == MODE_MAINTENANCE ? &now.maintenance : &now.read_only;
	json = which_registry(rq);
	json_object_set_new(json, "status", json_string(s->on ? "on" : "off"));
	json_object_set_new(json, "scheduled_time", json_null());
	json_object_set_new(json, "connection_services", json_array());
	json_object_set_new(json, "can_unset_maintenance", json_true());
	json_object_set_new(json, "ip_exception_list", json_array());
	json_object_set_new(json, l->message_field, json_string(s->message));
	return reply_one(rq, json);
}

static int await_set(struct request *rq, const struct mode_fields *l)
{
	struct actor who = auth_actor(rq);
	const json_t *enabled;
	const char *message;
	json_t *body, *json;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	enabled = json_object_get(body, "enabled");
	if (enabled == NULL)
		return api_json_invalid(rq, RESOURCE, "enabled", "missing_field");
	message = strict_json_text(body, l->message_field);
	if (message != NULL && strlen(message) > MODE_MESSAGE_MAX) {
		reply_message(rq, "[too_many_bytes limit] %d", MODE_MESSAGE_MAX);
		return api_json_invalid(rq, RESOURCE, l->message_field, "too_long");
	}
	rc = await_mode_set(rq->worker->metadb, &who, l->mode, json_is_true(enabled), message);
	if (rc < 0)
		return reply_failure(rq, rc, "changing the registry's mode");
	json = which_registry(rq);
	json_object_set_new(json, "message",
			    json_sprintf("%s mode %s", l->name,
					 json_is_true(enabled) ? "enabled" : "disabled"));
	return reply_one(rq, json);
}

int api_maintenance_get(struct request *rq)
{
	return await_show(rq, &maintenance);
}

int api_maintenance_set(struct request *rq)
{
	return await_set(rq, &maintenance);
}

int api_read_only_get(struct request *rq)
{
	return await_show(rq, &read_only);
}

int api_read_only_set(struct request *rq)
{
	return await_set(rq, &read_only);
}
