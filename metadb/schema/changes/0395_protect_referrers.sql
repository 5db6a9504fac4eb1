-- An upgraded registry keeps deleting referrers immediately, because scripts may revoke signatures that way.
CREATE TABLE retention_default (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	protect_referrers boolean NOT NULL
);
INSERT INTO retention_default (protect_referrers) VALUES (false);
