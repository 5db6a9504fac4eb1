/*
 * The handlers of credentials, identity providers and sign-in, for gateway/route_table.c.
 *
 * A handler runs in the task of its request, after await_request_authorize() has checked what
 * the route needs. It returns what the functions of gateway/request/reply.h return.
 */
#pragma once

struct request;

/* Tokens: gateway/api/tokens/admin_token.c, gateway/api/tokens/user_token.c */
int api_admin_token_list(struct request *rq);	   /* GET /api/v3/admin/tokens */
int api_admin_token_get(struct request *rq);	   /* GET /api/v3/admin/tokens/{id} */
int api_admin_token_delete(struct request *rq);	   /* DELETE, the same path */
int api_credentials_revoke(struct request *rq);	   /* POST /api/v3/credentials/revoke */
int api_admin_user_token_list(struct request *rq); /* GET .../users/{username}/authorizations */
int api_user_token_list(struct request *rq);	   /* GET /api/v3/user/tokens */
int api_user_token_create(struct request *rq);	   /* POST, the same path */
int api_user_token_get(struct request *rq);	   /* GET /api/v3/user/tokens/{id} */
int api_user_token_delete(struct request *rq);	   /* DELETE, the same path */

/* Single sign-on: gateway/api/tokens/sso.c */
int api_user_sso_list(struct request *rq);	   /* GET /api/v3/user/sso */
int api_user_token_sso_put(struct request *rq);	   /* PUT /api/v3/user/tokens/{id}/sso/{org} */
int api_user_token_sso_delete(struct request *rq); /* DELETE, the same path */
int api_org_credential_list(
	struct request *rq); /* GET .../orgs/{org}/credential-authorizations */
int api_org_credential_delete(struct request *rq); /* DELETE .../{credential_id} */
int api_org_sso_get(struct request *rq);	   /* GET /api/v3/orgs/{org}/sso */
int api_org_sso_put(struct request *rq);	   /* PUT, the same path */
int api_org_sso_delete(struct request *rq);	   /* DELETE, the same path */

/* /api/v3/orgs/{org}/robots: gateway/api/tokens/robot.c */
int api_robot_list(struct request *rq);		/* GET */
int api_robot_create(struct request *rq);	/* POST */
int api_robot_get(struct request *rq);		/* GET .../{robot} */
int api_robot_patch(struct request *rq);	/* PATCH .../{robot} */
int api_robot_delete(struct request *rq);	/* DELETE .../{robot} */
int api_robot_token_list(struct request *rq);	/* GET .../{robot}/tokens */
int api_robot_token_create(struct request *rq); /* POST .../{robot}/tokens */
int api_robot_token_delete(struct request *rq); /* DELETE .../{robot}/tokens/{id} */

/* Tokens that act for a repository: gateway/api/tokens/repository_token.c,
 * gateway/api/tokens/oidc.c */
int api_workflow_token_create(struct request *rq);     /* POST .../{repo}/workflow-tokens */
int api_codespace_token_create(struct request *rq);    /* POST .../{repo}/codespace-tokens */
int api_installation_token_delete(struct request *rq); /* DELETE /api/v3/installation/token */
int api_oidc_token(struct request *rq);		       /* POST /api/v3/oidc/token */

/* /api/v3/admin/issuers: gateway/api/tokens/issuer.c */
int api_issuer_list(struct request *rq);   /* GET */
int api_issuer_create(struct request *rq); /* POST */
int api_issuer_get(struct request *rq);	   /* GET .../{id} */
int api_issuer_patch(struct request *rq);  /* PATCH .../{id} */
int api_issuer_delete(struct request *rq); /* DELETE .../{id} */

/* .../admin/issuers/{id}/sign-in: gateway/api/tokens/issuer_sign_in.c */
int api_issuer_sign_in_get(struct request *rq);	   /* GET */
int api_issuer_sign_in_put(struct request *rq);	   /* PUT */
int api_issuer_sign_in_delete(struct request *rq); /* DELETE */

/* .../admin/users/{username}/identities: gateway/api/tokens/identity.c */
int api_identity_list(struct request *rq);   /* GET */
int api_identity_create(struct request *rq); /* POST */
int api_identity_delete(struct request *rq); /* DELETE .../{id} */

/* Signing in through an issuer: gateway/api/tokens/login_oidc.c */
int login_oidc_begin(struct request *rq);    /* GET /login/oidc/{id} */
int login_oidc_callback(struct request *rq); /* GET /login/oidc/{id}/callback */
int login_org_sso(struct request *rq);	     /* GET /orgs/{org}/sso */

/* /api/v3/session/identity-request: gateway/api/tokens/identity_request.c */
int api_identity_request_get(struct request *rq);     /* GET */
int api_identity_request_confirm(struct request *rq); /* POST */

/* Sessions and passwords: gateway/api/tokens/session.c */
int api_session_get(struct request *rq);	  /* GET /api/v3/session: session_state.c */
int api_session_create(struct request *rq);	  /* POST /api/v3/session */
int api_session_delete(struct request *rq);	  /* DELETE, the same path */
int api_session_elevate(struct request *rq);	  /* POST /api/v3/session/elevation */
int api_user_session_list(struct request *rq);	  /* GET /api/v3/user/sessions */
int api_user_sessions_delete(struct request *rq); /* DELETE, the same path */
int api_user_session_delete(struct request *rq);  /* DELETE .../{id} */
int api_user_password_put(struct request *rq);	  /* PUT /api/v3/user/password */
int api_password_put(struct request *rq);	  /* PUT /api/v3/password */
int api_password_check(struct request *rq);	  /* POST /api/v3/password/check */
int api_admin_password_setup(struct request *rq); /* POST .../users/{username}/password-setup */
int api_admin_sessions_delete(struct request *rq); /* DELETE .../users/{username}/sessions */
