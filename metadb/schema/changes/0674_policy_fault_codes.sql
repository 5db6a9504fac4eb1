-- after the functions
-- Only the replaced functions called it.
DROP FUNCTION IF EXISTS policy_resolve;
UPDATE schema_state SET found = schema_digest(part) WHERE part = 'functions';
