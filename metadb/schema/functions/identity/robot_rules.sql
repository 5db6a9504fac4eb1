-- The rules that let an issuer's workloads pull as a robot.
--
-- Each rule has a read-only token of its robot, whose secret nobody knows. The bearer tokens of /token name that row,
-- so a login writes nothing, and revoking the row ends them. A rule exists as long as its token is not revoked: it
-- disappears with its robot, and an owner of the robot can revoke it as a delegation.

CREATE OR REPLACE FUNCTION robot_rules_of(p_issuer bigint)
RETURNS TABLE (ordinal integer, match json, robot text, token_id bigint, account_id bigint)
LANGUAGE sql STABLE AS $$
	SELECT r.ordinal, r.match, a.login COLLATE "default", t.id, a.id
	FROM issuer_robot_rule r JOIN token t ON t.id = r.token_id JOIN account a ON a.id = t.account_id
	WHERE r.issuer_id = p_issuer AND t.revoked_at IS NULL AND a.deleted_at IS NULL
$$;

-- An issuer's rules of both kinds, in the order in which they were saved.
CREATE OR REPLACE FUNCTION issuer_rules(p_issuer bigint) RETURNS json LANGUAGE sql STABLE AS $$
	SELECT coalesce(json_agg(u.rule ORDER BY u.place, u.ordinal), '[]') FROM (
		SELECT e.rule, e.place, 0 AS ordinal
		FROM issuer i, json_array_elements(i.rules::json) WITH ORDINALITY e(rule, place) WHERE i.id = p_issuer
		UNION ALL
		SELECT json_build_object('match', r.match, 'robot', r.robot),
			r.ordinal - row_number() OVER (ORDER BY r.ordinal), r.ordinal
		FROM robot_rules_of(p_issuer) r) u
$$;

-- Whether every token that satisfies p_old also satisfies p_new. Patterns are compared as text, so the result can be
-- false although they do.
CREATE OR REPLACE FUNCTION match_includes(p_new jsonb, p_old jsonb) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT bool_and(p_old ? c.key AND ('[]' || c.value) @> ('[]' || (p_old -> c.key))) FROM jsonb_each(p_new) c
$$;

-- Replaces an issuer's robot rules with p_rules, an array of {ordinal, match, robot}; NULL keeps them. Unless p_renew
-- is set, a rule takes over the token of an old rule that it includes, so that running pulls continue. The tokens of a
-- disabled issuer are expired. The caller has locked the issuer's row.
CREATE OR REPLACE FUNCTION robot_rules_set(who actor, p_issuer issuer, p_rules json, p_renew boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	w record;
	robot_id bigint;
	chosen bigint;
	kept bigint[] := '{}';
BEGIN
	FOR w IN SELECT * FROM json_to_recordset(coalesce(p_rules,
			(SELECT json_agg(r) FROM robot_rules_of(p_issuer.id) r)))
		AS x(ordinal integer, match json, robot text)
	LOOP
		-- The lock serializes this with the robot's deletion, which revokes its tokens.
		SELECT a.id INTO robot_id FROM account a
		WHERE a.login = w.robot AND a.kind = :ACCOUNT_ROBOT AND a.deleted_at IS NULL FOR SHARE;
		IF NOT FOUND THEN
			RAISE EXCEPTION 'no such robot' USING ERRCODE = 'PH404';
		END IF;
		SELECT r.token_id INTO chosen FROM robot_rules_of(p_issuer.id) r
		WHERE NOT p_renew AND r.account_id = robot_id AND r.token_id <> ALL (kept)
		AND match_includes(w.match::jsonb, r.match::jsonb)
		ORDER BY r.match::jsonb = w.match::jsonb DESC, r.ordinal LIMIT 1;
		IF NOT FOUND THEN
			-- With this last_used_at, no gateway ever records a use.
			INSERT INTO token (account_id, kind, hash, hint, scopes, issuer_id, creator_id, last_used_at,
				expires_at)
			VALUES (robot_id, :TOKEN_ROBOT, uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid()),
				'', :SCOPE_READ_PACKAGES, p_issuer.id, who.account_id, 'infinity',
				CASE WHEN NOT p_issuer.enabled THEN now() END)
			RETURNING id INTO chosen;
		END IF;
		INSERT INTO issuer_robot_rule (token_id, issuer_id, ordinal, match)
		VALUES (chosen, p_issuer.id, w.ordinal, w.match)
		ON CONFLICT (token_id) DO UPDATE SET ordinal = w.ordinal, match = w.match;
		kept := kept || chosen;
	END LOOP;
	WITH gone AS (DELETE FROM issuer_robot_rule r WHERE r.issuer_id = p_issuer.id AND r.token_id <> ALL (kept)
		RETURNING r.token_id)
	UPDATE token SET revoked_at = now() WHERE id IN (SELECT token_id FROM gone) AND revoked_at IS NULL;
END $$;
