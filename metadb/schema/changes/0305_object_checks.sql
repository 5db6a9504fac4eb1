-- Eviction notices a changed object, and pushes and `bucket wait` do not rely on one that a request found damaged.
ALTER TABLE object ADD COLUMN etag text, ADD COLUMN suspect boolean NOT NULL DEFAULT false;
