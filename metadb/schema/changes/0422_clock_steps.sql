-- Distinguishes a step back from an earlier one whose repairs are still waiting.
ALTER TABLE clock ADD COLUMN latest_from timestamptz;
UPDATE clock SET latest_from = back_from;
