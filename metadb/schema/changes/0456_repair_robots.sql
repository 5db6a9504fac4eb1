-- after the functions
-- Repairs what a request could leave while an account or repository was being renamed or deleted: live robots of
-- deleted organizations, robots with a former login of theirs, and roles that no request can name any more.
WITH closed AS (
	UPDATE account r SET deleted_at = now() FROM account o
	WHERE o.id = r.organization_id AND r.deleted_at IS NULL AND o.deleted_at IS NOT NULL
	RETURNING r.id, r.organization_id),
revoked AS (UPDATE token SET revoked_at = now() WHERE revoked_at IS NULL AND account_id IN (SELECT id FROM closed))
INSERT INTO audit (action, namespace_id, detail)
SELECT 'robot.delete', organization_id, jsonb_build_object('robot', id) FROM closed;

-- If another robot has the name, this one becomes NAME-2, NAME-3 and so on.
DO $$
DECLARE
	r record;
	unused text;
	n integer;
BEGIN
	FOR r IN SELECT a.id, a.organization_id, split_part(a.login, '+', 2) AS name, o.login || '+' AS prefix
		FROM account a JOIN account o ON o.id = a.organization_id
		WHERE a.deleted_at IS NULL AND split_part(a.login, '+', 1) <> o.login ORDER BY a.id FOR NO KEY UPDATE
	LOOP
		unused := r.name;
		n := 1;
		WHILE EXISTS (SELECT FROM account a WHERE a.login = r.prefix || unused AND a.deleted_at IS NULL) LOOP
			n := n + 1;
			unused := rtrim(left(r.name, 38 - length(n::text)), '-') || '-' || n;
		END LOOP;
		UPDATE account a SET login = r.prefix || unused, updated_at = now() WHERE a.id = r.id;
		INSERT INTO audit (action, namespace_id, detail)
		VALUES ('robot.change', r.organization_id, jsonb_build_object('robot', r.id, 'name', unused));
	END LOOP;
END $$;

-- The keeper removes the rows of accounts that are closing, and of repositories that are releasing.
DELETE FROM team_member g USING account a WHERE a.id = g.account_id AND a.deleted_at IS NOT NULL;
DELETE FROM repository_grant g USING account a WHERE a.id = g.account_id AND a.deleted_at IS NOT NULL;
DELETE FROM package_role g USING account a WHERE a.id = g.robot_id AND a.deleted_at IS NOT NULL;
DELETE FROM package_grant g USING account a WHERE a.id = g.account_id AND a.deleted_at IS NOT NULL AND NOT a.closing;
DELETE FROM repository_grant g USING repository r WHERE r.id = g.repository_id AND r.deleted_at IS NOT NULL;
DELETE FROM package_actions g USING repository r
WHERE r.id = g.repository_id AND r.deleted_at IS NOT NULL AND NOT r.releasing;
DELETE FROM package_codespace g USING repository r
WHERE r.id = g.repository_id AND r.deleted_at IS NOT NULL AND NOT r.releasing;
