-- Revokes single tokens, together with those that were derived from them.
--
-- Whoever had a token may have used it to create others, so token_revoke() follows token.parent_id. It passes through
-- expired and revoked tokens, and through those of other accounts. Signing out and replacing a token call token_end()
-- instead, and the token can still be revoked later.

-- Revokes only this token, and adds p_detail to the audit event. Returns false if it was already revoked.
CREATE OR REPLACE FUNCTION token_end(who actor, p_id bigint, p_detail jsonb) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	t token;
BEGIN
	UPDATE token SET revoked_at = now() WHERE id = p_id AND revoked_at IS NULL RETURNING * INTO t;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM record(who, 'token.revoke', token_home(t.account_id, t.repository_id), NULL,
		jsonb_build_object('token', t.id, 'account', t.account_id, 'kind', t.kind) || p_detail);
	RETURN true;
END $$;

-- Revokes a token and, with p_cascade, its descendants of the same account, except p_spared and those below it.
-- Returns the tokens that it revoked, and the descendants that remain valid.
--
-- token_make() holds a lock on the parent. Each generation is therefore revoked before the next one is read: a
-- concurrent creation has either committed by then, or is refused.
CREATE OR REPLACE FUNCTION token_revoke(who actor, p_id bigint, p_cascade boolean, p_spared bigint, p_detail jsonb)
RETURNS TABLE (id bigint, revoked boolean) LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
	owner bigint := (SELECT k.account_id FROM token k WHERE k.id = p_id);
	parents bigint[] := ARRAY[p_id];
	children bigint[];
	t token;
BEGIN
	IF token_end(who, p_id, p_detail) THEN
		RETURN QUERY SELECT p_id, true;
	END IF;
	WHILE cardinality(parents) > 0 LOOP
		children := '{}';
		FOR t IN SELECT * FROM token c WHERE c.parent_id = ANY (parents) ORDER BY c.id LOOP
			id := t.id;
			revoked := p_cascade AND t.account_id = owner AND t.id IS DISTINCT FROM p_spared;
			IF t.id IS DISTINCT FROM p_spared THEN
				children := array_append(children, t.id);
			END IF;
			CONTINUE WHEN t.revoked_at IS NOT NULL OR t.expires_at <= now();
			PERFORM token_end(who, t.id, jsonb_build_object('reason', 'derived', 'derived_from', p_id))
			WHERE revoked;
			RETURN NEXT;
		END LOOP;
		parents := children;
	END LOOP;
END $$;

-- Describes the newest 1,000 of these tokens. It omits their limits and repositories, which the reader may not know.
CREATE OR REPLACE FUNCTION token_summaries(p_ids bigint[]) RETURNS json LANGUAGE sql STABLE AS $$
	SELECT coalesce(json_agg(s), '[]') FROM (
		SELECT t.id, CASE t.kind WHEN :TOKEN_PERSONAL THEN 'personal' WHEN :TOKEN_ROBOT THEN 'robot'
				WHEN :TOKEN_WORKFLOW THEN 'workflow' ELSE 'codespace' END AS kind,
			(SELECT a.login FROM account a WHERE a.id = t.account_id), t.note, t.hint AS token_last_eight
		FROM token t WHERE t.id = ANY (p_ids) ORDER BY t.id DESC LIMIT 1000) s
$$;

-- Revokes a token of this account and kind (NULL: any), and describes its descendants. The actor's own token is spared,
-- so that a replacement can revoke the token that created it. Returns no row if there was nothing to revoke.
CREATE OR REPLACE FUNCTION token_revocation(who actor, p_account bigint, p_kind smallint, p_id bigint,
	p_cascade boolean)
RETURNS TABLE (revoked json, revoked_count integer, remaining json, remaining_count integer) LANGUAGE plpgsql AS $$
DECLARE
	ended bigint[];
	kept bigint[];
BEGIN
	SELECT array_agg(r.id) FILTER (WHERE r.revoked), coalesce(array_agg(r.id) FILTER (WHERE NOT r.revoked), '{}')
	INTO ended, kept FROM token_revoke(who, (SELECT t.id FROM token t WHERE t.id = p_id
		AND t.account_id = coalesce(p_account, t.account_id) AND t.kind = coalesce(p_kind, t.kind)),
		p_cascade, who.token_id, '{}') r;
	ended := array_remove(ended, p_id);
	RETURN QUERY SELECT token_summaries(ended), cardinality(ended), token_summaries(kept), cardinality(kept)
	WHERE ended IS NOT NULL;
END $$;

-- Revokes a token of this account and one of these kinds (NULL: any), or signs a session out. Returns false if there
-- was nothing to revoke.
CREATE OR REPLACE FUNCTION token_take_back(who actor, owner bigint, kinds smallint[], which bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	t token := (SELECT k FROM token k WHERE k.id = which AND k.account_id = coalesce(owner, k.account_id)
		AND coalesce(k.kind = ANY (kinds), true));
BEGIN
	IF t.kind = :TOKEN_SESSION THEN
		RETURN token_end(who, t.id, '{}');
	END IF;
	RETURN EXISTS (SELECT FROM token_revoke(who, t.id, true, who.token_id, '{}') r WHERE r.revoked);
END $$;

-- Revokes leaked tokens; anyone who presents a token may do so. Returns the rows of token_revoke().
CREATE OR REPLACE FUNCTION tokens_revoke_exposed(who actor, p_hashes bytea[])
RETURNS TABLE (id bigint, revoked boolean) LANGUAGE sql AS $$
	SELECT r.id, bool_or(r.revoked)
	FROM (SELECT k.id, k.hint FROM token k WHERE k.hash = ANY (p_hashes) AND k.kind <> :TOKEN_SESSION
			ORDER BY k.id OFFSET 0) t,
		token_revoke(who, t.id, true, NULL,
			jsonb_build_object('token_last_eight', t.hint, 'reason', 'exposed')) r
	GROUP BY r.id
$$;
