-- Gateways and keepers report their version.
ALTER TABLE secret_process ADD COLUMN version text;
