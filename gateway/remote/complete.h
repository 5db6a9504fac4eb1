/*
 * The job of a cache: it fetches the layers of an image that no client has requested yet, or
 * the images of an index that `prefetch` selects.
 */
#pragma once

#include "gateway/remote/runner.h"

int await_complete_image(struct job_run *run) MUST_CHECK;
