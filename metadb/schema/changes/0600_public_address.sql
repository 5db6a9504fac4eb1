-- A client confirms a public address that the gateways cannot reach.
ALTER TABLE self_probe ADD COLUMN client_seen boolean NOT NULL DEFAULT false;
