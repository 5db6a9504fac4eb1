-- Marks the signing keys that an operator has replaced, so that no step of the clock makes them valid again.
ALTER TABLE signing_key ADD COLUMN replaced boolean NOT NULL DEFAULT false;
