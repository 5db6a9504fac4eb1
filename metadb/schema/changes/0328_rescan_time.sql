-- Records the time of a scan that repeated the previous result.
ALTER TABLE version_scan ADD COLUMN repeated_at timestamptz;
