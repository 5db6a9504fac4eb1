/* Two ways: with the CPU's SHA instructions, and with AVX-512, which is all that Intel's server
 * processors have before Ice Lake. */
#include "proto/model/sha256_pair.h"

#ifdef __x86_64__

#	include <cpuid.h>
#	include <immintrin.h>
#	include <pthread.h>
#	include <string.h>

#	include "proto/model/sha256_constants.h"

#	define WITH_SHA    __attribute__((target("sha,ssse3,sse4.1")))
#	define WITH_AVX512 __attribute__((target("avx512f,avx512vl")))

/*
 * The SHA instructions need the state as two vectors, ABEF and CDGH, and do two rounds with
 * each sha256rnds2. One step here is four rounds of both states with four words of the
 * schedule.
 */

struct lanes {
	__m128i abef, cdgh;
};

WITH_SHA static struct lanes unpack(const uint32_t h[8])
{
	__m128i low = _mm_loadu_si128((const __m128i *)h);
	__m128i high = _mm_loadu_si128((const __m128i *)(h + 4));

	low = _mm_shuffle_epi32(low, 0xb1);
	high = _mm_shuffle_epi32(high, 0x1b);
	return (struct lanes){_mm_alignr_epi8(low, high, 8), _mm_blend_epi16(high, low, 0xf0)};
}

WITH_SHA static void pack(const struct lanes *s, uint32_t h[8])
{
	__m128i low = _mm_shuffle_epi32(s->abef, 0x1b);
	__m128i high = _mm_shuffle_epi32(s->cdgh, 0xb1);

	_mm_storeu_si128((__m128i *)h, _mm_blend_epi16(low, high, 0xf0));
	_mm_storeu_si128((__m128i *)(h + 4), _mm_alignr_epi8(high, low, 8));
}

WITH_SHA static inline __m128i words(const unsigned char *p)
{
	const __m128i big_endian = _mm_set_epi64x(0x0c0d0e0f08090a0b, 0x0405060700010203);

	return _mm_shuffle_epi8(_mm_loadu_si128((const __m128i *)p), big_endian);
}

/* The next four words, from the sixteen before them. */
WITH_SHA static inline __m128i next_words(__m128i w0, __m128i w1, __m128i w2, __m128i w3)
{
	__m128i sum = _mm_add_epi32(_mm_sha256msg1_epu32(w0, w1), _mm_alignr_epi8(w3, w2, 4));

	return _mm_sha256msg2_epu32(sum, w3);
}

WITH_SHA static inline void four_rounds(struct lanes *a, struct lanes *b, __m128i w, int round)
{
	__m128i first = _mm_add_epi32(
		w, _mm_loadu_si128((const __m128i *)(sha256_round_constants + round)));
	__m128i second = _mm_shuffle_epi32(first, 0x0e);

	a->cdgh = _mm_sha256rnds2_epu32(a->cdgh, a->abef, first);
	b->cdgh = _mm_sha256rnds2_epu32(b->cdgh, b->abef, first);
	a->abef = _mm_sha256rnds2_epu32(a->abef, a->cdgh, second);
	b->abef = _mm_sha256rnds2_epu32(b->abef, b->cdgh, second);
}

WITH_SHA static inline void add_block(struct lanes *a, struct lanes *b, const unsigned char *p)
{
	__m128i w0 = words(p), w1 = words(p + 16), w2 = words(p + 32), w3 = words(p + 48);

	for (int round = 0;; round += 16) {
		four_rounds(a, b, w0, round);
		four_rounds(a, b, w1, round + 4);
		four_rounds(a, b, w2, round + 8);
		four_rounds(a, b, w3, round + 12);
		if (round == 48)
			break;
		w0 = next_words(w0, w1, w2, w3);
		w1 = next_words(w1, w2, w3, w0);
		w2 = next_words(w2, w3, w0, w1);
		w3 = next_words(w3, w0, w1, w2);
	}
}

WITH_SHA static void add_with_sha(uint32_t a[8], uint32_t b[8], const unsigned char *data,
				  size_t blocks)
{
	struct lanes x = unpack(a), y = unpack(b);

	for (; blocks > 0; blocks--, data += SHA256_BLOCK) {
		struct lanes from_x = x, from_y = y;

		add_block(&x, &y, data);
		x.abef = _mm_add_epi32(x.abef, from_x.abef);
		x.cdgh = _mm_add_epi32(x.cdgh, from_x.cdgh);
		y.abef = _mm_add_epi32(y.abef, from_y.abef);
		y.cdgh = _mm_add_epi32(y.cdgh, from_y.cdgh);
	}
	pack(&x, a);
	pack(&y, b);
}

/*
 * With AVX-512 each working variable is a vector with a lane for each state. A rotation and any
 * function of three bits are one instruction, so a round of both states is 16. The schedules of
 * a batch of blocks do not depend on each other: there each block has a lane.
 */

#	define BATCH 8

#	define BIG_SIGMA(x, i, j, k)                                            \
		_mm_ternarylogic_epi32(_mm_ror_epi32(x, i), _mm_ror_epi32(x, j), \
				       _mm_ror_epi32(x, k), XOR3)
#	define SMALL_SIGMA(x, i, j, k)                                                   \
		_mm256_ternarylogic_epi32(_mm256_ror_epi32(x, i), _mm256_ror_epi32(x, j), \
					  _mm256_srli_epi32(x, k), XOR3)

/* The words of each round, one for each block. */
union schedule {
	__m256i round[64];
	uint32_t word[64][BATCH];
};

/* Of up to BATCH blocks, with the rounds' constants added. */
WITH_AVX512 static inline void schedule_batch(union schedule *out, const unsigned char *p,
					      size_t blocks)
{
	union schedule w;

	if (blocks < BATCH)
		memset(w.round, 0, 16 * sizeof(w.round[0]));
	for (size_t block = 0; block < blocks; block++) {
		for (int t = 0; t < 16; t++, p += 4) {
			uint32_t word;

			memcpy(&word, p, sizeof(word));
			w.word[t][block] = __builtin_bswap32(word);
		}
	}
	for (int t = 0; t < 64; t++) {
		if (t >= 16)
			w.round[t] = _mm256_add_epi32(
				_mm256_add_epi32(w.round[t - 16],
						 SMALL_SIGMA(w.round[t - 15], 7, 18, 3)),
				_mm256_add_epi32(w.round[t - 7],
						 SMALL_SIGMA(w.round[t - 2], 17, 19, 10)));
		out->round[t] = _mm256_add_epi32(
			w.round[t], _mm256_set1_epi32((int)sha256_round_constants[t]));
	}
}

/* The variables stay where they are; which of them is `a` moves by one with each round. */
WITH_AVX512 static inline void one_round(__m128i v[8], unsigned t, uint32_t word)
{
	__m128i a = v[-t % 8], b = v[(1 - t) % 8], c = v[(2 - t) % 8], *d = &v[(3 - t) % 8];
	__m128i e = v[(4 - t) % 8], f = v[(5 - t) % 8], g = v[(6 - t) % 8],
		*h = &v[(7 - t) % 8];
	__m128i sum = _mm_add_epi32(*h, _mm_set1_epi32((int)word));

	sum = _mm_add_epi32(sum, _mm_ternarylogic_epi32(e, f, g, CHOOSE));
	sum = _mm_add_epi32(sum, BIG_SIGMA(e, 6, 11, 25));
	*d = _mm_add_epi32(*d, sum);
	*h = _mm_add_epi32(sum, _mm_add_epi32(_mm_ternarylogic_epi32(a, b, c, MAJORITY),
					      BIG_SIGMA(a, 2, 13, 22)));
}

/* Unrolled, so that the variables are registers. */
WITH_AVX512 static inline void compress(__m128i state[8], const union schedule *w, size_t block)
{
	__m128i v[8];

#	pragma GCC unroll 8
	for (int i = 0; i < 8; i++)
		v[i] = state[i];
	for (unsigned from = 0; from < 64; from += 16) {
#	pragma GCC unroll 16
		for (unsigned t = 0; t < 16; t++)
			one_round(v, t, w->word[from + t][block]);
	}
#	pragma GCC unroll 8
	for (int i = 0; i < 8; i++)
		state[i] = _mm_add_epi32(state[i], v[i]);
}

WITH_AVX512 static void add_with_avx512(uint32_t a[8], uint32_t b[8], const unsigned char *data,
					size_t blocks)
{
	union schedule w;
	__m128i state[8];

	for (int i = 0; i < 8; i++)
		state[i] = _mm_set_epi32(0, 0, (int)b[i], (int)a[i]);
	for (size_t done = 0; done < blocks; done += BATCH) {
		size_t n = blocks - done < BATCH ? blocks - done : BATCH;

		schedule_batch(&w, data + done * SHA256_BLOCK, n);
		for (size_t block = 0; block < n; block++)
			compress(state, &w, block);
	}
	for (int i = 0; i < 8; i++) {
		a[i] = (uint32_t)_mm_extract_epi32(state[i], 0);
		b[i] = (uint32_t)_mm_extract_epi32(state[i], 1);
	}
}

static pthread_once_t once = PTHREAD_ONCE_INIT;
static sha256_pair_add *ways[3];

static void look(void)
{
	unsigned a, b, c, d, count = 0;

	if (__get_cpuid(1, &a, &b, &c, &d) && (c & bit_SSSE3) && (c & bit_SSE4_1) &&
	    __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_SHA))
		ways[count++] = add_with_sha;
	/* Unlike CPUID, this also asks whether the kernel saves the registers. */
	if (__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512vl"))
		ways[count] = add_with_avx512;
}

sha256_pair_add *const *sha256_pair_ways(void)
{
	pthread_once(&once, look);
	return ways;
}

#else

sha256_pair_add *const *sha256_pair_ways(void)
{
	static sha256_pair_add *const none[1];

	return none;
}

#endif
