/*
 * A BIO that lets the kernel combine several TLS records into one packet.
 */
#pragma once

#include <stdbool.h>

struct bio_st;

/*
 * While *more_follow is true, the kernel fills packets instead of sending one per record. It is
 * read for each record and must outlive the BIO.
 */
struct bio_st *tls_socket_new(int fd, const bool *more_follow);
