-- Stores the distinct vulnerabilities of each version, and whether a package's summary omits images.
ALTER TABLE version_trust ADD COLUMN distinct_counts integer[];
ALTER TABLE package_security ADD COLUMN images_truncated boolean NOT NULL DEFAULT false;
