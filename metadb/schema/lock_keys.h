/*
 * The keys of the advisory locks in the registry's database. SQL functions name them as in
 * pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_LOGINS). The previous release takes the same
 * locks during an upgrade, so the values must never change.
 */
#pragma once

/* The first key. The comment names the second key, and what the lock protects. */
enum lock_class {
	LOCK_CLASS_SITE = 1885430635,	       /* enum site_lock; "pack" as a number */
	LOCK_CLASS_VERSIONS = 1885430636,      /* package: deletions and restores of versions */
	LOCK_CLASS_MISSING_BLOBS = 1885430637, /* package: cached manifests against fills */
	LOCK_CLASS_PUSHES = 1885430638,	   /* package: pushes against its deletion or move */
	LOCK_CLASS_POLICY = 1885430640,	   /* account: its policy against new names */
	LOCK_CLASS_PROCESS = 1885430642,   /* process: its row in secret_process */
	LOCK_CLASS_DOWNLOADS = 1885430650, /* shard of download totals; LOCK_PULL_RECORDS */
	LOCK_CLASS_VERDICTS = 1885430651,  /* package: its verdicts */
	LOCK_CLASS_PROBLEMS = 1885430671,  /* account, or 0: its tracked problems */
	LOCK_CLASS_IMPORTED_NAME = 1885430683, /* username: its imported secret */
	LOCK_CLASS_QUOTA = 1885430697,	       /* account: transfers and restores into it */
	LOCK_CLASS_ACCOUNT_USAGE = 1885430698, /* account: its usage queue */
	LOCK_CLASS_PACKAGE_USAGE = 1885430699, /* package: counting its blobs */
	LOCK_CLASS_BLOB_USAGE = 1885430700,    /* digest: its rows in usage_share */
	LOCK_CLASS_CHANGES = 1885430710, /* account, or 0: revocations against other changes */
	LOCK_CLASS_COMMIT = 1885430711,	 /* server process: its commit against preemption */
	LOCK_CLASS_SCANS = 1935892846,	 /* enum scan_lock */
};

enum site_lock {
	LOCK_MIGRATION = 1,
	LOCK_EPOCHS = 2, /* new epochs, and adopting a database */
	LOCK_SIGNING_KEYS = 3,
	LOCK_LOGINS = 4,      /* usernames, site administrators and group mappings */
	LOCK_SITE_ADMINS = 5, /* their administrative changes */
	LOCK_EFFECTS = 6,     /* shared; it marks the dry runs that compute an effect */
	LOCK_DIRECTORIES = 57,
	LOCK_TWO_FACTOR = 62,
	LOCK_HOST_REFRESH = 93,
};

enum scan_lock { LOCK_SCANNERS = 0, LOCK_FINDINGS = 1 };

enum { LOCK_PULL_RECORDS = -1 };
