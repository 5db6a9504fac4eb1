/*
 * The constants that the schema's functions may name, as in `kind = :ACCOUNT_USER`. The build
 * looks up each such name here, so the compiler reports a misspelled one. The values are stored
 * in tables and read by the previous release, and must never change.
 */
#pragma once

#include "metadb/accounts/accounts.h"
#include "metadb/accounts/group_mappings.h"
#include "metadb/accounts/repositories.h"
#include "metadb/accounts/repository_access.h"
#include "metadb/accounts/teams.h"
#include "metadb/cluster/layout.h"
#include "metadb/cluster/partitions.h"
#include "metadb/cluster/pending_work.h"
#include "metadb/cluster/planner/plan.h"
#include "metadb/core/modes.h"
#include "metadb/credentials/device_logins.h"
#include "metadb/credentials/directories.h"
#include "metadb/credentials/identities.h"
#include "metadb/credentials/invitations.h"
#include "metadb/credentials/renewals.h"
#include "metadb/credentials/sign_in_policy.h"
#include "metadb/credentials/tokens.h"
#include "metadb/hooks/hooks.h"
#include "metadb/objects/adoption.h"
#include "metadb/objects/reads.h"
#include "metadb/objects/writer.h"
#include "metadb/packages/explain.h"
#include "metadb/packages/package_detail.h"
#include "metadb/packages/package_roles.h"
#include "metadb/packages/package_settings.h"
#include "metadb/packages/usage.h"
#include "metadb/packages/version_deletes.h"
#include "metadb/packages/versions.h"
#include "metadb/registry/lookups.h"
#include "metadb/remotes/cache_refs.h"
#include "metadb/remotes/fills.h"
#include "metadb/remotes/manage.h"
#include "metadb/remotes/mirrors.h"
#include "metadb/remotes/remotes.h"
#include "metadb/retention/policy.h"
#include "metadb/schema/lock_keys.h"
#include "metadb/trust/scanners.h"
#include "proto/model/access.h"
#include "proto/model/digest.h"
#include "proto/model/media.h"

/* Only SQL uses the following enums. */

/* The packages that a token can reach in a namespace: see token_view(). */
enum token_view {
	VIEW_USER = 1,	    /* those of its user */
	VIEW_LIMITED = 2,   /* those in its limits */
	VIEW_WORKFLOW = 3,  /* equal to TOKEN_WORKFLOW */
	VIEW_CODESPACE = 4, /* equal to TOKEN_CODESPACE */
	VIEW_PUBLIC = 5,    /* only public ones */
	/* A robot in another organization that requires single sign-on: see assigned_role(). */
	VIEW_GUEST = 6,
	VIEW_LIMITED_GUEST = 7,
};

/* How a user reaches private packages: see reading_ways(). */
enum access_path {
	ACCESS_OWNER = 1,      /* owns the namespace */
	ACCESS_GRANT = 2,      /* direct grants */
	ACCESS_TEAM = 3,       /* grants to one team */
	ACCESS_REPOSITORY = 4, /* packages that inherit from one repository */
	ACCESS_BASE_ROLE = 5,  /* all packages that inherit */
};

/* The creator of a token, webhook or remote. An inactive one is suspended or deleted. */
enum creator_standing { CREATOR_INACTIVE, CREATOR_ACTIVE, CREATOR_SITE_ADMIN };
enum { AUDITORS_TEAM = -1 }; /* see identity/groups.sql */

/* Who may create an organization's packages. For a robot, MEMBERS means that it may. */
enum package_creators { CREATORS_OWNERS, CREATORS_MEMBERS };

enum key_kind { KEY_REVOKED, KEY_GATEWAY, KEY_READ_ONLY, KEY_ALLOWED };

/* Why the database rejects a pull policy. */
enum policy_fault_code {
	POLICY_NO_SCANNER = 1,
	POLICY_UNKNOWN_ACCOUNT,
	POLICY_UNKNOWN_SIGNER,
	POLICY_UNKNOWN_REPOSITORY,
};

enum finding_severity {
	SEVERITY_UNKNOWN,
	SEVERITY_LOW,
	SEVERITY_MEDIUM,
	SEVERITY_HIGH,
	SEVERITY_CRITICAL,
};

/* Scan jobs run in this order. */
enum scan_priority {
	PRIORITY_ATTACHMENT,
	PRIORITY_PUSH, /* and requests */
	PRIORITY_MATCH,
	PRIORITY_GUARDED, /* old versions with a policy or a hold */
	PRIORITY_OLD,
};
