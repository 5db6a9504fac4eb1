/* Reports a problem while pulls, pushes or API requests keep failing, whatever the cause. */
#pragma once

#include "gateway/request/request.h"

/* The parent calls this before it starts the workers, which share the state. */
void symptoms_setup(void);

/* Records the outcome of a request. A success costs one read unless requests have failed. */
void symptoms_record(struct request *rq);

/* Sets or clears the problems of this worker, including lasting waits for memory. */
void symptoms_report(const struct worker *w);
