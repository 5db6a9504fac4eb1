-- Stores the distinct vulnerabilities of each version, and what a package's summary omits.
ALTER TABLE version_trust ADD COLUMN distinct_counts integer[];
ALTER TABLE package_security ADD COLUMN images_truncated boolean NOT NULL DEFAULT false;
ALTER TABLE package_findings ADD COLUMN component_counts integer[];
