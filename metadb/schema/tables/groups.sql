-- Group mappings grant a role to everyone whom an issuer reports in a group (account_identity.groups). The role is in
-- a team, in an organization if there is no team, or that of a site admin if there is no organization either.
--
-- A mapping to the auditor role has the organization AUDITORS_ORGANIZATION, which is no account.
CREATE TABLE group_mapping (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	issuer_id bigint NOT NULL REFERENCES issuer,
	group_name text COLLATE "C" NOT NULL CHECK (octet_length(group_name) BETWEEN 1 AND 1024),
	organization_id bigint,
	team_id bigint REFERENCES team ON DELETE CASCADE,
	role smallint NOT NULL CHECK (role IN (1, 2)),	-- as in membership or team_member; 1 auditor, 2 site admin
	creator_id bigint,
	created_at timestamptz NOT NULL DEFAULT now()
);
CREATE UNIQUE INDEX group_mapping_group
ON group_mapping (issuer_id, group_name, coalesce(organization_id, 0), coalesce(team_id, 0));
CREATE INDEX group_mapping_organization ON group_mapping (coalesce(organization_id, 0), id);
CREATE INDEX group_mapping_team ON group_mapping (team_id);

-- The site admins who have that role only through a group mapping.
CREATE TABLE mapped_admin (
	account_id bigint PRIMARY KEY REFERENCES account,
	retained boolean NOT NULL DEFAULT false	-- as membership.retained
);

-- The users whose roles in an organization (0: the site) are still to be updated after its mappings have changed.
CREATE TABLE group_backlog (
	organization_id bigint NOT NULL,
	account_id bigint NOT NULL,
	raises boolean NOT NULL,	-- see groups_apply()
	PRIMARY KEY (organization_id, account_id)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
