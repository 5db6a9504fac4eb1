-- Stores the IDs behind the names of repositories and owners in CI tokens, and of a synced organization.
CREATE TABLE ci_identity (
	kind text COLLATE "C" NOT NULL CHECK (kind IN ('repository', 'owner')),
	target_id bigint NOT NULL,
	issuer text COLLATE "C" NOT NULL,
	name text COLLATE "C" NOT NULL,
	outside_id text COLLATE "C" NOT NULL,
	PRIMARY KEY (kind, target_id, issuer, name)
);
ALTER TABLE organization_forge ADD COLUMN forge_id bigint;
