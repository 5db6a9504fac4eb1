-- Keepers report the storage daemons that they cannot reach.
ALTER TABLE keeper ADD COLUMN unreached integer[], ADD COLUMN local_nodes integer[],
	ADD COLUMN cut_off boolean NOT NULL DEFAULT false;
