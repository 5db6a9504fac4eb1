-- Records failed runs of `packhouse backup`.
CREATE TABLE IF NOT EXISTS backup_failure (lacks_layers boolean PRIMARY KEY);
