-- A cache does not prune the tags that it last confirmed under another URL.
ALTER TABLE remote_ref ADD COLUMN former_url text;
