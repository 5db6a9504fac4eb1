-- Records when an issuer's users may have received new subjects.
ALTER TABLE issuer_sign_in ADD COLUMN subjects_since timestamptz NOT NULL DEFAULT 'epoch';
