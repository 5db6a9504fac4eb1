/* The client's side of the device authorization grant (RFC 8628). */
#include <unistd.h>

#include "deploy/client/http.h"
#include "deploy/client/login/login.h"
#include "deploy/client/output.h"

#define POLL "client_id=packhouse&grant_type=urn:ietf:params:oauth:grant-type:device_code"

static json_t *body_of(struct response r)
{
	return owned(json_loadb(r.body.data, r.body.len, 0, NULL));
}

static unsigned seconds_at(const json_t *json, const char *name, unsigned fallback)
{
	json_int_t seconds = json_integer_value(member(json, name));

	return seconds >= 1 && seconds <= 3600 ? (unsigned)seconds : fallback;
}

/* Only an OAuth error ends the wait. Other failures can come from a restart or from an older
 * gateway. */
static json_t *poll_for_token(const json_t *codes)
{
	const char *form =
		format(POLL "&device_code=%s", encoded(text_at(codes, "device_code")));
	time_t deadline = time(NULL) + seconds_at(codes, "expires_in", 900);
	unsigned interval = seconds_at(codes, "interval", 5);

	while (time(NULL) < deadline) {
		const char *error;
		struct response r;
		json_t *result;

		sleep(interval);
		r = http_post_form("/login/oauth/access_token", form, true);
		result = body_of(r);
		error = r.status == 400 ? string_at(result, "error") : NULL;
		if (string_at(result, "access_token") != NULL)
			return result;
		if (error == NULL)
			notice("packhouse: warning: the registry is unavailable; trying again");
		if (error == NULL || equal(error, "slow_down"))
			interval += 5;
		else if (!equal(error, "authorization_pending"))
			fail("%s", or_else(string_at(result, "error_description"), error));
	}
	fail("the code has expired: log in again");
}

json_t *device_authorize(void)
{
	const json_t *chosen = option_list("--scope");
	const char *scopes = chosen != NULL ? as_text(chosen) : "write:packages read:org";
	const char *form = format("client_id=packhouse&scope=%s", encoded(scopes));
	struct response r = http_post_form("/login/device/code", form, false);
	json_t *codes = body_of(r);
	const char *why = string_at(codes, "error_description");

	if (equal(string_at(codes, "error"), "invalid_scope"))
		fail("--scope: %s", text_at(codes, "error_description"));
	if (string_at(codes, "device_code") == NULL) {
		notice("Cannot log in with a browser: %s (%ld)",
		       or_else(why, "the registry does not offer it"), r.status);
		return NULL;
	}
	notice("Open %s and enter the code %s", text_at(codes, "verification_uri"),
	       text_at(codes, "user_code"));
	notice("Waiting for your approval. To paste a token instead, use --with-token.");
	return poll_for_token(codes);
}
