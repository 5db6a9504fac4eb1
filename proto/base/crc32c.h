/*
 * CRC32C (Castagnoli), as in iSCSI and RFC 3720: the checksum of stored and sent blocks.
 *
 * crc32c_add(0, …) starts; feeding parts one after the other gives the same as the whole:
 * crc32c_add(crc32c_add(0, a), b). Any thread.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* `len` is at most INT_MAX. */
uint32_t crc32c_add(uint32_t crc, const void *data, size_t len);
