/* Selects the registry and the token. The manual has the rules. */
#pragma once

#include "deploy/client/invocation.h"

struct credentials {
	const char *origin;	/* where requests go */
	const char *public_url; /* where users reach the registry */
	const char *token;
	const char *ca;		 /* a file with the only CAs to trust, or NULL */
	const char *certificate; /* a file with the server's own certificate, or NULL */
	const char *dir;	 /* the registry directory, if the registry is on this host */
	bool is_local_admin;	 /* the token is the one in that directory */
	bool is_second_site;	 /* that directory belongs to a second site */
};

/* The credentials of this invocation. The first call selects them, or fails. */
const struct credentials *credentials(void);
/* Uses these instead, to verify a token. */
void credentials_override(const struct credentials *c);

/* url_origin(), or an error that names `source`. */
const char *checked_origin(const char *url, const char *source);

/* The file that contains the stored logins, or NULL if the user has no home directory. */
const char *login_file(void);
