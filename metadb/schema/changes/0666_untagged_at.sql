-- A restore gives a tag to its last holder.
ALTER TABLE manifest ADD COLUMN untagged_at timestamptz;
