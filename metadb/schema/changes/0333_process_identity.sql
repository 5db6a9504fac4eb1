-- Gateways and keepers report their name, host and start time.
ALTER TABLE secret_process ADD COLUMN keeper boolean, ADD COLUMN label text, ADD COLUMN host text,
	ADD COLUMN started_at timestamptz;
