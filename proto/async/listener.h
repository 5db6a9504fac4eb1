/*
 * Listening TCP sockets.
 */
#pragma once

#include <sys/socket.h>

#include "proto/base/err.h"

/* Sets any socket options and calls bind(). Returns −1 and sets errno on failure. */
typedef int listener_bind(int fd, const struct sockaddr_storage *at, socklen_t len,
			  const void *arg);

/* Returns the listening socket, or −errno. If bind_at is NULL, plain bind() is used. */
int listener_open(const struct sockaddr_storage *at, socklen_t len, int backlog,
		  listener_bind *bind_at, const void *arg) MUST_CHECK;
/* Restricts an IPv6 socket to IPv6, so that 0.0.0.0 and :: can use the same port. */
int listener_set_v6only(int fd, const struct sockaddr_storage *at) MUST_CHECK;
