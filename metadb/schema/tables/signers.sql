-- The keys and identities that an account trusts, and the signatures and attestations of versions.
CREATE TABLE signer (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	account_id bigint NOT NULL REFERENCES account,
	name text COLLATE "C" NOT NULL,
	document jsonb NOT NULL,	-- as in the REST API
	revision bigint NOT NULL DEFAULT nextval('policy_stamp'),	-- renewed when the document changes
	updated_at timestamptz NOT NULL DEFAULT now(),
	UNIQUE (account_id, name)
);

CREATE TABLE version_attachment (
	manifest_id bigint PRIMARY KEY,	-- of the attachment
	package_id bigint NOT NULL,
	subject text COLLATE "C" NOT NULL,	-- the digest that it refers to, as ALGORITHM:HEX
	format text COLLATE "C" NOT NULL,	-- bundle, tag, buildkit, notation, other
	predicate_type text,
	state text COLLATE "C" NOT NULL,	-- waiting, verified, untrusted, unsigned, unsupported, failed
	signer_ids bigint[] NOT NULL DEFAULT '{}',
	provenance jsonb,		-- {"builder", "source", "commit"}
	vex jsonb,			-- [{"names", "status", "time", "purls", "signers"}]
	error text,			-- why it has failed or is untrusted
	by_tag boolean NOT NULL DEFAULT false,	-- only a tag such as sha256-HEX.sig attaches it
	checked_with bigint[],		-- the signer revisions behind the result; NULL: no result yet
	claimed_with bigint[]		-- the signer revisions that the running job was given
);
CREATE INDEX version_attachment_subject ON version_attachment (package_id, subject, manifest_id);
