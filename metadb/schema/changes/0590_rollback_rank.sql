-- An image keeps the rank that a rollback gave it after the tag has moved on.
ALTER TABLE tag_loss ADD COLUMN tagged_at timestamptz;
