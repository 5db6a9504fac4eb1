/* The stored form of secrets, and key files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/model/secret_cipher.h"

#define KEY "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
/* "hush" for the purpose hook.secret, computed with Python's cryptography package. */
#define STORED                           \
	"packhouse:v1:c69c9416501d05f1:" \
	"000102030405060708090a0b7e6dc65e333c0b28840fad1246f2d4b5b15b83cc"

static struct arena *a;
static struct keyring ring;

static int setup(void **)
{
	a = arena_new();
	return keyring_parse(a, KEY "\n", &ring);
}

static int teardown(void **)
{
	arena_free(a);
	return 0;
}

static const char *decoded(const char *stored)
{
	const char *secret = NULL;

	assert_int_equal(secret_decode(a, &ring, "hook.secret", stored, &secret), 0);
	return secret;
}

static void version_1_stays_readable(void **)
{
	assert_string_equal(decoded(STORED), "hush");
}

static void encryption_uses_a_new_nonce_each_time(void **)
{
	const char *first = secret_encode(a, ring.key, "hook.secret", "hush");

	assert_string_equal(decoded(first), "hush");
	assert_string_not_equal(first, secret_encode(a, ring.key, "hook.secret", "hush"));
	assert_string_equal(secret_encode(a, ring.key, "hook.secret", ""), "");
}

static void a_secret_that_looks_encrypted_is_not_decrypted(void **)
{
	assert_string_equal(secret_encode(a, NULL, "hook.secret", "hush"), "hush");
	assert_string_equal(decoded(secret_encode(a, NULL, "hook.secret", STORED)), STORED);
	assert_string_equal(decoded(secret_encode(a, ring.key, "hook.secret", STORED)), STORED);
}

static void other_keys_purposes_and_damage_are_refused(void **)
{
	struct keyring other;
	const char *secret;

	assert_int_equal(keyring_parse(a, secret_key_generate(a), &other), 0);
	assert_int_equal(secret_decode(a, &other, "hook.secret", STORED, &secret), -ENOKEY);
	assert_int_equal(secret_decode(a, &ring, "other", STORED, &secret), ERR_CORRUPT);
	for (size_t i = strlen("packhouse:v"); i < strlen(STORED); i++) {
		char *damaged = arena_strdup(a, STORED);

		damaged[i] = damaged[i] == '2' ? '3' : '2';
		assert_true(secret_decode(a, &ring, "hook.secret", damaged, &secret) < 0);
		damaged[i] = '\0';
		assert_int_equal(secret_decode(a, &ring, "hook.secret", damaged, &secret),
				 ERR_CORRUPT);
	}
}

static void key_files_contain_only_whole_keys(void **)
{
	static const char *const bad[] = {"password", KEY "0", KEY KEY, KEY "\n0011", &KEY[1]};
	struct keyring parsed;

	assert_int_equal(keyring_parse(a, "\n " KEY "\r\n" KEY, &parsed), 0);
	assert_int_equal(parsed.count, 2);
	for (size_t i = 0; i < countof(bad); i++) {
		assert_int_equal(keyring_parse(a, bad[i], &parsed), ERR_SYNTAX);
		assert_int_equal(parsed.count, parsed.bad_line - 1);
	}
	assert_int_equal(keyring_parse(a, KEY "\n\nabcdef\n\xef\xbb\xbf" KEY, &parsed),
			 ERR_SYNTAX);
	assert_int_equal(parsed.count, 2);
	assert_int_equal(parsed.bad_line, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(version_1_stays_readable),
		cmocka_unit_test(encryption_uses_a_new_nonce_each_time),
		cmocka_unit_test(a_secret_that_looks_encrypted_is_not_decrypted),
		cmocka_unit_test(other_keys_purposes_and_damage_are_refused),
		cmocka_unit_test(key_files_contain_only_whole_keys),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
