-- A remote's registry may serve its API below a path.
ALTER TABLE remote ADD COLUMN api_prefix text;
