-- Lets gateways remember the verdicts of versions with many indexes.
CREATE TABLE graph_stamp (
	package_id bigint NOT NULL,
	id bigint NOT NULL,
	stamp bigint NOT NULL,
	PRIMARY KEY (package_id, id)
);
CREATE INDEX digest_block_age ON digest_block (account_id, created_at);
