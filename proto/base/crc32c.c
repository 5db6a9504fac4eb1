/*
 * There are two implementations. One uses the crc32 instruction of x86-64 or arm64, 8 bytes at
 * a time, in three streams that are joined at the end: each instruction takes up to three
 * cycles, so one stream alone would leave the unit idle. The other uses tables of 8 × 256
 * entries ("slicing by 8").
 *
 * Joining: a CRC is a polynomial modulo P, so the CRC of A followed by n zero bytes is A's CRC
 * times x^(8n) mod P. For the fixed n of a stream that is a linear map of 32 bits, stored as
 * four tables of 256 entries.
 *
 *   | stream a: LANE bytes | stream b: LANE bytes | stream c: LANE bytes |
 *   crc = shift(shift(a) ^ b) ^ c        shift: as if LANE zero bytes followed
 *
 * A lane is longer than a page, because the processor prefetches only one stream per page. With
 * shorter lanes, uncached data takes almost twice as long. Twelve lanes just fit into 64 KiB.
 *
 * On a CPU with AVX-512 and VPCLMULQDQ, carry-less multiplication first folds a long input into
 * FOLD bytes that have the same CRC. That is two to three times as fast.
 *
 * ISA-L 2.30 is not used, because it is 10 to 18% slower on uncached blocks of 64 KiB (EPYC).
 */
#include "proto/base/crc32c.h"

#include <pthread.h>
#include <stdbool.h>
#include <string.h>

#if defined(__x86_64__)
#	include <immintrin.h>
#	define WITH_CRC    __attribute__((target("sse4.2")))
#	define CPU_HAS_CRC __builtin_cpu_supports("sse4.2")
#	define CRC_WORD    __builtin_ia32_crc32di
#	define CRC_BYTE    __builtin_ia32_crc32qi
#elif defined(__AARCH64EL__)
#	include <sys/auxv.h>
#	define CPU_HAS_CRC (getauxval(AT_HWCAP) & HWCAP_CRC32)
/* Before version 16, clang's <arm_acle.h> ignores the target attribute. */
#	ifdef __clang__
#		define WITH_CRC __attribute__((target("crc")))
#		define CRC_WORD __builtin_arm_crc32cd
#		define CRC_BYTE __builtin_arm_crc32cb
#	else
#		define WITH_CRC __attribute__((target("+crc")))
#		define CRC_WORD __builtin_aarch64_crc32cx
#		define CRC_BYTE __builtin_aarch64_crc32cb
#	endif
#endif

#define POLYNOMIAL 0x82f63b78u /* reflected */
#define LANE	   ((size_t)5440)
#define LINE	   ((size_t)64) /* of the processor's cache */
#define VECTOR	   ((size_t)64)
#define VECTORS	   4 /* independent ones hide the latency of a multiplication */
#define FOLD	   (VECTORS * VECTOR)
#define FOLD_MIN   (2 * FOLD)

_Static_assert(LANE % LINE == 0, "a lane consists of whole cache lines");

static pthread_once_t tables_once = PTHREAD_ONCE_INIT;
static uint32_t slice[8][256];
static uint32_t lane_shift[4][256];
#ifdef WITH_CRC
static bool have_crc;
#endif
#ifdef __x86_64__
static uint64_t fold_factors[2];
static bool have_vpclmul;
#endif

static uint32_t shift_slowly(uint32_t crc, size_t zeros)
{
	for (size_t i = 0; i < zeros; i++)
		crc = crc >> 8 ^ slice[0][crc & 0xff];
	return crc;
}

static void make_tables(void)
{
	for (uint32_t n = 0; n < 256; n++) {
		uint32_t crc = n;

		for (int bit = 0; bit < 8; bit++)
			crc = crc & 1 ? crc >> 1 ^ POLYNOMIAL : crc >> 1;
		slice[0][n] = crc;
	}
	for (uint32_t n = 0; n < 256; n++) {
		for (int k = 1; k < 8; k++)
			slice[k][n] = slice[k - 1][n] >> 8 ^ slice[0][slice[k - 1][n] & 0xff];
	}
	/* The map is linear, so the entries of single bits determine all others. */
	for (int k = 0; k < 4; k++) {
		for (uint32_t bit = 1; bit < 256; bit *= 2) {
			uint32_t shifted = shift_slowly(bit << 8 * k, LANE);

			for (uint32_t n = 0; n < bit; n++)
				lane_shift[k][bit + n] = shifted ^ lane_shift[k][n];
		}
	}
#ifdef __x86_64__
	__builtin_cpu_init();
	have_vpclmul = CPU_HAS_CRC && __builtin_cpu_supports("avx512f") &&
		       __builtin_cpu_supports("vpclmulqdq");
	/*
	 * These move the low and the high half of 16 bytes forward by FOLD bytes. They are
	 * x^(8 FOLD + 31) and x^(8 FOLD - 33) mod P, and 1 << 24 is x^7.
	 */
	fold_factors[0] = shift_slowly(1u << 24, FOLD + 3);
	fold_factors[1] = shift_slowly(1u << 24, FOLD - 5);
#endif
#ifdef WITH_CRC
	have_crc = CPU_HAS_CRC;
#endif
}

static uint32_t add_table(uint32_t crc, const unsigned char *p, size_t len)
{
	for (; len >= 8; p += 8, len -= 8) {
		uint32_t low = crc ^ (p[0] | p[1] << 8 | p[2] << 16 | (uint32_t)p[3] << 24);

		crc = slice[7][low & 0xff] ^ slice[6][low >> 8 & 0xff] ^
		      slice[5][low >> 16 & 0xff] ^ slice[4][low >> 24] ^ slice[3][p[4]] ^
		      slice[2][p[5]] ^ slice[1][p[6]] ^ slice[0][p[7]];
	}
	for (; len > 0; p++, len--)
		crc = crc >> 8 ^ slice[0][(crc ^ *p) & 0xff];
	return crc;
}

#ifdef WITH_CRC
static uint64_t load64(const unsigned char *p)
{
	uint64_t word;

	memcpy(&word, p, sizeof(word));
	return word;
}

static uint32_t shift_lane(uint32_t crc)
{
	return lane_shift[0][crc & 0xff] ^ lane_shift[1][crc >> 8 & 0xff] ^
	       lane_shift[2][crc >> 16 & 0xff] ^ lane_shift[3][crc >> 24];
}

/*
 * The same line of the next three lanes. The processor's own prefetching stops at each page,
 * which makes bytes that are not in its cache cost half as much again. Beyond the end of the
 * data this does nothing.
 */
static inline void fetch_next(const unsigned char *p)
{
	for (size_t lane = 3; lane < 6; lane++)
		__builtin_prefetch((const void *)((uintptr_t)p + lane * LANE));
}

WITH_CRC static uint32_t add_hardware(uint32_t crc, const unsigned char *p, size_t len)
{
	uint64_t a = crc;

	for (; len >= 3 * LANE; p += 3 * LANE, len -= 3 * LANE) {
		uint64_t b = 0, c = 0;

		for (const unsigned char *line = p; line < p + LANE; line += LINE) {
			fetch_next(line);
#	pragma GCC unroll 8
			for (size_t i = 0; i < LINE; i += 8) {
				a = CRC_WORD(a, load64(line + i));
				b = CRC_WORD(b, load64(line + LANE + i));
				c = CRC_WORD(c, load64(line + 2 * LANE + i));
			}
		}
		a = shift_lane(shift_lane((uint32_t)a) ^ (uint32_t)b) ^ (uint32_t)c;
	}
	for (; len >= 8; p += 8, len -= 8)
		a = CRC_WORD(a, load64(p));
	crc = (uint32_t)a;
	for (; len > 0; p++, len--)
		crc = CRC_BYTE(crc, *p);
	return crc;
}
#endif

#ifdef __x86_64__
/* `len` is at least FOLD. */
__attribute__((target("avx512f,vpclmulqdq"))) static uint32_t add_vpclmul(
	uint32_t crc, const unsigned char *p, size_t len)
{
	const __m512i factors = _mm512_broadcast_i32x4(_mm_loadu_si128((void *)fold_factors));
	unsigned char folded[FOLD];
	__m512i sum[VECTORS];

#	pragma GCC unroll 4
	for (size_t i = 0; i < VECTORS; i++)
		sum[i] = _mm512_loadu_si512(p + i * VECTOR);
	sum[0] ^= _mm512_maskz_set1_epi32(1, (int)crc);
	for (p += FOLD, len -= FOLD; len >= FOLD; p += FOLD, len -= FOLD) {
#	pragma GCC unroll 4
		for (size_t i = 0; i < VECTORS; i++)
			sum[i] = _mm512_clmulepi64_epi128(sum[i], factors, 0x00) ^
				 _mm512_clmulepi64_epi128(sum[i], factors, 0x11) ^
				 _mm512_loadu_si512(p + i * VECTOR);
	}
#	pragma GCC unroll 4
	for (size_t i = 0; i < VECTORS; i++)
		_mm512_storeu_si512(folded + i * VECTOR, sum[i]);
	_mm256_zeroupper(); /* or later SSE instructions may be slow */
	return add_hardware(add_hardware(0, folded, FOLD), p, len);
}
#endif

uint32_t crc32c_add_table(uint32_t crc, const void *data, size_t len)
{
	pthread_once(&tables_once, make_tables);
	return ~add_table(~crc, data, len);
}

uint32_t crc32c_add_hardware(uint32_t crc, const void *data, size_t len)
{
	pthread_once(&tables_once, make_tables);
#ifdef WITH_CRC
	if (have_crc)
		return ~add_hardware(~crc, data, len);
#endif
	return ~add_table(~crc, data, len);
}

uint32_t crc32c_add(uint32_t crc, const void *data, size_t len)
{
#ifdef __x86_64__
	pthread_once(&tables_once, make_tables);
	if (have_vpclmul && len >= FOLD_MIN)
		return ~add_vpclmul(~crc, data, len);
#endif
	return crc32c_add_hardware(crc, data, len);
}
