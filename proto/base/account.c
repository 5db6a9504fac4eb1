/* Looks the accounts up on each call, because the gateways' may be created at any time. */
#include "proto/base/account.h"

#include <pwd.h>
#include <unistd.h>

static bool is_user(uid_t uid, const char *name)
{
	struct passwd entry, *found;
	char text[1024];

	return getpwnam_r(name, &entry, text, sizeof(text), &found) == 0 && found != NULL &&
	       found->pw_uid == uid;
}

static bool is_service_account(uid_t uid)
{
	return is_user(uid, "packhouse") || is_user(uid, "packhouse-gateway");
}

bool account_is_peer(uid_t uid)
{
	return uid == geteuid() || (is_service_account(geteuid()) && is_service_account(uid));
}
