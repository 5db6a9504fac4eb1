-- Records when a finding reached each severity and when it got a fix.
ALTER TABLE finding ADD COLUMN reached_at timestamptz[];
