-- after the functions
-- Only the replaced functions called these.
DROP FUNCTION IF EXISTS alias_violations, exceptions_grace, image_exceptions, policy_with_grace, reclassified_until,
	upgrade_grace_active, upgrade_grace_end, upgrade_grace_of, upgrade_grace_undone, version_vex, violation_effect;
UPDATE schema_state SET found = schema_digest(part) WHERE part = 'functions';
