-- after the functions
-- Copies what release 0.3.0 has recorded in rule_tag and rule_manifest. Its gateways still read the original rows.
INSERT INTO rule_referrer (remote_id, name, digest, subject)
SELECT t.remote_id, t.name, split_part(t.reference, '/', 2), split_part(t.reference, '/', 1)
FROM rule_tag t JOIN (SELECT id FROM remote WHERE mode = 2 FOR KEY SHARE) r ON r.id = t.remote_id
WHERE t.reference LIKE '%/%' ON CONFLICT DO NOTHING;

INSERT INTO rule_unsupported (account_id, host, digest, message, expires_at)
SELECT m.account_id, split_part(m.digest, '/', 1), split_part(m.digest, '/', 2), encode(m.bytes, 'escape'), m.expires_at
FROM rule_manifest m WHERE m.media_type = '' ON CONFLICT DO NOTHING;
