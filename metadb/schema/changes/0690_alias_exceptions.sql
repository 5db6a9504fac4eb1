-- Records the policy exceptions that followed a package away from a former name.
ALTER TABLE package_alias ADD COLUMN exceptions text[] NOT NULL DEFAULT '{}';
