-- Adds what a cache needs to serve a tag's previous image, and a missing signature's 404, during an outage.
ALTER TABLE remote_ref ADD COLUMN previous_id bigint, ADD COLUMN absent boolean NOT NULL DEFAULT false;
