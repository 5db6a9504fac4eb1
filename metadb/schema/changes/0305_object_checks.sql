-- Eviction notices a changed object, and pushes and `bucket wait` do not rely on one that a request found damaged.
ALTER TABLE object ADD COLUMN etag text, ADD COLUMN suspect boolean NOT NULL DEFAULT false;
-- A damaged object brings the periodic listing forward.
ALTER TABLE bucket_state ADD COLUMN list_at timestamptz NOT NULL DEFAULT '-infinity';
