-- Keepers no longer set this column, which the previous release still reads.
ALTER TABLE keeper ALTER fenced SET DEFAULT true;
