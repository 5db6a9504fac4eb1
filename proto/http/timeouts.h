/* The time limit that all HTTP clients share. */
#pragma once

/*
 * For opening a connection, including DNS, a proxy and TLS. The resolver waits five seconds for
 * a dead name server before it asks the next one. libcurl discards a late result, so with a
 * shorter limit, or a shorter deadline around the request, no retry would succeed either.
 */
#define CONNECT_TIMEOUT_MS 10000L
