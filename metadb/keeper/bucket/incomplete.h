/* Finds the images that a second site's bucket cannot provide. Changes nothing. */
#pragma once

#include "metadb/transfer/transfer.h"

/* Prints their number and their names. *error describes a failure of the bucket. */
int await_print_incomplete_images(struct transfer *t, struct bucket_error *error) MUST_CHECK;
