-- Records when policies were created and changed, and when packages came under them. Existing policies get the grace
-- period of this upgrade. Their earlier history is unknown, so they count from the time at which they were enforced.
ALTER TABLE policy ADD COLUMN created_at timestamptz NOT NULL DEFAULT now(),
	ADD COLUMN changed_at timestamptz NOT NULL DEFAULT now(),
	ADD COLUMN upgraded_at timestamptz,
	ADD COLUMN grace_ended boolean NOT NULL DEFAULT false;
UPDATE policy SET created_at = coalesce(enforced_since, now()), changed_at = coalesce(enforced_since, now()),
	upgraded_at = now();
ALTER TABLE package ADD COLUMN moved_at timestamptz, ADD COLUMN covered_at timestamptz;
