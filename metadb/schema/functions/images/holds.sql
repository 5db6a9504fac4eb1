-- Holds: images that a cluster reports as running, which must not be deleted (protections.sql).
--
-- A hold counts against the account that created it, and stays in force when that account loses access. Other accounts
-- can extend it but never shorten it.

CREATE OR REPLACE FUNCTION restore_exemption_end() RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT now() + interval '7 days'
$$;

-- Holds a restored version for a week. It keeps its age, so rules would otherwise delete it again within the hour.
CREATE OR REPLACE FUNCTION retention_spares(in_package bigint, alg smallint, dig bytea)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO retention_hold AS h (package_id, algorithm, digest, cluster, until)
	VALUES (in_package, alg, dig, 'restored', restore_exemption_end())
	ON CONFLICT (package_id, algorithm, digest, cluster) DO UPDATE SET until = greatest(h.until, excluded.until);
END $$;

-- Whether the cluster still had this hold at its last report, and has been overdue since.
CREATE OR REPLACE FUNCTION hold_overdue(h retention_hold) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM hold_cluster c WHERE c.account_id IN (h.creator_id, h.renewer_id)
		AND c.name = h.cluster AND c.renewed_at < h.until AND hold_cluster_overdue(c));
END $$;

-- Whether cleanup respects a hold at p_at. An expired one counts while its cluster may have been unable to renew it.
CREATE OR REPLACE FUNCTION hold_in_force(h retention_hold, p_at timestamptz) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT h.until > p_at OR hold_overdue(h) OR deletion_paused()
$$;

-- Does one of these versions have a hold that is in force at p_at?
CREATE OR REPLACE FUNCTION versions_held(p_package bigint, p_versions bigint[], p_at timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM unnest(p_versions) AS v(id)
		CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest l WHERE l.id = v.id LIMIT 1) m
		CROSS JOIN LATERAL (SELECT FROM retention_hold l WHERE l.package_id = p_package
			AND l.algorithm = m.algorithm AND l.digest = m.digest AND hold_in_force(l, p_at) LIMIT 1) h);
END $$;

-- The same without the holds of retention_spares(), which bind only automatic selections. NULL, for too many versions
-- to check, counts as held.
CREATE OR REPLACE FUNCTION versions_running(p_package bigint, p_versions bigint[], p_at timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p_versions IS NULL OR EXISTS (SELECT FROM unnest(p_versions) AS v(id)
		CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest l WHERE l.id = v.id LIMIT 1) m
		CROSS JOIN LATERAL (SELECT FROM retention_hold l WHERE l.package_id = p_package
			AND l.algorithm = m.algorithm AND l.digest = m.digest AND l.cluster <> 'restored'
			AND hold_in_force(l, p_at) LIMIT 1) h);
END $$;

-- Deletes at most `most` expired holds and returns their number.
CREATE OR REPLACE FUNCTION retention_holds_end(most integer) RETURNS integer LANGUAGE plpgsql SET enable_sort = off
SET enable_bitmapscan = off AS $$
DECLARE
	old tid[] := ARRAY(SELECT h.ctid FROM retention_hold h WHERE h.until < now() AND NOT hold_in_force(h, now())
		ORDER BY h.until LIMIT most FOR UPDATE SKIP LOCKED);
BEGIN
	DELETE FROM retention_hold WHERE ctid = ANY (old);
	RETURN cardinality(old);
END $$;

-- Holds the digests for p_seconds under the name p_cluster. Earlier holds of the cluster keep their expiry. Returns the
-- positions of digests that are not live versions of the package. Unless p_admin is set, raises PH409 if the account
-- already uses 100 other cluster names in this package.
--
-- Clusters renew their holds every few minutes, so a renewal is audited only if it moves an expiry to another day.
--
-- p_started: a container has started from these images. The first such report sets `since`, which stays for as long as
-- the hold does, so that a pull policy still spares a pod that is pending on another node.
CREATE OR REPLACE FUNCTION hold_place(p_who actor, p_package_id bigint, p_cluster text, p_algorithms smallint[],
	p_digests bytea[], p_seconds bigint, p_admin boolean, p_started boolean)
RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
	expiry timestamptz := now() + make_interval(secs => p_seconds);
	changed bigint;
BEGIN
	-- Waits for the deletion of the account or the package, which has found no hold.
	PERFORM FROM account a WHERE a.id = (SELECT p.namespace_id FROM package p WHERE p.id = p_package_id)
	FOR KEY SHARE;
	PERFORM deletions_lock(p_package_id);
	IF NOT EXISTS (SELECT FROM package p WHERE p.id = p_package_id AND p.deleted_at IS NULL) THEN
		RAISE EXCEPTION 'package % no longer exists', p_package_id USING ERRCODE = 'PH404';
	END IF;
	DELETE FROM retention_hold h WHERE h.package_id = p_package_id AND NOT hold_in_force(h, now());
	IF NOT p_admin AND (SELECT count(DISTINCT h.cluster) FROM retention_hold h WHERE h.package_id = p_package_id
		AND h.creator_id IS NOT DISTINCT FROM p_who.account_id AND h.cluster <> p_cluster) >= 100 THEN
		RAISE EXCEPTION 'too many holds on package %', p_package_id USING ERRCODE = 'PH409';
	END IF;
	-- An account in a policy's hold_accounts takes over the holds that others placed under its cluster's name.
	IF EXISTS (SELECT FROM policies_of(p_package_id) y
		WHERE y.document -> 'hold_account_ids' @> to_jsonb(p_who.account_id))
	THEN
		UPDATE retention_hold h SET creator_id = p_who.account_id, since = NULL
		WHERE h.package_id = p_package_id AND h.cluster = p_cluster
		AND (h.algorithm, h.digest) IN (SELECT * FROM unnest(p_algorithms, p_digests))
		AND NOT EXISTS (SELECT FROM policies_of(p_package_id) y
			WHERE y.document -> 'hold_account_ids' @> to_jsonb(h.creator_id));
	END IF;
	WITH held AS (
		INSERT INTO retention_hold AS h (package_id, algorithm, digest, cluster, until, creator_id, since)
		SELECT DISTINCT p_package_id, d.alg, d.dig, p_cluster, expiry, p_who.account_id,
			CASE WHEN p_started THEN now() END
		FROM unnest(p_algorithms, p_digests) AS d(alg, dig)
		CROSS JOIN LATERAL (SELECT FROM manifest m WHERE m.package_id = p_package_id AND m.algorithm = d.alg
			AND m.digest = d.dig AND m.deleted_at IS NULL LIMIT 1) m
		ORDER BY d.alg, d.dig
		ON CONFLICT (package_id, algorithm, digest, cluster)
		DO UPDATE SET until = greatest(h.until, excluded.until), renewer_id = p_who.account_id,
			since = coalesce(CASE WHEN h.until >= now() THEN h.since END, excluded.since)
		RETURNING h.algorithm, h.digest)
	-- This query still sees the rows as they were before the INSERT.
	SELECT count(*) INTO changed FROM held n WHERE NOT EXISTS (SELECT FROM retention_hold h
		WHERE h.package_id = p_package_id AND h.algorithm = n.algorithm AND h.digest = n.digest
		AND h.cluster = p_cluster AND h.until >= date_trunc('day', expiry, 'UTC') OFFSET 0);
	IF changed > 0 THEN
		PERFORM record(p_who, 'package.hold_set', p.namespace_id, p.id, jsonb_build_object('name', p.name,
			'cluster', p_cluster, 'images', changed, 'days', p_seconds / 86400))
		FROM package p WHERE p.id = p_package_id;
	END IF;
	RETURN ARRAY(SELECT d.n FROM unnest(p_algorithms, p_digests) WITH ORDINALITY AS d(alg, dig, n)
		WHERE NOT EXISTS (SELECT FROM manifest m WHERE m.package_id = p_package_id AND m.algorithm = d.alg
			AND m.digest = d.dig AND m.deleted_at IS NULL OFFSET 0) ORDER BY d.n);
END $$;

-- Removes all holds of a cluster. Unless p_any_creator is set, returns false and removes nothing if another account
-- created one of them.
CREATE OR REPLACE FUNCTION hold_release(p_who actor, p_package_id bigint, p_cluster text, p_any_creator boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	removed bigint;
BEGIN
	PERFORM deletions_lock(p_package_id);
	IF NOT p_any_creator AND EXISTS (SELECT FROM retention_hold h WHERE h.package_id = p_package_id
		AND h.cluster = p_cluster AND h.creator_id <> p_who.account_id AND hold_in_force(h, now())) THEN
		RETURN false;
	END IF;
	DELETE FROM retention_hold h WHERE h.package_id = p_package_id AND h.cluster = p_cluster;
	GET DIAGNOSTICS removed = ROW_COUNT;
	IF removed > 0 THEN
		PERFORM record(p_who, 'package.hold_end', p.namespace_id, p.id,
			jsonb_build_object('name', p.name, 'cluster', p_cluster, 'images', removed))
		FROM package p WHERE p.id = p_package_id;
	END IF;
	RETURN true;
END $$;

-- Records a cluster's complete report. One that protected none of its images is no renewal. Raises PH409 if the account
-- already has 100 other clusters.
CREATE OR REPLACE FUNCTION hold_cluster_report(p_account_id bigint, p_name text, p_days integer, p_held integer,
	p_unprotected integer) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF (SELECT count(*) FROM hold_cluster c WHERE c.account_id = p_account_id AND c.name <> p_name) >= 100 THEN
		RAISE EXCEPTION 'account % has too many clusters', p_account_id USING ERRCODE = 'PH409';
	END IF;
	INSERT INTO hold_cluster AS c VALUES (p_account_id, p_name, now(), p_days, p_held, p_unprotected)
	ON CONFLICT (account_id, name) DO UPDATE SET days = p_days, held = p_held, unprotected = p_unprotected,
		renewed_at = CASE WHEN p_held = 0 AND p_unprotected > 0 THEN c.renewed_at ELSE now() END;
END $$;

-- A quarter of the holds' duration leaves time to react, and tolerates a daily job with the default of seven days.
CREATE OR REPLACE FUNCTION hold_cluster_overdue(p_cluster hold_cluster) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT p_cluster.renewed_at < now() - p_cluster.days * interval '6 hours'
$$;

-- Stops watching the clusters of this name; a NULL account matches all. Returns false if there is none.
CREATE OR REPLACE FUNCTION hold_cluster_retire(p_who actor, p_account_id bigint, p_name text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM hold_cluster c WHERE c.name = p_name AND c.account_id = coalesce(p_account_id, c.account_id);
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM record(p_who, 'hold_cluster.retire', NULL, NULL, jsonb_build_object('cluster', p_name));
	RETURN true;
END $$;
