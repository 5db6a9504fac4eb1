-- Records steps of the clock and shutdowns, and the account that last renewed each hold.
CREATE TABLE clock (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	seen_at timestamptz NOT NULL DEFAULT now(),
	tolerance interval NOT NULL DEFAULT '1 hour',
	gap_from timestamptz,
	gap_to timestamptz,
	paused_until timestamptz NOT NULL DEFAULT 'epoch',
	back_from timestamptz,
	back_to timestamptz,
	accepted boolean NOT NULL DEFAULT false,
	repair integer,
	repair_page bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 50);
INSERT INTO clock (seen_at, paused_until) SELECT coalesce((SELECT max(beat_at) FROM keeper), now()),
	coalesce((SELECT least(seen_at, now() + interval '7 days') FROM retention_place
		WHERE seen_at > now() + interval '1 minute'), 'epoch');
ALTER TABLE retention_hold ADD COLUMN renewer_id bigint;
