-- Adds rule_tag.verify and the tables rule_referrer and rule_unsupported.
ALTER TABLE rule_tag ADD COLUMN verify boolean NOT NULL DEFAULT false;

CREATE TABLE rule_referrer (
	remote_id bigint NOT NULL REFERENCES remote ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,
	digest text COLLATE "C" NOT NULL,
	subject text COLLATE "C" NOT NULL,
	pending boolean NOT NULL DEFAULT false,
	PRIMARY KEY (remote_id, name, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX rule_referrer_subject ON rule_referrer (remote_id, name, subject);

CREATE TABLE rule_unsupported (
	account_id bigint NOT NULL REFERENCES account ON DELETE CASCADE,
	host text COLLATE "C" NOT NULL,
	digest text COLLATE "C" NOT NULL,
	message text NOT NULL,
	expires_at timestamptz NOT NULL DEFAULT now() + interval '7 days',
	PRIMARY KEY (account_id, host, digest)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
