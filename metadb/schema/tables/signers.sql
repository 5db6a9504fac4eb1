-- The keys and identities that an account trusts, and the signatures and attestations of versions.
CREATE TABLE signer (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	account_id bigint NOT NULL REFERENCES account,
	name text COLLATE "C" NOT NULL,
	document jsonb NOT NULL,	-- as in the REST API
	revision bigint NOT NULL DEFAULT nextval('policy_stamp'),	-- renewed when the document changes
	updated_at timestamptz NOT NULL DEFAULT now(),
	default_source jsonb,	-- added to the document's `source` if that names no repository or owner
	unrestricted_revision bigint,	-- the revision that had no default_source, until the document changes
	rejected_image text,	-- PACKAGE@DIGEST with a signature that only that revision accepted
	UNIQUE (account_id, name)
);
CREATE INDEX signer_rejecting ON signer (id) WHERE rejected_image IS NOT NULL;

CREATE TABLE version_attachment (
	manifest_id bigint PRIMARY KEY,	-- of the attachment
	package_id bigint NOT NULL,
	subject text COLLATE "C" NOT NULL,	-- the digest that it refers to, as ALGORITHM:HEX
	format text COLLATE "C" NOT NULL,	-- bundle, tag, buildkit, notation, other
	predicate_type text,
	state text COLLATE "C" NOT NULL,	-- waiting, verified, untrusted, unsigned, unsupported, failed
	signer_ids bigint[] NOT NULL DEFAULT '{}',
	provenance jsonb,		-- {"builder", "source", "commit"}
	vex jsonb,			-- [{"names", "status", "time", "purls", "signers", "document"}]
	error text,			-- why it has failed or is untrusted
	by_tag boolean NOT NULL DEFAULT false,	-- only a tag such as sha256-HEX.sig attaches it
	checked_with bigint[],		-- the signer revisions behind the result; NULL: no result yet
	claimed_with bigint[]		-- the signer revisions that the running job was given
);
CREATE INDEX version_attachment_state ON version_attachment (package_id, subject, state, manifest_id);
CREATE INDEX version_attachment_verified
	ON version_attachment (package_id, subject, predicate_type COLLATE "C", signer_ids, manifest_id)
	WHERE state = 'verified';
CREATE INDEX version_attachment_tagged ON version_attachment (package_id, subject) WHERE by_tag;

-- The exceptions or the retractions of a verified OpenVEX document, for one signer and digest: see trust/vex.sql.
CREATE TABLE vex_document (
	manifest_id bigint NOT NULL,	-- of the attachment, which may have been purged
	hash bytea NOT NULL,		-- equal for all copies
	signer_id bigint NOT NULL,
	subject text COLLATE "C" NOT NULL,
	retracts boolean NOT NULL,	-- the statuses are other than not_affected and fixed
	pushed_at timestamptz NOT NULL,	-- of the first copy
	size integer NOT NULL,		-- the number of statements
	package_id bigint,		-- of exceptions, while they are attached
	statements jsonb,		-- [{"names", "time", "purls"}]; NULL for a version below the subject
	names text[],			-- an index of the statements: all their names,
	places integer[],		-- and the position of the statement that has each
	PRIMARY KEY (manifest_id, hash, signer_id, subject)
);
CREATE INDEX vex_document_signer ON vex_document (signer_id, subject, retracts, hash);
CREATE INDEX vex_document_attached ON vex_document (package_id, subject, signer_id, hash) WHERE package_id IS NOT NULL;
