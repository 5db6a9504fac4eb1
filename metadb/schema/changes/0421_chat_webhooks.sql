-- Adds webhooks for chat services and heartbeats.
ALTER TABLE hook ADD COLUMN service text, ADD COLUMN secret_url text NOT NULL DEFAULT '', ADD COLUMN language text,
	ADD COLUMN database_identity text;
