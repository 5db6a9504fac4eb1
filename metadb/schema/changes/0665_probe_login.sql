-- The probe logs in and pulls, and each route accepts its credential once.
ALTER TABLE self_probe_attempt ADD COLUMN routes text[] NOT NULL DEFAULT '{}';
