/* CRC32C with ISA-L, which chooses the code for the processor. */
#include "proto/base/crc32c.h"

#include <assert.h>
#include <isa-l/crc.h>
#include <limits.h>

uint32_t crc32c_add(uint32_t crc, const void *data, size_t len)
{
	assert(len <= INT_MAX);
	crc = ~crc32_iscsi((unsigned char *)data, (int)len, ~crc);
#ifdef __x86_64__
	/* ISA-L leaves the AVX registers in use, which slows SSE code such as SHA-256. */
	if (__builtin_cpu_supports("avx"))
		__asm__ volatile("vzeroupper");
#endif
	return crc;
}
