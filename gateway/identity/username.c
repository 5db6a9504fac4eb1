/* Removes the accents of Latin letters. Other scripts are not transliterated. */
#include "gateway/identity/username.h"

#include <stdint.h>
#include <string.h>

#include "proto/model/name.h"

/* The base letters of the code points from U+00C0 and from U+1E00; '-' if there is none. */
static const char latin[] = "aaaaaa-ceeeeiiiidnooooo-ouuuuy--aaaaaa-ceeeeiiiidnooooo-ouuuuy-y"
			    "aaaaaaccccccccddddeeeeeeeeeegggggggghhhhiiiiiiiiiiiijjkkklllllll"
			    "lllnnnnnn-nnoooooo--rrrrrrssssssssttttttuuuuuuuuuuuuwwyyyzzzzzzs"
			    "---------------e----------------oo-------------uu---------------"
			    "----dddlllnnnaaiioouuuuuuuuuu-aaaa----ggkkoooo--jdddgg--nnaa----"
			    "aaaaeeeeiiiioooorrrruuuusstt--hh";
static const char latin_additional[] =
	"aabbbbbbccddddddddddeeeeeeeeeeffgghhhhhhhhhhiiiikkkkkkllllllllmm"
	"mmmmnnnnnnnnoooooooopppprrrrrrrrssssssssssttttttttuuuuuuuuuuvvvv"
	"wwwwwwwwwwxxxxyyzzzzzzhtwyas----aaaaaaaaaaaaaaaaaaaaaaaaeeeeeeee"
	"eeeeeeeeiiiioooooooooooooooooooooooouuuuuuuuuuuuuuyyyyyyyy------";

/* Decodes one UTF-8 sequence. A malformed one gives an arbitrary value. */
static uint32_t next_code_point(const char **text)
{
	uint32_t c = (unsigned char)*(*text)++;
	int more = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : c >= 0xc0;

	if (more > 0)
		c &= 0x3fU >> more;
	for (; more > 0 && (**text & 0xc0) == 0x80; more--)
		c = c << 6 | ((unsigned char)*(*text)++ & 0x3fU);
	return c;
}

static char base_letter(uint32_t c)
{
	if (c >= 0xc0 && c < 0xc0 + strlen(latin))
		return latin[c - 0xc0];
	if (c >= 0x1e00 && c < 0x1e00 + strlen(latin_additional))
		return latin_additional[c - 0x1e00];
	if (c >= 'A' && c <= 'Z')
		return (char)(c - 'A' + 'a');
	return (char)((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ? c : '-');
}

/* The replacement of a ligature, an apostrophe or a combining accent; otherwise NULL. */
static const char *replacement(uint32_t c)
{
	static const struct {
		uint32_t one, other;
		const char *text;
	} pairs[] = {{0xc6, 0xe6, "ae"},
		     {0xde, 0xfe, "th"},
		     {0xdf, 0x1e9e, "ss"},
		     {0x152, 0x153, "oe"},
		     {'\'', 0x2019, ""}};

	for (size_t i = 0; i < countof(pairs); i++)
		if (c == pairs[i].one || c == pairs[i].other)
			return pairs[i].text;
	return c >= 0x300 && c <= 0x36f ? "" : NULL;
}

/* The text before any '@' as a valid login, or NULL if it has no Latin letter. */
static const char *fold(struct arena *a, const char *text)
{
	char login[LOGIN_MAX + 1];
	size_t len = 0;

	while (*text != '\0' && *text != '@') {
		uint32_t c = next_code_point(&text);
		const char letter[] = {base_letter(c), '\0'}, *add = replacement(c);

		for (add = add != NULL ? add : letter; *add != '\0' && len < LOGIN_MAX; add++)
			if (*add != '-' || (len > 0 && login[len - 1] != '-'))
				login[len++] = *add;
	}
	if (len > 0 && login[len - 1] == '-')
		len--;
	login[len] = '\0';
	return strspn(login, "0123456789-") == len ? NULL : arena_strdup(a, login);
}

const char *username_derive(struct arena *a, const char *name, const char *email)
{
	const char *login = login_from_outside(a, name, strlen(name));
	uint64_t hash = 0;

	if (!login_valid(login, strlen(login)))
		login = fold(a, name);
	if (login == NULL)
		login = fold(a, email);
	if (login != NULL)
		return login_reserved(login) ? arena_printf(a, "%s-user", login) : login;
	/* The name may be a telephone number, which a username should not display. */
	for (; *name != '\0'; name++)
		hash = (hash + (unsigned char)*name) * 48271 % 999983;
	return arena_printf(a, "user-%06u", (unsigned)hash);
}
