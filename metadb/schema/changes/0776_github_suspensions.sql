-- Sync records the users whom GitHub has suspended, so that no sign-in unblocks them.
ALTER TABLE github_organization ADD COLUMN suspended text[] NOT NULL DEFAULT '{}';
