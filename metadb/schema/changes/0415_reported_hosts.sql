-- Storage daemons report the host on which they run.
ALTER TABLE node ADD COLUMN reported_host text COLLATE "C" NOT NULL DEFAULT '',
	ADD COLUMN host_since timestamptz NOT NULL DEFAULT now(), ADD COLUMN host_group integer NOT NULL DEFAULT 0;
