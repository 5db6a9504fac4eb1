-- Lists tokens, and finds a leaked token by its last eight characters.

-- Lists tokens, newest first. With its_hint, it lists those that end with these characters, including revoked ones.
-- Otherwise it lists personal and robot tokens, or those of one kind. its_state: active, expired or suspended. unused:
-- not used since this time. With `within`, it examines that many tokens and returns the next cursor in go_on (NULL at
-- the end). Without it, `total` is their number, up to `counted`. Both are in a last row that has no id.
CREATE OR REPLACE FUNCTION tokens_search(of_account bigint, of_kind smallint, its_hint text, its_state text,
	unused timestamptz, past bigint, skip bigint, most bigint, within bigint, counted bigint)
RETURNS TABLE (id bigint, go_on bigint, total bigint) LANGUAGE plpgsql STABLE SET enable_sort = off SET
enable_bitmapscan = off AS $$
DECLARE
	-- A condition with a NULL value is itself NULL, so concat_ws() omits it.
	walk text := concat_ws(' AND ',
		CASE WHEN its_hint IS NOT NULL THEN 't.hint <> '''' AND t.hint = ' || quote_literal(its_hint)
		WHEN of_kind IN (:TOKEN_WORKFLOW, :TOKEN_CODESPACE) THEN 't.kind IN (3, 4) AND t.revoked_at IS NULL'
		ELSE 't.kind IN (1, 2) AND t.revoked_at IS NULL'
			' AND t.id <> ALL (ARRAY(SELECT r.token_id FROM issuer_robot_rule r))' END,
		't.kind = ' || of_kind, 't.account_id = ' || of_account, 't.id < ' || past);
	suspended text := '((SELECT a.suspended_at FROM account a WHERE a.id = t.account_id) IS NOT NULL'
		' OR NOT token_enabled(t.kind, t.account_id, t.creator_id, t.repository_id)'
		|| (SELECT CASE WHEN NOT site_has_limits(p) THEN ')'
			ELSE ' OR coalesce(token_site_deadline(t) <= now(), false))' END FROM sign_in_policy p);
	expiry text := (SELECT CASE WHEN p.max_token_lifetime IS NULL THEN 't.expires_at' ELSE 'token_expiry(t)' END
		FROM sign_in_policy p);
	also text := concat_ws(' AND ', 'true', CASE its_state
		WHEN 'expired' THEN expiry || ' <= now()'
		WHEN 'suspended' THEN suspended
		WHEN 'active' THEN 'coalesce(' || expiry || ' > now(), true) AND t.revoked_at IS NULL AND NOT '
			|| suspended END,
		'coalesce(t.last_used_at, t.created_at) < ' || quote_literal(unused));
	found bigint := 0;
	r token;
BEGIN
	FOR r.id IN EXECUTE format('SELECT t.id FROM (SELECT * FROM token t WHERE %s ORDER BY t.id DESC LIMIT %s) t'
			' WHERE %s OFFSET %s LIMIT %s', walk, coalesce(within::text, 'ALL'), also, skip, most + 1) LOOP
		IF found = most THEN
			go_on := id;
			EXIT;
		END IF;
		id := r.id;
		found := found + 1;
		RETURN NEXT;
	END LOOP;
	IF within IS NULL THEN
		EXECUTE format('SELECT count(*) FROM (SELECT FROM token t WHERE %s LIMIT %s) n',
			walk, counted) INTO total;
	ELSIF go_on IS NULL THEN	-- the scan may have stopped before the last token
		EXECUTE format('SELECT t.id FROM token t WHERE %s ORDER BY t.id DESC LIMIT 1 OFFSET %s',
			walk, within - 1)
		INTO go_on;
	END IF;
	id := NULL;
	RETURN NEXT;
END $$;
