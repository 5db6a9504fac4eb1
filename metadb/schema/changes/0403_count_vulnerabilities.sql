-- after the functions
-- Queues background work, so that the keeper fills the columns that the previous script added.
INSERT INTO trust_due (package_id, account_id)
SELECT p.id, p.namespace_id FROM package_security s JOIN package p ON p.id = s.package_id
WHERE p.deleted_at IS NULL AND (s.critical + s.high + s.medium + s.low + s.unknown > 0 OR s.truncated OR s.changed);
INSERT INTO security_change SELECT s.package_id FROM package_security s WHERE s.truncated;
