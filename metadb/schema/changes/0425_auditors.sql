-- Adds the auditor role.
ALTER TABLE account ADD COLUMN auditor boolean NOT NULL DEFAULT false,
	ADD COLUMN auditor_mapped boolean NOT NULL DEFAULT false;
