/* Runs the keeper's jobs on h_db. Any error fails the test. */
#pragma once

/* Runs the job "usage totals" until it has no backlog. */
void await_h_usage_totals(void);
/* Runs the job "quota totals" until it has no backlog. */
void await_h_quota_totals(void);
