-- LDAP directories. Each extends an issuer, which holds its URL and whether it is enabled, and to which identities,
-- group mappings and organizations refer.
CREATE TABLE directory (
	issuer_id bigint PRIMARY KEY REFERENCES issuer ON DELETE CASCADE,
	kind text NOT NULL CHECK (kind IN ('openldap', 'active_directory')),
	bind_dn text NOT NULL,		-- '': searches are anonymous
	bind_password text NOT NULL,	-- encrypted
	ca_certificate text NOT NULL,
	base_dn text NOT NULL,
	user_filter text NOT NULL,
	login_attribute text NOT NULL,
	group_base_dn text NOT NULL,	-- '': base_dn
	group_filter text NOT NULL,
	link_by_username boolean NOT NULL,
	sync_interval integer NOT NULL,	-- in seconds
	-- incremented when a keeper starts a sync, and when the sync must start again. A superseded sync writes nothing
	sync_run bigint NOT NULL DEFAULT 0,
	sync_due_at timestamptz NOT NULL DEFAULT now(),
	sync_keeper bigint,		-- the incarnation of the keeper whose sync is running
	sync_started_at timestamptz,
	sync_pending boolean NOT NULL DEFAULT true,	-- the result below precedes a change or a request
	confirmed_removals integer,	-- a site admin allows the next sync this many
	synced_at timestamptz,		-- the end of the last sync that read the whole directory
	sync_error text,
	sync_result jsonb NOT NULL DEFAULT '{}'		-- of the sync at synced_at
);

-- One row per directory. The programs of release 0.7.0 join this table, so it cannot be merged into `directory`.
CREATE TABLE directory_limit (
	issuer_id bigint PRIMARY KEY REFERENCES directory ON DELETE CASCADE,
	renewal_limit integer NOT NULL,	-- in seconds; see identity_deadline()
	shadow_grace_until timestamptz	-- until then, a past shadowExpire is only reported
);

-- The identities whose accounts the sync has suspended. It lifts only these suspensions.
CREATE TABLE directory_suspension (
	identity_id bigint PRIMARY KEY REFERENCES account_identity ON DELETE CASCADE
);
