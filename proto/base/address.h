/* Network addresses as text: "HOST:PORT" with a numeric host, "[::1]:80" for IPv6. Names are
 * only checked here. Pure. */
#pragma once

#include <stdint.h>
#include <sys/socket.h>

#include "proto/base/err.h"

#define ADDRESS_HOST_MAX 64
#define ADDRESS_TEXT_MAX 80

struct address {
	char host[ADDRESS_HOST_MAX]; /* without brackets */
	uint16_t port;
};

/* ERR_SYNTAX unless it is a numeric IPv4 or IPv6 address and a port of 0…65535. */
int address_parse(const char *text, struct address *out) MUST_CHECK;
/* "NAME:PORT" with a host name of DNS, which has a letter in its last part; else ERR_SYNTAX. */
int address_parse_name(const char *text, uint16_t *port) MUST_CHECK;
/* 0.0.0.0 or ::, by which one listens at all addresses. */
bool address_is_any(const char *host);
/* Can only programs on this machine reach it? A numeric host, with or without a port. */
bool address_is_loopback(const char *text);
/* Into buf (ADDRESS_TEXT_MAX bytes), with brackets for IPv6; returns buf. */
char *address_text(const struct address *a, char *buf);
/* As the kernel wants it. ERR_SYNTAX for a host that is not numeric. */
int address_socket(const char *host, uint16_t port, struct sockaddr_storage *ss,
		   socklen_t *len) MUST_CHECK;
uint16_t address_socket_port(const struct sockaddr_storage *ss);
