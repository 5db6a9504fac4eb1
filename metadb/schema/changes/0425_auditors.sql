-- Adds the auditor role.
ALTER TABLE account ADD COLUMN auditor boolean NOT NULL DEFAULT false,
	ADD COLUMN auditor_mapped boolean NOT NULL DEFAULT false;
ALTER TABLE group_mapping DROP CONSTRAINT group_mapping_organization_id_fkey;
