-- after the functions
-- Records the external names that equal an imported account's login, which release 0.6.0 omitted. An import from Harbor
-- left records of its users, and `sync` created accounts without an actor or a client address.
INSERT INTO account_identity (subject, account_id)
SELECT a.login, a.id FROM account a
WHERE a.kind = 1 AND a.deleted_at IS NULL AND NOT a.site_admin AND (a.id::text, a.login) IN (
	SELECT r.value, lower(substring(r.key FROM '^person \d+ (.*)')) FROM import_record r WHERE r.key LIKE 'person %'
	UNION ALL
	SELECT l.namespace_id::text, l.detail ->> 'login' FROM audit l
	WHERE l.action = 'user.create' AND l.actor_id IS NULL AND l.remote IS NULL)
AND NOT EXISTS (SELECT FROM account_identity i WHERE i.account_id = a.id AND i.issuer_id IS NULL
	AND translate(split_part(i.subject, '@', 1), '._ ', '---') = a.login)
ON CONFLICT DO NOTHING;
