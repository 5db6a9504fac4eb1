/* What a gateway can serve, for load balancers. Workers update it, and the parent reads it. */
#pragma once

struct database_probe;
struct worker;

/* Call before the workers are forked. */
void health_setup(unsigned workers);
/* Call at each tick of a worker. `ready`: it has nothing to list at /readyz. */
void health_update(const struct worker *w, struct database_probe *probe, bool ready);

/* Each returns the reason, or NULL if the gateway has no such fault. */
const char *health_push_fault(void);
const char *health_pull_fault(void);
/* A lasting fault that another gateway does not have. */
const char *health_own_fault(void);
