-- Records why the disk of a storage daemon is failing.
ALTER TABLE node ADD COLUMN disk_error text NOT NULL DEFAULT '';
