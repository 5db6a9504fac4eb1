-- Records the token that created a token.
ALTER TABLE token ADD COLUMN parent_id bigint;
