-- The one check that every deletion passes. Each function that deletes or purges tags, versions, packages or accounts
-- calls deletion_admit(). Blobs need no check, because a blob that a live or deferred version uses cannot be deleted.
--
--   immutable   a tag matches fixed_tags (retention.sql). No request overrides this
--   protected   a tag matches `protect`
--   held        a cluster has a hold on the version, or on one that it lists (holds.sql)
--
-- Rules and bulk deletion skip all three when they select images, and are never forced. version_plan() defers the
-- deletion of a held version that has no tag to lose, and that of a signature.

-- The entries of `protect` that apply to a package, in the form of immutable_entries().
CREATE OR REPLACE FUNCTION protected_rules(p_package bigint) RETURNS TABLE (pattern text, excluded text[])
LANGUAGE plpgsql STABLE ROWS 5 AS $$
BEGIN
	RETURN QUERY SELECT e.pattern, e.excluded FROM package p
	CROSS JOIN LATERAL (SELECT l.more FROM account_retention l WHERE l.account_id = p.namespace_id
		UNION ALL SELECT l.more FROM package_retention l WHERE l.package_id = p.id) r
	CROSS JOIN LATERAL (SELECT array_agg(g) AS globs, array_agg(glob_like(substring(g FROM '[^!:]*$'))) AS patterns
		FROM jsonb_array_elements_text(r.more -> 'protect') g) w
	CROSS JOIN LATERAL immutable_entries(w.globs, w.patterns, p.name) e WHERE p.id = p_package;
END $$;

-- Does a cluster hold one of these versions or what they list? NULL stands for all live versions of the package. The
-- hold that a restore places does not count. Indexes with too many entries to check count as held.
CREATE OR REPLACE FUNCTION cluster_holds(p_package bigint, p_versions bigint[])
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM retention_hold h WHERE h.package_id = p_package AND h.cluster <> 'restored'
		AND hold_in_force(h, now()) AND (p_versions IS NOT NULL OR (SELECT m.deleted_at IS NULL FROM manifest m
			WHERE m.package_id = p_package AND m.algorithm = h.algorithm AND m.digest = h.digest))) THEN
		RETURN false;
	END IF;
	RETURN versions_running(p_package, versions_below(p_versions, 25000), now());
END $$;

-- Those of these versions for which cluster_holds() is true. Shared children are visited once.
CREATE OR REPLACE FUNCTION versions_under_hold(p_package bigint, p_versions bigint[])
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	tree bigint[];
	held jsonb;
BEGIN
	IF p_versions = '{}' OR NOT cluster_holds(p_package, p_versions) THEN
		RETURN '{}';
	END IF;
	tree := versions_below(p_versions, 25000);
	IF tree IS NULL THEN	-- the limit applies to each of them
		RETURN ARRAY(SELECT q.id FROM unnest(p_versions) AS q(id) WHERE cluster_holds(p_package, ARRAY[q.id]));
	END IF;
	held := marks_spread_up(tree, (SELECT jsonb_object_agg(q.id, true) FROM unnest(tree) AS q(id)
		WHERE versions_running(p_package, ARRAY[q.id], now())));
	RETURN ARRAY(SELECT q.id FROM unnest(p_versions) AS q(id) WHERE held ? q.id::text);
END $$;

-- The strongest protection against deleting the tag p_tag, or else p_versions, or else the whole package. `kind` is
-- NULL if there is none. A deleted version is judged by the tags that it had.
CREATE OR REPLACE FUNCTION deletion_obstacle(p_package bigint, p_versions bigint[], p_tag text,
	OUT kind text, OUT tag text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	names text[];
BEGIN
	IF p_tag IS NOT NULL THEN
		SELECT coalesce(array_agg(t.manifest_id), '{}'), array_agg(t.name) INTO p_versions, names FROM tag t
		WHERE t.package_id = p_package AND t.name = p_tag AND NOT t.aside;
	END IF;
	SELECT r.kind, f.name INTO kind, tag
	FROM (SELECT 'immutable' AS kind, i.pattern, i.excluded FROM immutable_rules(p_package) i
		UNION ALL SELECT 'protected', o.pattern, o.excluded FROM protected_rules(p_package) o) r
	CROSS JOIN LATERAL (SELECT tag_matching(p_package, r.pattern, r.excluded) WHERE p_versions IS NULL
		UNION ALL SELECT n.name FROM (SELECT unnest(names)
			UNION ALL SELECT t.name FROM unnest(p_versions) AS q(id) CROSS JOIN LATERAL (
				SELECT l.name FROM tag l WHERE l.manifest_id = q.id
				UNION ALL SELECT unnest(m.deleted_tags) FROM manifest m
				WHERE m.id = q.id AND m.deleted_at IS NOT NULL AND r.kind = 'protected') t
			WHERE p_tag IS NULL) AS n(name)
		WHERE n.name LIKE r.pattern AND n.name NOT LIKE ALL (r.excluded) AND tag_counts(n.name)) AS f(name)
	WHERE f.name IS NOT NULL ORDER BY r.kind, f.name COLLATE "C" LIMIT 1;
	IF NOT FOUND AND cluster_holds(p_package, p_versions) THEN
		kind := 'held';
	END IF;
END $$;

-- Raises PH423 if deletion_obstacle() finds a protection that p_force does not override. Returns the details that
-- record an override in the deletion's audit event. The caller has deletions_lock(), which new holds wait for.
CREATE OR REPLACE FUNCTION deletion_admit(p_package bigint, p_versions bigint[], p_tag text, p_force boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	kind text := (deletion_obstacle(p_package, p_versions, p_tag)).kind;
BEGIN
	IF kind = 'immutable' OR kind IS NOT NULL AND NOT p_force THEN
		RAISE EXCEPTION 'the deletion in package % is refused: %', p_package, kind USING ERRCODE = 'PH423';
	END IF;
	RETURN jsonb_strip_nulls(jsonb_build_object('forced', kind));
END $$;

-- The live package of an account with the strongest protection, or NULL. Unless the account has patterns, only the
-- packages with a hold or with patterns of their own are read.
CREATE OR REPLACE FUNCTION account_obstacle(p_account bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	patterns boolean := EXISTS (SELECT FROM account_retention r WHERE r.account_id = p_account
		AND (r.fixed_tags <> '{}' OR r.more -> 'protect' <> '[]'));
	candidate bigint;
	forcible bigint;
	kind text;
BEGIN
	FOR candidate IN SELECT p.id FROM (
			SELECT l.id FROM package l
			WHERE patterns AND l.namespace_id = p_account AND l.deleted_at IS NULL
			UNION SELECT h.package_id FROM retention_hold h WHERE h.cluster <> 'restored'
			UNION SELECT r.package_id FROM package_retention r
			WHERE r.fixed_tags <> '{}' OR r.more -> 'protect' <> '[]'
			UNION SELECT a.package_id FROM package_alias a WHERE a.fixed_tags <> '{}') c (id)
		CROSS JOIN LATERAL (SELECT * FROM package l WHERE l.id = c.id LIMIT 1) p
		WHERE p.namespace_id = p_account AND p.deleted_at IS NULL ORDER BY p.name
	LOOP
		kind := (deletion_obstacle(candidate, NULL, NULL)).kind;
		IF kind = 'immutable' THEN
			RETURN candidate;
		ELSIF kind IS NOT NULL THEN
			forcible := coalesce(forcible, candidate);
		END IF;
	END LOOP;
	RETURN forcible;
END $$;

-- deletion_admit() for all packages of an account, whose row the caller has locked.
CREATE OR REPLACE FUNCTION account_deletion_admit(p_account bigint, p_force boolean)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT deletion_admit(account_obstacle(p_account), NULL, NULL, p_force)
$$;

-- Explains a refusal. With p_account, `package` names the protected package if p_who may read it.
CREATE OR REPLACE FUNCTION deletion_refusal(p_who actor, p_account bigint, p_package bigint, p_version bigint,
	p_cascade boolean, p_tag text, OUT kind text, OUT tag text, OUT package text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	versions bigint[] := CASE WHEN p_version IS NOT NULL THEN ARRAY[p_version] END;
BEGIN
	IF p_account IS NOT NULL THEN
		p_package := account_obstacle(p_account);
		SELECT p.name INTO package FROM package p JOIN account a ON a.id = p.namespace_id WHERE p.id = p_package
		AND (permissions_of(NULL, p_who.token_id, p_who.account_id, a.login, p.name, NULL)).role >= :ROLE_READ;
	ELSIF p_cascade THEN
		versions := versions
			|| (version_plan(p_package, p_version, :VERSION_CASCADE::smallint, true, '{}')).goes;
	END IF;
	SELECT o.kind, o.tag INTO kind, tag FROM deletion_obstacle(p_package, versions, p_tag) o;
END $$;

-- Queues a hold that is removed from a package with deferred versions.
CREATE OR REPLACE FUNCTION hold_removed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO ended_hold (manifest_id) SELECT m.id FROM manifest m
	WHERE m.package_id = OLD.package_id AND m.algorithm = OLD.algorithm AND m.digest = OLD.digest
	AND EXISTS (SELECT FROM manifest d WHERE d.package_id = OLD.package_id AND d.deferred_at IS NOT NULL);
	RETURN NULL;
END $$;

-- Completes the deletions that waited for the oldest p_most queued holds: of the held version, and of its indexes.
-- A package that is busy keeps its entries for the next call.
CREATE OR REPLACE FUNCTION held_deletions_complete(p_most integer) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	e record;
	waiting bigint;
BEGIN
	FOR e IN SELECT q.id, q.manifest_id, (SELECT m.package_id FROM manifest m WHERE m.id = q.manifest_id)
		FROM ended_hold q WHERE adopted() ORDER BY q.id LIMIT p_most FOR UPDATE SKIP LOCKED
	LOOP
		CONTINUE WHEN NOT pg_try_advisory_xact_lock(:LOCK_CLASS_VERSIONS, hashint8(e.package_id));
		DELETE FROM ended_hold q WHERE q.id = e.id;
		FOR waiting IN SELECT v.id FROM versions_related(e.package_id, ARRAY[e.manifest_id], false, true,
				'infinity', 1000) r, unnest(r.ids) AS v(id)
			WHERE (SELECT m.deferred_at IS NOT NULL FROM manifest m WHERE m.id = v.id)
		LOOP
			-- This mode leaves a version that an index or a signed image still needs.
			PERFORM versions_delete(NULL, e.package_id, waiting, :VERSION_REFUSE::smallint, true, false)
			WHERE NOT cluster_holds(e.package_id, ARRAY[waiting]);
		END LOOP;
	END LOOP;
END $$;
