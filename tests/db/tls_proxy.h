/*
 * A TLS proxy, on its own thread, in front of PostgreSQL's Unix socket. It sends records of the
 * maximum size, 16 KiB, which PostgreSQL itself does not do before version 17.
 */
#pragma once

/* The port at 127.0.0.1. One connection after the other; ends with the process. */
int tls_proxy_start(const char *socket_path);
