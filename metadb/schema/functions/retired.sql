-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

-- Called by keepers of release 0.4.0, for which a rejected key must not look like a retired disk (status 3).
CREATE OR REPLACE FUNCTION node_announce_key(its_uuid uuid, its_name text, its_zone text, its_control text,
	its_bulk text, its_incarnation bigint, total bigint, used bigint, fenced boolean, its_key bytea,
	its_next bytea, OUT status smallint, OUT node_id integer)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT e.status, e.node_id INTO status, node_id FROM node_enroll(its_uuid, its_name, its_zone,
		its_control, its_bulk, its_incarnation, total, used, fenced, its_key, its_next, true) e;
	IF status = 4 THEN
		RAISE 'the key of storage daemon % is revoked or may not enroll', its_name;
	END IF;
END $$;

-- Finds manifests by tag, or by digest if the tag is NULL. violates_policy: manifest_refusal() must be consulted.
CREATE OR REPLACE FUNCTION find_manifests(p_packages bigint[], p_tags text[], p_algorithms smallint[],
	p_digests bytea[])
RETURNS TABLE (ord bigint, id bigint, algorithm smallint, digest bytea, kind smallint, media_type text, size integer,
	violates_policy boolean)
LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT q.ord, m.id, m.algorithm, m.digest, m.kind, m.media_type, m.size, m.refused_from <= now()
	FROM unnest(p_packages, p_tags, p_algorithms, p_digests)
		WITH ORDINALITY AS q(package_id, tag, algorithm, digest, ord)
	CROSS JOIN LATERAL (
		SELECT manifest.* FROM (SELECT tag.manifest_id FROM tag
			WHERE tag.package_id = q.package_id AND tag.name = q.tag LIMIT 1) t
		CROSS JOIN LATERAL (SELECT * FROM manifest
			WHERE manifest.id = t.manifest_id LIMIT 1) manifest
		UNION ALL
		SELECT manifest.* FROM manifest WHERE manifest.package_id = q.package_id
		AND manifest.algorithm = q.algorithm AND manifest.digest = q.digest
		LIMIT 1) m
	WHERE m.deleted_at IS NULL;
END $$;

CREATE OR REPLACE FUNCTION find_blobs(p_packages bigint[], p_algorithms smallint[], p_digests bytea[],
	p_with_chunks boolean[])
RETURNS TABLE (ord bigint, gen bigint, size bigint, lost boolean, cold boolean, chunks bytea)
LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT q.ord, b.gen, b.size, b.lost_at IS NOT NULL, b.cold,
		CASE WHEN q.wanted AND b.size <= 67108864 THEN chunk_list(b.gen) END
	FROM unnest(p_packages, p_algorithms, p_digests, p_with_chunks)
		WITH ORDINALITY AS q(package_id, algorithm, digest, wanted, ord)
	CROSS JOIN LATERAL (SELECT FROM package_blob l WHERE l.package_id = q.package_id
		AND l.algorithm = q.algorithm AND l.digest = q.digest AND l.deleted_at IS NULL
		LIMIT 1) l
	CROSS JOIN LATERAL (SELECT * FROM blob
		WHERE blob.algorithm = q.algorithm AND blob.digest = q.digest LIMIT 1) b;
END $$;

-- Keepers of release 0.4.0 would delete changes that the authorization cache still needs.
CREATE OR REPLACE FUNCTION rights_changes_forget(before xid8) RETURNS xid8 LANGUAGE sql AS $$
	SELECT before FROM rights_changes_prune(50000)
$$;

CREATE OR REPLACE FUNCTION downloads_fold(most integer) RETURNS bigint LANGUAGE sql AS $$
	SELECT least(a.counted, most) FROM downloads_aggregate(most, NULL) a
$$;

CREATE OR REPLACE FUNCTION trust_process(p_due trust_due) RETURNS void LANGUAGE sql AS $$
	SELECT trust_evaluate(p_due)
$$;

CREATE OR REPLACE FUNCTION trust_turn(p_account_id bigint, p_urgent boolean) RETURNS void LANGUAGE sql AS $$
	SELECT trust_run_turn(p_account_id, p_urgent)
$$;

CREATE OR REPLACE FUNCTION trust_step(p_background boolean) RETURNS boolean LANGUAGE sql AS $$
	SELECT t.worked OR n.more FROM trust_next_turn(p_background) n, trust_run_turn(n.account_id, n.urgent) t
$$;

CREATE OR REPLACE FUNCTION page_sorted(p_query package_query, p_text text, p_word text, p_id bigint, p_limit bigint,
	p_scan bigint, p_sort text, p_public boolean, OUT ids bigint[], OUT next_id bigint, OUT next_word text)
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE s(state) AS (SELECT ranking_step($1, $2, $3, $4, $5, $7, $8, NULL)
		UNION ALL SELECT ranking_step($1, $2, $3, $4, $5, $7, $8, state) FROM s WHERE state ->> 'next' <> '')
	SELECT * FROM page_ranked($1, $2, $3, $4, $5, $6, (SELECT state FROM s WHERE state ->> 'next' IS NULL))
$$;

CREATE OR REPLACE FUNCTION tag_matching(p_package bigint, p_patterns text[]) RETURNS text LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN (SELECT min(tag_matching(p_package, p, '{}')) FROM unnest(p_patterns) p);
END $$;

-- Release 0.4.0 reports an excluded tag as immutable.
CREATE OR REPLACE FUNCTION tag_rules(in_package bigint)
RETURNS TABLE (rule text, pattern text, of_package boolean) LANGUAGE sql STABLE ROWS 5 AS $$
	SELECT r.rule, r.pattern, r.of_package FROM immutable_rules($1) r
$$;

-- A document without rules, whose protected and immutable tags have neither exclusions nor package patterns.
CREATE OR REPLACE FUNCTION retention_safeguards(p_document jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE STRICT AS $$
	SELECT jsonb_object_agg(list, ARRAY(SELECT substring(e FROM '[^:]*$')
		FROM jsonb_array_elements_text($1 -> list) e WHERE NOT starts_with(e, '!')))
	FROM unnest(ARRAY['fixed_tags', 'protect']) list
$$;

-- Release 0.4.0 cannot parse exclusions or package patterns. If either document has one, that release gets no rules
-- from both, because omitting a single rule would expose its images to later rules.
CREATE OR REPLACE FUNCTION retention_documents(in_package bigint, OUT own text, OUT its_owner text, OUT stamp text,
	OUT moment bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT i.own, i.its_owner, i.stamp, i.moment INTO own, its_owner, stamp, moment FROM retention_inputs($1) i;
	IF jsonb_build_array(own::jsonb, its_owner::jsonb) @? '$[*] ? (exists(@.rules.packages)
		|| @.rules.tags like_regex "!" || @.protect like_regex "[!:]" || @.fixed_tags like_regex "[!:]")' THEN
		own := retention_safeguards(own::jsonb);
		its_owner := retention_safeguards(its_owner::jsonb);
	END IF;
END $$;

CREATE OR REPLACE FUNCTION dashboard_state(p_scope read_scope, p_namespace bigint) RETURNS jsonb
LANGUAGE sql STABLE AS $$
	WITH RECURSIVE s(state) AS (SELECT dashboard_step($1, $2, NULL)
		UNION ALL SELECT dashboard_step($1, $2, state) FROM s WHERE state ->> 'next' <> '')
	SELECT state FROM s WHERE state ->> 'next' IS NULL
$$;

CREATE OR REPLACE FUNCTION dashboard_days(p_scope read_scope, p_namespace bigint, OUT packages bigint, OUT days jsonb)
LANGUAGE sql STABLE AS $$ SELECT (s -> 'packages')::bigint, dashboard_history(s) FROM dashboard_state($1, $2) s $$;

CREATE OR REPLACE FUNCTION dashboard_pushes(p_scope read_scope, p_namespace bigint, p_limit integer) RETURNS jsonb
LANGUAGE sql STABLE AS $$ SELECT dashboard_tags($1, dashboard_state($1, $2)) $$;

CREATE OR REPLACE FUNCTION dashboard(p_account bigint, p_token bigint, p_namespace bigint, p_manages boolean,
	OUT package_count bigint, OUT days jsonb, OUT recent_pushes jsonb, OUT quotas jsonb, OUT remotes jsonb,
	OUT tokens jsonb)
LANGUAGE sql STABLE AS $$
	SELECT r.* FROM read_scope_of($1, $2, $3, :ROLE_READ) s, dashboard_result(s, $4, dashboard_state(s, $3)) r
$$;

-- Called by gateways of release 0.4.0.
CREATE OR REPLACE FUNCTION version_comparison(p_package_id bigint, p_base_id bigint, p_head_id bigint,
	p_visible boolean, p_stale interval)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT versions_compare($1, $2, $1, $3, CASE WHEN NOT $4 THEN 'head' END, $5)
$$;
