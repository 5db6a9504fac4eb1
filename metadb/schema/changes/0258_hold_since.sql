-- Records when a held image began to run.
ALTER TABLE retention_hold ADD COLUMN since timestamptz;
