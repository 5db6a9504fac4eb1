-- Adds the type vex_copy.
CREATE TYPE vex_copy AS (manifest_id bigint, hash bytea, retracts boolean, pushed_at timestamptz);
