/* The scanner's main loop. */
#pragma once

/* Runs jobs until SIGTERM or SIGINT. The tools must have been checked. Returns the exit status.
 */
int serve(void);
