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

/*
 * The fields of a body, as a JSON object for metadb (account.kept), in the arena. NULL: there
 * are none, or *status is, now or already before, that of a refusal (413).
 */
const char *api_kept_read(struct request *rq, const json_t *body, int *status);
/* Such an object as text, in the arena. Takes the reference. */
const char *api_kept_text(struct request *rq, json_t *kept, int *status);
/*
 * Adds the stored fields of a schema to an answer; `kept` is the text from metadb, "" or NULL
 * for none.
 */
void api_kept_add(json_t *object, const char *schema, const char *kept);
/* Returns a new object with a schema's fields, from the column `kept` or their defaults. */
json_t *api_kept_fields(const char *schema, const json_t *kept);
void api_kept_into(struct request *rq, const json_t *body, json_t *changes, int *status);
