/* Digests, hashing with saved states, names, media types. */
#include <endian.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/crc32c.h"
#include "proto/base/log.h"
#include "proto/model/digest.h"
#include "proto/model/media.h"
#include "proto/model/name.h"
#include "proto/model/sha256/lanes.h"
#include "proto/model/sha256/pair.h"
#include "proto/model/token_shape.h"

/* FIPS 180-4 examples: "abc". */
#define ABC_256 "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
#define ABC_512                                                                   \
	"sha512:ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a" \
	"2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f"

static void digests_of_the_standard(void **)
{
	struct digest d;
	char text[DIGEST_TEXT_MAX];

	digest_of(DIGEST_SHA256, "abc", 3, &d);
	assert_string_equal(digest_text(&d, text), ABC_256);
	digest_of(DIGEST_SHA512, "abc", 3, &d);
	assert_string_equal(digest_text(&d, text), ABC_512);
}

static void digest_texts(void **)
{
	struct digest a, b;
	char text[DIGEST_TEXT_MAX];

	assert_int_equal(digest_parse(ABC_512, strlen(ABC_512), &a), 0);
	assert_string_equal(digest_text(&a, text), ABC_512);
	assert_int_equal(digest_parse(ABC_256, strlen(ABC_256), &b), 0);
	assert_false(digest_equal(&a, &b));
	memcpy(text, ABC_256, sizeof(ABC_256));
	for (size_t i = 0; i < strlen(ABC_256); i++) {
		char was = text[i];

		text[i] = was == 'B' ? 'C' : 'B';
		assert_int_equal(digest_parse(text, strlen(ABC_256), &b), ERR_SYNTAX);
		text[i] = was;
		assert_int_equal(digest_parse(text, i, &b), ERR_SYNTAX);
	}
	assert_int_equal(digest_parse(ABC_256 "0", strlen(ABC_256) + 1, &b), ERR_SYNTAX);
}

/* Save and resume at every length around the block edges. */
static void saved_states_continue(enum digest_algorithm algorithm)
{
	unsigned char data[600], saved[HASHER_SAVED_MAX];
	struct digest whole, resumed;

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (unsigned char)(i * 7);
	for (size_t cut = 0; cut <= 300; cut++) {
		struct hasher h;
		size_t len;

		hasher_init(&h, algorithm);
		hasher_add(&h, data, cut);
		len = hasher_save(&h, saved);
		memset(&h, 0xee, sizeof(h));
		assert_int_equal(hasher_load(&h, saved, len), 0);
		assert_int_equal(h.total, cut);
		hasher_add(&h, data + cut, sizeof(data) - cut);
		hasher_digest(&h, &resumed);
		digest_of(algorithm, data, sizeof(data), &whole);
		assert_true(digest_equal(&whole, &resumed));
		for (size_t i = 0; i < len; i++) {
			saved[i] ^= 1;
			assert_int_equal(hasher_load(&h, saved, len), ERR_CORRUPT);
			saved[i] ^= 1;
			assert_int_equal(hasher_load(&h, saved, i), ERR_CORRUPT);
		}
	}
}

static void saved_states(void **)
{
	saved_states_continue(DIGEST_SHA256);
	saved_states_continue(DIGEST_SHA512);
}

static void digests_of_both(enum digest_algorithm first, enum digest_algorithm second,
			    size_t from, size_t cut)
{
	unsigned char data[1500];
	struct digest whole, tail, got;
	struct hasher a, b;

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (unsigned char)(i * 167 + i / 7);
	hasher_init(&a, first);
	hasher_init(&b, second);
	hasher_add(&a, data, from);
	hasher_add_both(&a, &b, data + from, cut);
	hasher_add_both(&a, &b, data + from + cut, sizeof(data) - from - cut);
	assert_int_equal(a.total, sizeof(data));
	digest_of(first, data, sizeof(data), &whole);
	digest_of(second, data + from, sizeof(data) - from, &tail);
	hasher_digest(&a, &got);
	assert_true(digest_equal(&got, &whole));
	hasher_digest(&b, &got);
	assert_true(digest_equal(&got, &tail));
}

/* One state begins earlier than the other; the calls meet at and beside the edges of blocks. */
static void two_states_at_once(void **)
{
	static const size_t FROM[] = {0, 1, 63, 64, 128, 500, 512};

	for (size_t i = 0; i < countof(FROM); i++) {
		for (size_t cut = 0; cut <= 400; cut++) {
			digests_of_both(DIGEST_SHA256, DIGEST_SHA256, FROM[i], cut);
			digests_of_both(DIGEST_SHA512, DIGEST_SHA256, FROM[i], cut);
		}
	}
}

/* The state words after whole blocks, by OpenSSL; hasher.c has the saved form. */
static void words_after(const unsigned char *data, size_t blocks, uint32_t words[8])
{
	unsigned char saved[HASHER_SAVED_MAX];
	struct hasher h;

	hasher_init(&h, DIGEST_SHA256);
	hasher_add(&h, data, blocks * 64);
	hasher_save(&h, saved);
	for (int i = 0; i < 8; i++) {
		memcpy(&words[i], saved + 2 + 4 * i, 4);
		words[i] = be32toh(words[i]);
	}
}

/* Also the slower ones, which uploads do not take on this CPU. The bytes begin at an odd
 * address and end with their allocation. */
static void each_way_to_hash_twice(void **)
{
	if (sha256_pair_ways()[0] == NULL)
		skip();
	for (size_t blocks = 0; blocks <= 33; blocks++) {
		size_t len = 1 + (1 + blocks) * 64;
		unsigned char *room = malloc(len), *first = room + 1, *rest = first + 64;
		uint32_t a[8], b[8], want_a[8], want_b[8];

		for (size_t i = 0; i < len; i++)
			room[i] = (unsigned char)(i * 167 + i / 7 + blocks);
		words_after(first, 1 + blocks, want_a);
		words_after(rest, blocks, want_b);
		for (sha256_pair_add *const *way = sha256_pair_ways(); *way != NULL; way++) {
			words_after(first, 1, a);
			words_after(rest, 0, b);
			(*way)(a, b, rest, blocks);
			assert_memory_equal(a, want_a, sizeof(a));
			assert_memory_equal(b, want_b, sizeof(b));
		}
		free(room);
	}
}

/* Asked directly: hasher_add_spans() would hide wrong lanes behind its second try. */
static void states_side_by_side(void **)
{
	const unsigned char *data[SHA256_LANES];
	uint32_t got[SHA256_LANES][8], want[SHA256_LANES][8];

	for (size_t lanes = 1; lanes <= SHA256_LANES; lanes++) {
		size_t blocks = lanes % 5, each = (1 + blocks) * 64;
		unsigned char *room = malloc(1 + lanes * each);
		bool able;

		for (size_t i = 0; i <= lanes * each; i++)
			room[i] = (unsigned char)(i * 167 + i / 7 + lanes);
		for (size_t i = 0; i < lanes; i++) {
			words_after(room + 1 + i * each, 1, got[i]);
			words_after(room + 1 + i * each, 1 + blocks, want[i]);
			data[i] = room + 1 + i * each + 64;
		}
		able = sha256_lanes_add(got, data, lanes, blocks);
		free(room);
		if (!able)
			skip();
		assert_memory_equal(got, want, lanes * sizeof(got[0]));
	}
}

/* Calls the kernel directly, because hasher_add_spans() would hide a wrong result. */
static void two_states_over_separate_data(void **)
{
	unsigned char data[1 + 10 * 64];
	const unsigned char *a = data + 1, *b = a + 5 * 64;
	uint32_t got[3][8], want[3][8];

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (unsigned char)(i * 167 + i / 7);
	for (size_t blocks = 0; blocks < 5; blocks++) {
		for (int i = 0; i < 3; i++) {
			words_after(i == 1 ? b : a, 1, got[i]);
			words_after(i == 1 ? b : a, 1 + blocks, want[i]);
		}
		if (!sha256_pair_add_separate(got[0], got[1], a + 64, b + 64, blocks))
			skip();
		assert_true(sha256_pair_add_separate(got[2], got[2], a + 64, a + 64, blocks));
		assert_memory_equal(got, want, sizeof(got));
	}
}

/* Any number of them, with each midstate wrong in turn, and with none. */
static void spans_have_their_digest_whatever_is_said_of_them(void **)
{
	enum { MOST = 2 * SHA256_LANES + SHA256_LANES_BREAK_EVEN, LEN = 128 };
	unsigned char data[MOST * LEN + 5];
	const unsigned char *span[MOST];
	struct sha256_midstate behind[MOST + 1] = {};
	struct digest want, got;
	struct hasher h;

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (unsigned char)(i * 167 + i / 7);
	hasher_init(&h, DIGEST_SHA256);
	for (size_t i = 0; i < MOST; i++) {
		span[i] = data + i * LEN;
		hasher_add(&h, span[i], LEN);
		hasher_midstate(&h, &behind[i]);
	}
	for (size_t count = 0; count <= MOST; count++) {
		digest_of(DIGEST_SHA256, data, count * LEN + 5, &want);
		for (size_t wrong = 0; wrong <= count; wrong++) {
			behind[wrong].bytes[wrong % SHA256_BYTES] ^= 1;
			hasher_init(&h, DIGEST_SHA256);
			hasher_add_spans(&h, span, count, LEN, behind);
			hasher_add(&h, data + count * LEN, 5);
			hasher_digest(&h, &got);
			assert_true(digest_equal(&got, &want));
			behind[wrong].bytes[wrong % SHA256_BYTES] ^= 1;
		}
	}
}

/* A state as if `total` bytes, a multiple of 64, had been added. */
static void pretend(struct hasher *h, uint64_t total)
{
	unsigned char saved[HASHER_SAVED_MAX];
	size_t len;
	uint32_t crc;

	hasher_init(h, DIGEST_SHA256);
	len = hasher_save(h, saved);
	for (int i = 0; i < 8; i++)
		saved[2 + 32 + i] = (unsigned char)(total >> (56 - 8 * i));
	crc = crc32c_add(0, saved, len - 4);
	for (int i = 0; i < 4; i++)
		saved[len - 4 + (size_t)i] = (unsigned char)(crc >> (24 - 8 * i));
	assert_int_equal(hasher_load(h, saved, len), 0);
	assert_int_equal(h->total, total);
}

/* The length in bits passes 32 bits, which OpenSSL counts in two words. */
static void two_long_states_at_once(void **)
{
	static const uint64_t TOTALS[] = {((uint64_t)1 << 29) - 128, (uint64_t)1 << 29,
					  ((uint64_t)1 << 32) - 64, (uint64_t)5 << 40};
	unsigned char data[300] = {1, 2, 3};

	for (size_t i = 0; i < countof(TOTALS); i++) {
		struct digest want, got;
		struct hasher a, b, alone;

		pretend(&a, TOTALS[i]);
		pretend(&alone, TOTALS[i]);
		hasher_init(&b, DIGEST_SHA256);
		hasher_add_both(&a, &b, data, sizeof(data));
		hasher_add(&alone, data, sizeof(data));
		hasher_digest(&a, &got);
		hasher_digest(&alone, &want);
		assert_true(digest_equal(&got, &want));
	}
}

static void repository_names(void **)
{
	static const char *const GOOD[] = {
		"a", "acme/site", "acme/a/b/c", "a.b/c_d/e__f/g-h", "a---b/c", "0/1"};
	static const char *const BAD[] = {
		"",	"/",	"a/",	"/a",	"a//b", "A/b", "a..b/c", "a___b",     "a.-b",
		"-a/b", "a-/b", "a/b_", "a/.b", "a/..", "a b", "a/b%",	 "a/\xc3\xa4"};
	char longest[REPOSITORY_MAX + 2];

	for (size_t i = 0; i < countof(GOOD); i++)
		assert_true(repository_valid(GOOD[i], strlen(GOOD[i])));
	for (size_t i = 0; i < countof(BAD); i++)
		assert_false(repository_valid(BAD[i], strlen(BAD[i])));
	memset(longest, 'a', sizeof(longest));
	assert_true(repository_valid(longest, REPOSITORY_MAX));
	assert_false(repository_valid(longest, REPOSITORY_MAX + 1));
}

static void only_names_like_a_page_have_long_addresses(void **)
{
	assert_true(package_address_is_long("package"));
	assert_true(package_address_is_long("package/app"));
	assert_false(package_address_is_long("packages"));
	assert_false(package_address_is_long("team/package"));
}

static void repositories_are_split(void **)
{
	struct arena *a = arena_new();
	struct repository_name name;

	assert_int_equal(repository_parse(a, "acme/site/web", 13, &name), 0);
	assert_string_equal(name.namespace, "acme");
	assert_string_equal(name.name, "site/web");
	assert_string_equal(name.full, "acme/site/web");
	assert_int_equal(repository_parse(a, "acme", 4, &name), ERR_SYNTAX);
	arena_free(a);
}

static void references(void **)
{
	struct arena *a = arena_new();
	struct reference r;
	char longest[TAG_MAX + 1];

	assert_int_equal(reference_parse(a, "v1.0-rc_2", 9, &r), 0);
	assert_string_equal(r.tag, "v1.0-rc_2");
	assert_int_equal(reference_parse(a, ABC_256, strlen(ABC_256), &r), 0);
	assert_true(r.is_digest);
	assert_int_equal(reference_parse(a, "sha256:abc", 10, &r), ERR_SYNTAX);
	assert_int_equal(reference_parse(a, ".a", 2, &r), ERR_SYNTAX);
	assert_int_equal(reference_parse(a, "", 0, &r), ERR_SYNTAX);
	memset(longest, 'a', sizeof(longest));
	assert_int_equal(reference_parse(a, longest, TAG_MAX, &r), 0);
	assert_int_equal(reference_parse(a, longest, TAG_MAX + 1, &r), ERR_SYNTAX);
	arena_free(a);
}

static void logins(void **)
{
	struct arena *a = arena_new();

	assert_true(login_valid("a-b-1", 5));
	assert_false(login_valid("a--b", 4));
	assert_false(login_valid("-a", 2));
	assert_false(login_valid("a-", 2));
	assert_false(login_valid("a_b", 3));
	assert_false(login_valid("", 0));
	assert_false(login_valid("Acme", 4));
	assert_string_equal(login_fold(a, "AcMe", 4), "acme");
	assert_true(login_reserved("v2"));
	assert_true(login_reserved("readyz"));
	assert_false(login_reserved("acme"));
	assert_true(organization_name_valid("a__b.c--d", 9));
	assert_false(organization_name_valid("a/b", 3));
	assert_false(organization_name_valid("", 0));
	assert_string_equal(account_page_path(a, "acme"), "/acme");
	assert_string_equal(account_page_path(a, "v2"), "/orgs/v2");
	assert_string_equal(account_page_path(a, "team.web"), "/orgs/team.web");
	arena_free(a);
}

static void logins_from_outside(void **)
{
	static const char *const same[][2] = {
		{"first.last", "first-last"},	 {"Octo_Cat", "octo-cat"}, {"ada", "ada"},
		{"First Last", "first-last"},	 {"acme+ci", "acme+ci"},   {"", ""},
		{"ada.l@corp.example", "ada-l"},
	};
	static const char *const none[] = {".ada", "ada_",  "a._b",	 "@corp.example",
					   "../x", "ada/l", "\303\244da"};
	struct arena *a = arena_new();

	for (size_t i = 0; i < countof(same); i++)
		assert_string_equal(login_from_outside(a, same[i][0], strlen(same[i][0])),
				    same[i][1]);
	for (size_t i = 0; i < countof(none); i++) {
		const char *login = login_from_outside(a, none[i], strlen(none[i]));

		assert_false(login_valid(login, strlen(login)));
	}
	arena_free(a);
}

/* Nothing of a token but its end stands in a log, whatever is around it. */
static void hidden_tokens(void **)
{
#define RANDOM "0123456789abcdefghijABCDEFGHIJ01"
	static const struct {
		const char *text, *hidden;
	} cases[] = {
		{"/x?t=ph_" RANDOM "LastEigh&y=1",
		 "/x?t=ph_********************************LastEigh&y=1"},
		{"ph_" RANDOM "LastEigh0 ph_" RANDOM,
		 "ph_***************************************** ph_"
		 "********************************"},
		{"/acme/ph_photos?ph_=ph_", "/acme/ph_photos?ph_=ph_"},
		{"ph_" RANDOM "LastEighph_" RANDOM "0ther8ch",
		 "ph_********************************LastEigh"
		 "ph_********************************0ther8ch"},
		{"", ""},
	};
	char text[128];

	for (size_t i = 0; i < countof(cases); i++) {
		snprintf(text, sizeof(text), "%s", cases[i].text);
		redact_tokens(text);
		assert_string_equal(text, cases[i].hidden);
	}
	assert_true(token_hint_shaped("LastEigh"));
	assert_false(token_hint_shaped("LastEig"));
	assert_false(token_hint_shaped("Last-Eig"));
}

static void media_types(void **)
{
	static const char WITH_CHARSET[] = MEDIA_OCI_INDEX " ; charset=utf-8";

	assert_int_equal(media_manifest_kind(WITH_CHARSET, strlen(WITH_CHARSET)),
			 MANIFEST_INDEX);
	assert_int_equal(
		media_manifest_kind(MEDIA_DOCKER_MANIFEST, strlen(MEDIA_DOCKER_MANIFEST)),
		MANIFEST_IMAGE);
	assert_int_equal(media_manifest_kind("text/plain", 10), MANIFEST_NONE);
	assert_string_equal(media_manifest_type(WITH_CHARSET, strlen(WITH_CHARSET)),
			    MEDIA_OCI_INDEX);
	assert_null(media_manifest_type("text/plain", 10));
	assert_true(
		media_layer_foreign("application/vnd.oci.image.layer.nondistributable.v1.tar"));
	assert_false(media_layer_foreign("application/vnd.oci.image.layer.v1.tar"));
}

static void source_repositories(void **)
{
	static const char *const good[] = {"a", "Web", ".github", "a..b", "-x", "_", "..."};
	static const char *const bad[] = {"", ".", "..", "a/b", "a b", "gr\xc3\xbcn", "a%"};
	char longest[SOURCE_REPOSITORY_MAX + 1];

	for (size_t i = 0; i < countof(good); i++)
		assert_true(source_repository_valid(good[i], strlen(good[i])));
	for (size_t i = 0; i < countof(bad); i++)
		assert_false(source_repository_valid(bad[i], strlen(bad[i])));
	memset(longest, 'x', sizeof(longest));
	assert_true(source_repository_valid(longest, SOURCE_REPOSITORY_MAX));
	assert_false(source_repository_valid(longest, SOURCE_REPOSITORY_MAX + 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(source_repositories),
		cmocka_unit_test(digests_of_the_standard),
		cmocka_unit_test(digest_texts),
		cmocka_unit_test(saved_states),
		cmocka_unit_test(two_states_at_once),
		cmocka_unit_test(each_way_to_hash_twice),
		cmocka_unit_test(states_side_by_side),
		cmocka_unit_test(two_states_over_separate_data),
		cmocka_unit_test(spans_have_their_digest_whatever_is_said_of_them),
		cmocka_unit_test(two_long_states_at_once),
		cmocka_unit_test(repository_names),
		cmocka_unit_test(only_names_like_a_page_have_long_addresses),
		cmocka_unit_test(repositories_are_split),
		cmocka_unit_test(references),
		cmocka_unit_test(logins),
		cmocka_unit_test(logins_from_outside),
		cmocka_unit_test(hidden_tokens),
		cmocka_unit_test(media_types),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
