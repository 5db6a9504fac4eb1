-- A package stops serving a blob with the last live version that uses it.
ALTER TABLE package_blob ADD COLUMN withdrawn boolean;
