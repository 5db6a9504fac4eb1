/*
 * Fields of GitHub's REST that have no effect here and are stored all the same. Programs that
 * compare what they have set with what they find (Terraform) would otherwise set them again
 * and again.
 *
 * The description marks their schemas with x-kept, in requests and in answers. A field with a
 * default is in every answer.
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"

/* Copies these fields of a body, if it has any, to the member `kept` of a change document.
 * Returns 0, or the status of a refusal (413). */
int api_kept_read(struct request *rq, const json_t *body, json_t *changes) MUST_CHECK;
/* The same for an object of such fields, whose reference it takes. */
int api_kept_set(struct request *rq, json_t *changes, json_t *kept) MUST_CHECK;
/* Returns a new object with a schema's fields, from the column `kept` or their defaults. */
json_t *api_kept_fields(const char *schema, const json_t *kept);
/* Adds them to a response, from the column `_kept` of a row. */
void api_kept_add(json_t *object, const char *schema, const json_t *row);
