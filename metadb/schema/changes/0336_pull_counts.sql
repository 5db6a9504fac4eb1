-- Counts the downloads of an image's parts separately, so that a pull of a multi-platform image counts once.
ALTER TABLE download_package ADD COLUMN parts bigint NOT NULL DEFAULT 0;
ALTER TABLE download_package_day ADD COLUMN parts bigint NOT NULL DEFAULT 0;
