/*
 * The 16-lane SHA-256 kernel: FIPS 180-4, 6.2.2, with each word as a vector of one lane per
 * state.
 */
#include "proto/model/sha256/lanes.h"

#ifdef __x86_64__

#	include <immintrin.h>

#	include "proto/model/sha256/constants.h"

#	define WITH_AVX512 __attribute__((target("avx512f,avx512bw")))

#	define ADD	    _mm512_add_epi32
#	define BIG_SIGMA(x, i, j, k)                                                     \
		_mm512_ternarylogic_epi32(_mm512_ror_epi32(x, i), _mm512_ror_epi32(x, j), \
					  _mm512_ror_epi32(x, k), XOR3)
#	define SMALL_SIGMA(x, i, j, k)                                                   \
		_mm512_ternarylogic_epi32(_mm512_ror_epi32(x, i), _mm512_ror_epi32(x, j), \
					  _mm512_srli_epi32(x, k), XOR3)

/* Loops are unrolled, so that the elements of these arrays are registers. */

/* Interleaving the upper and the lower eight rows word by word rotates the bits of each word's
 * place, row and column, by one. After four times, rows are columns. */
WITH_AVX512 static inline void transpose(__m512i w[16])
{
	const __m512i left =
		_mm512_setr_epi32(0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
	const __m512i right = ADD(left, _mm512_set1_epi32(8));
	__m512i next[16];

#	pragma GCC unroll 4
	for (int pass = 0; pass < 4; pass++) {
#	pragma GCC unroll 8
		for (size_t i = 0; i < 8; i++) {
			next[2 * i] = _mm512_permutex2var_epi32(w[i], left, w[i + 8]);
			next[2 * i + 1] = _mm512_permutex2var_epi32(w[i], right, w[i + 8]);
		}
#	pragma GCC unroll 16
		for (int i = 0; i < 16; i++)
			w[i] = next[i];
	}
}

/* w[t]: word t of each lane's block. */
WITH_AVX512 static inline void load_blocks(__m512i w[16], const unsigned char *const *data,
					   size_t at)
{
	const __m512i big_endian =
		_mm512_set4_epi32(0x0c0d0e0f, 0x08090a0b, 0x04050607, 0x00010203);

#	pragma GCC unroll 16
	for (int i = 0; i < 16; i++)
		w[i] = _mm512_shuffle_epi8(_mm512_loadu_si512(data[i] + at), big_endian);
	transpose(w);
}

/* The schedule keeps its last 16 words: the one of round t takes the place of the oldest. */
WITH_AVX512 static inline void next_word(__m512i w[16], unsigned t)
{
	w[t] = ADD(ADD(w[t], SMALL_SIGMA(w[(t + 1) % 16], 7, 18, 3)),
		   ADD(w[(t + 9) % 16], SMALL_SIGMA(w[(t + 14) % 16], 17, 19, 10)));
}

/* The variables are not moved. Instead, the index of `a` shifts by one in each round. */
WITH_AVX512 static inline void one_round(__m512i v[8], unsigned t, __m512i word)
{
	__m512i a = v[-t % 8], b = v[(1 - t) % 8], c = v[(2 - t) % 8], *d = &v[(3 - t) % 8];
	__m512i e = v[(4 - t) % 8], f = v[(5 - t) % 8], g = v[(6 - t) % 8],
		*h = &v[(7 - t) % 8];
	__m512i sum = ADD(ADD(*h, word), ADD(_mm512_ternarylogic_epi32(e, f, g, CHOOSE),
					     BIG_SIGMA(e, 6, 11, 25)));

	*d = ADD(*d, sum);
	*h = ADD(sum,
		 ADD(_mm512_ternarylogic_epi32(a, b, c, MAJORITY), BIG_SIGMA(a, 2, 13, 22)));
}

WITH_AVX512 static void compress(__m512i state[8], const unsigned char *const *data, size_t at)
{
	__m512i v[8], w[16];

	load_blocks(w, data, at);
#	pragma GCC unroll 8
	for (int i = 0; i < 8; i++)
		v[i] = state[i];
	for (unsigned from = 0; from < 64; from += 16) {
#	pragma GCC unroll 16
		for (unsigned t = 0; t < 16; t++) {
			if (from > 0)
				next_word(w, t);
			one_round(v, t,
				  ADD(w[t], _mm512_set1_epi32(
						    (int)sha256_round_constants[from + t])));
		}
	}
#	pragma GCC unroll 8
	for (int i = 0; i < 8; i++)
		state[i] = ADD(state[i], v[i]);
}

bool sha256_lanes_add(uint32_t state[][8], const unsigned char *const *data, size_t lanes,
		      size_t blocks)
{
	const unsigned char *from[SHA256_LANES];
	union {
		__m512i vector[8];
		uint32_t word[8][SHA256_LANES];
	} all;

	if (!__builtin_cpu_supports("avx512f") || !__builtin_cpu_supports("avx512bw"))
		return false;
	/* Unused lanes repeat the first ones. */
	for (size_t lane = 0; lane < SHA256_LANES; lane++) {
		from[lane] = data[lane % lanes];
		for (int i = 0; i < 8; i++)
			all.word[i][lane] = state[lane % lanes][i];
	}
	for (size_t block = 0; block < blocks; block++)
		compress(all.vector, from, block * SHA256_BLOCK);
	for (size_t lane = 0; lane < lanes; lane++)
		for (int i = 0; i < 8; i++)
			state[lane][i] = all.word[i][lane];
	return true;
}

#else

bool sha256_lanes_add(uint32_t[][8], const unsigned char *const *, size_t, size_t)
{
	return false;
}

#endif
