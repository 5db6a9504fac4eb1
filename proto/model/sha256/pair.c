/*
 * The two-state SHA-256 kernel. One implementation uses the SHA instructions. The other uses
 * AVX-512, for Intel server processors before Ice Lake, which lack them.
 */
#include "proto/model/sha256/pair.h"

#ifdef __x86_64__

#	include <cpuid.h>
#	include <immintrin.h>
#	include <pthread.h>
#	include <string.h>

#	include "proto/model/sha256/constants.h"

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

WITH_SHA static inline void four_rounds(struct lanes *s, __m128i w, int round)
{
	w = _mm_add_epi32(w,
			  _mm_loadu_si128((const __m128i *)(sha256_round_constants + round)));
	s->cdgh = _mm_sha256rnds2_epu32(s->cdgh, s->abef, w);
	s->abef = _mm_sha256rnds2_epu32(s->abef, s->cdgh, _mm_shuffle_epi32(w, 0x0e));
}

/* Returns the words of a step. `w` holds those of the last four steps. */
WITH_SHA static inline __m128i schedule_step(__m128i w[4], const unsigned char *block, int step)
{
	w[step % 4] = step < 4 ? words(block + 16 * step)
			       : next_words(w[step % 4], w[(step + 1) % 4], w[(step + 2) % 4],
					    w[(step + 3) % 4]);
	return w[step % 4];
}

WITH_SHA static inline void add_state(struct lanes *s, const struct lanes *before)
{
	s->abef = _mm_add_epi32(s->abef, before->abef);
	s->cdgh = _mm_add_epi32(s->cdgh, before->cdgh);
}

/* With `b_data` NULL, both states use the schedule of `a_data`. */
WITH_SHA __attribute__((always_inline)) static inline void interleave(
	uint32_t a[8], uint32_t b[8], const unsigned char *a_data, const unsigned char *b_data,
	size_t blocks)
{
	struct lanes x = unpack(a), y = unpack(b);

	for (size_t at = 0; at < blocks * SHA256_BLOCK; at += SHA256_BLOCK) {
		struct lanes from_x = x, from_y = y;
		__m128i x_words[4], y_words[4];

#	pragma GCC unroll 16
		for (int step = 0; step < 16; step++) {
			__m128i w = schedule_step(x_words, a_data + at, step);

			four_rounds(&x, w, 4 * step);
			if (b_data != NULL)
				w = schedule_step(y_words, b_data + at, step);
			four_rounds(&y, w, 4 * step);
		}
		add_state(&x, &from_x);
		add_state(&y, &from_y);
	}
	pack(&x, a);
	pack(&y, b);
}

WITH_SHA static void add_with_sha(uint32_t a[8], uint32_t b[8], const unsigned char *data,
				  size_t blocks)
{
	interleave(a, b, data, NULL, blocks);
}

WITH_SHA __attribute__((nonnull)) static void add_separate(uint32_t a[8], uint32_t b[8],
							   const unsigned char *a_data,
							   const unsigned char *b_data,
							   size_t blocks)
{
	interleave(a, b, a_data, b_data, blocks);
}

/*
 * With AVX-512 a rotation and any function of three bits are one instruction. A round makes a
 * new `e` out of the last four and a new `a` out of the last four, in nearly the same way. So a
 * vector has four lanes, `e` of both states and `a` of both, and a round is 12 instructions.
 * `a` needs the round's new `e`, and is computed two steps later, when that value is ready:
 *
 *   x[t] = (e[t], a[t-2])
 *   e[t+1] = Σ1(e[t]) + Ch(e[t], e[t-1], e[t-2]) + e[t-3] + a[t-3] + K[t] + W[t]
 *   a[t+1] = Σ0(a[t]) + Maj(a[t], a[t-1], a[t-2]) - a[t-3] + e[t+1]
 *
 * The schedules of a batch of blocks do not depend on each other: there each block has a lane.
 */

#	define E_LANES 0x3
#	define A_LANES 0xc
#	define BATCH	8

#	define SMALL_SIGMA(x, i, j, k)                                                   \
		_mm256_ternarylogic_epi32(_mm256_ror_epi32(x, i), _mm256_ror_epi32(x, j), \
					  _mm256_srli_epi32(x, k), XOR3)

/* The words of each round, one for each block. */
union schedule {
	__m256i round[64];
	uint32_t word[64][BATCH];
};

/* Computes the schedules of up to BATCH blocks, with the rounds' constants added. */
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

WITH_AVX512 static inline __m128i rotate(__m128i x, int e_bits, int a_bits)
{
	return _mm_rorv_epi32(x, _mm_setr_epi32(e_bits, e_bits, a_bits, a_bits));
}

WITH_AVX512 static inline __m128i join(__m128i e, __m128i a)
{
	return _mm_mask_blend_epi32(A_LANES, e, a);
}

/* x has x[t] and the three before it, each at its index modulo 4. x[t+1] replaces the oldest.
 */
WITH_AVX512 static inline void step(__m128i x[4], unsigned t, uint32_t word)
{
	__m128i now = x[t % 4], last = x[(t + 3) % 4], third = x[(t + 2) % 4];
	__m128i sum = _mm_sign_epi32(x[(t + 1) % 4], _mm_setr_epi32(1, 1, -1, -1));
	__m128i bits = _mm_mask_ternarylogic_epi32(now, E_LANES, last, third, CHOOSE);

	bits = _mm_mask_ternarylogic_epi32(bits, A_LANES, last, third, MAJORITY);
	sum = _mm_add_epi32(sum, _mm_shuffle_epi32(last, _MM_SHUFFLE(1, 0, 3, 2)));
	sum = _mm_mask_add_epi32(sum, E_LANES, sum, _mm_set1_epi32((int)word));
	x[(t + 1) % 4] =
		_mm_add_epi32(_mm_add_epi32(sum, bits),
			      _mm_ternarylogic_epi32(rotate(now, 6, 2), rotate(now, 11, 13),
						     rotate(now, 25, 22), XOR3));
}

/* state: (e, a), (f, b), (g, c), (h, d). In the first two steps `a` is given, and in the last
 * two `e` is discarded. */
WITH_AVX512 static inline void compress(__m128i state[4], const union schedule *w, size_t block)
{
	__m128i x[4] = {join(state[0], state[2]), state[3], state[2], join(state[1], state[3])};

	step(x, 0, w->word[0][block]);
	x[1] = join(x[1], state[1]);
	step(x, 1, w->word[1][block]);
	x[2] = join(x[2], state[0]);
	step(x, 2, w->word[2][block]);
	step(x, 3, w->word[3][block]);
	for (size_t from = 4; from < 64; from += 12) {
#	pragma GCC unroll 12
		for (unsigned t = 0; t < 12; t++)
			step(x, t, w->word[from + t][block]);
	}
	state[3] = _mm_add_epi32(state[3], join(x[1], x[3]));
	state[2] = _mm_add_epi32(state[2], join(x[2], x[0]));
	step(x, 64, 0);
	step(x, 65, 0);
	state[1] = _mm_add_epi32(state[1], join(x[3], x[1]));
	state[0] = _mm_add_epi32(state[0], join(x[0], x[2]));
}

WITH_AVX512 static void add_with_avx512(uint32_t a[8], uint32_t b[8], const unsigned char *data,
					size_t blocks)
{
	union schedule w;
	__m128i state[4];

	for (int i = 0; i < 4; i++)
		state[i] = _mm_setr_epi32((int)a[4 + i], (int)b[4 + i], (int)a[i], (int)b[i]);
	for (size_t done = 0; done < blocks; done += BATCH) {
		size_t n = blocks - done < BATCH ? blocks - done : BATCH;

		schedule_batch(&w, data + done * SHA256_BLOCK, n);
		for (size_t block = 0; block < n; block++)
			compress(state, &w, block);
	}
	for (int i = 0; i < 4; i++) {
		a[4 + i] = (uint32_t)_mm_extract_epi32(state[i], 0);
		b[4 + i] = (uint32_t)_mm_extract_epi32(state[i], 1);
		a[i] = (uint32_t)_mm_extract_epi32(state[i], 2);
		b[i] = (uint32_t)_mm_extract_epi32(state[i], 3);
	}
}

static pthread_once_t once = PTHREAD_ONCE_INIT;
static sha256_pair_add *kernels[3];

static void detect_cpu_features(void)
{
	unsigned a, b, c, d, count = 0;

	if (__get_cpuid(1, &a, &b, &c, &d) && (c & bit_SSSE3) && (c & bit_SSE4_1) &&
	    __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_SHA))
		kernels[count++] = add_with_sha;
	/* Unlike CPUID, this also checks whether the kernel saves the registers. */
	if (__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512vl"))
		kernels[count] = add_with_avx512;
}

sha256_pair_add *const *sha256_pair_ways(void)
{
	pthread_once(&once, detect_cpu_features);
	return kernels;
}

bool sha256_pair_add_separate(uint32_t a[8], uint32_t b[8], const unsigned char *a_data,
			      const unsigned char *b_data, size_t blocks)
{
	if (sha256_pair_ways()[0] != add_with_sha)
		return false;
	add_separate(a, b, a_data, b_data, blocks);
	return true;
}

#else

sha256_pair_add *const *sha256_pair_ways(void)
{
	static sha256_pair_add *const none[1];

	return none;
}

bool sha256_pair_add_separate(uint32_t[8], uint32_t[8], const unsigned char *,
			      const unsigned char *, size_t)
{
	return false;
}

#endif
