/* Recognizes the start of a file that a container runtime can unpack as a layer. */
#pragma once

#include <stddef.h>

#define ARCHIVE_HEAD_BYTES 512

/*
 * `head` is the first ARCHIVE_HEAD_BYTES of a file, or all of a shorter one. Returns true for a
 * tar archive, which may be empty, and for anything that is compressed with gzip, bzip2, xz or
 * zstd. Podman and Docker detect these formats by content, regardless of the media type.
 */
bool may_be_archive(const unsigned char *head, size_t len);
