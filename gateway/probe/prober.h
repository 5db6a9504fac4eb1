/* The client side of the probe. The workers of a gateway share one schedule. */
#pragma once

struct request;
struct worker;

/* Call it before the workers are forked. */
void prober_setup(void);
/* Starts a round if one is due. `listener` is a socket on which the gateway serves clients. */
void prober_tick(struct worker *w, int listener);
/* Notes whether this routed request confirms the public address. The next round records it. */
void prober_note_request(struct request *rq);
/* Cancels this worker's round, whose result is then not recorded. */
void prober_stop(void);
