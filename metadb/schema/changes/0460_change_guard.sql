-- Adds the type of change_guard()'s arguments.
CREATE TYPE guarded_object AS (id bigint, owner text, name text, role integer);
