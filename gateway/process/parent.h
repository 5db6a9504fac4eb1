/*
 * The parent process of a gateway: binds the sockets, forks the workers, restarts them, and
 * answers health checks.
 *
 * It serves no user. On the private listener it answers operators: /livez, /readyz (every
 * worker is ready), /metrics (sums of all workers), /debug/tasks. SIGTERM or SIGINT stops the
 * gateway: after gateway.drain_delay its workers drain. A second one stops it at once.
 */
#pragma once

/* Until told to stop. Returns the exit code. */
int parent_run(void);
