-- Aggregates the storage usage of packages and accounts into usage_sum, which is at most a few minutes old.
--
--   push, deletion, restore, transfer ──▶ usage_due ──keeper──▶ how each blob counts now: package_blob.counted_…
--   link collected ─────────────────────▶ usage_change ──┴───▶ usage_share ──▶ usage_sum
--
-- Pushes never wait for a sum, because only keepers write the sums. A keeper recomputes from the current state instead
-- of applying deltas, so processing an entry twice is harmless. Keepers process different accounts in parallel. Each
-- locks its accounts, then the packages, then the blobs, and last the sums, which all keepers share.
--
-- Blobs that are in no version, because a push is unfinished or was abandoned, are not counted.

-- Takes advisory locks of one class in a fixed order. Too many for PostgreSQL's lock table lock the whole class.
CREATE OR REPLACE FUNCTION usage_lock(p_class integer, p_keys integer[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF cardinality(p_keys) > 700 THEN
		PERFORM pg_advisory_xact_lock(p_class::bigint);
	ELSE
		PERFORM pg_advisory_xact_lock_shared(p_class::bigint);
		PERFORM pg_advisory_xact_lock(p_class, k) FROM (SELECT DISTINCT unnest(p_keys) ORDER BY 1) s(k);
	END IF;
END $$;

-- Returns a live version of the package that references the blob, 0 if only deleted ones do, or NULL if none does. It
-- tries the newest first, because users delete the oldest first, and then the oldest, because rules delete the newest
-- first. A scan in one direction would skip all deleted versions again after each deletion.
CREATE OR REPLACE FUNCTION usage_version(in_package bigint, alg smallint, dig bytea)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	found_version bigint;
BEGIN
	SELECT m.id INTO found_version FROM (SELECT r.manifest_id FROM manifest_blob r
		WHERE r.package_id = in_package AND r.algorithm = alg AND r.digest BETWEEN dig AND dig
		ORDER BY r.digest DESC LIMIT 100) r
	CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.id = r.manifest_id AND l.deleted_at IS NULL LIMIT 1) m
	LIMIT 1;
	IF found_version IS NULL THEN
		SELECT m.id INTO found_version FROM (SELECT r.manifest_id FROM manifest_blob r
			WHERE r.package_id = in_package AND r.algorithm = alg AND r.digest BETWEEN dig AND dig
			ORDER BY r.digest OFFSET 0) r
		CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.id = r.manifest_id
			AND l.deleted_at IS NULL LIMIT 1) m
		LIMIT 1;
	END IF;
	IF found_version IS NULL AND EXISTS (SELECT FROM manifest_blob r
		WHERE r.package_id = in_package AND r.algorithm = alg AND r.digest = dig) THEN
		RETURN 0;
	END IF;
	RETURN found_version;
END $$;

-- A blob's contribution to a sum. Callers use OFFSET 0, so that it runs once per row and not once per column.
CREATE OR REPLACE FUNCTION usage_part(kind smallint, id bigint, is_live boolean, bytes bigint, alone bigint)
RETURNS usage_sum LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
	part usage_sum;
BEGIN
	part.kind := kind;
	part.id := id;
	part.live := CASE WHEN is_live THEN bytes ELSE 0 END;
	part.live_alone := CASE WHEN is_live THEN alone ELSE 0 END;
	part.gone := CASE WHEN is_live THEN 0 ELSE bytes END;
	part.gone_alone := CASE WHEN is_live THEN 0 ELSE alone END;
	RETURN part;
END $$;

-- The contributions of these blobs to the sums of the registry, the affected accounts, and their sole holders. OFFSET 0
-- prevents a hashed subplan, for which PostgreSQL 18 would scan all of usage_share despite enable_seqscan.
CREATE OR REPLACE FUNCTION usage_parts(changes usage_change[]) RETURNS SETOF usage_sum LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY WITH blobs AS MATERIALIZED (
		SELECT b.*, f.*, f.live OR EXISTS (SELECT FROM usage_share s WHERE s.algorithm = b.algorithm
			AND s.digest = b.digest AND s.live > 0 OFFSET 0) AS live_anywhere
		FROM (SELECT DISTINCT c.algorithm, c.digest, c.size FROM unnest(changes) c) b
		CROSS JOIN LATERAL (SELECT count(*) AS homes, max(l.namespace_id) AS home, bool_or(l.live > 0) AS live
			FROM (SELECT * FROM usage_share s WHERE s.algorithm = b.algorithm AND s.digest = b.digest
				LIMIT 2) l) f
		WHERE f.homes > 0
	), shares AS MATERIALIZED (
		SELECT h.size, s.* FROM (SELECT DISTINCT c.algorithm, c.digest, c.size, o.home FROM unnest(changes) c
			CROSS JOIN LATERAL (VALUES (c.old_home), (c.new_home)) o(home) WHERE o.home IS NOT NULL) h
		CROSS JOIN LATERAL (SELECT * FROM usage_share l WHERE l.algorithm = h.algorithm
			AND l.digest = h.digest AND l.namespace_id = h.home LIMIT 1) s
	)
	SELECT (u.part).* FROM (
		SELECT usage_part(:USAGE_PACKAGE::smallint, s.package_ids, s.live > 0, 0, s.size) FROM shares s
		WHERE s.packages = 1
		UNION ALL
		SELECT usage_part(:USAGE_ACCOUNT::smallint, s.namespace_id, s.live > 0, s.size, 0) FROM shares s
		UNION ALL
		SELECT usage_part(:USAGE_ACCOUNT::smallint, b.home, b.live, 0, b.size) FROM blobs b WHERE b.homes = 1
		UNION ALL
		SELECT usage_part(:USAGE_REGISTRY::smallint, 0, b.live_anywhere, b.size, b.size) FROM blobs b
		OFFSET 0) u(part);
END $$;

-- Applies changes as the difference between the blobs' old and new contributions. Rows are changed one by one, here and
-- in usage_look(), because a join that was planned while the tables were small would take quadratic time.
CREATE OR REPLACE FUNCTION usage_add(changes usage_change[]) RETURNS void LANGUAGE plpgsql
SET enable_hashjoin = off SET enable_mergejoin = off AS $$
DECLARE
	change usage_change;
	before usage_sum[];
	delta usage_sum;
	differences usage_sum[];
BEGIN
	PERFORM usage_lock(:LOCK_CLASS_BLOB_USAGE,
		ARRAY(SELECT hashtext(encode(c.digest, 'hex')) FROM unnest(changes) c));
	before := ARRAY(SELECT p FROM usage_parts(changes) p);
	INSERT INTO usage_share AS s (algorithm, digest, namespace_id, packages, live, package_ids)
	SELECT c.algorithm, c.digest, h.home, sum(h.n), sum(CASE WHEN h.version > 0 THEN h.n ELSE 0 END),
		bit_xor(c.package_id)
	FROM unnest(changes) c
	CROSS JOIN LATERAL (VALUES (c.old_home, c.old_version, -1), (c.new_home, c.new_version, 1)) h(home, version, n)
	WHERE h.home IS NOT NULL
	GROUP BY c.algorithm, c.digest, h.home ORDER BY c.algorithm, c.digest, h.home
	ON CONFLICT (algorithm, digest, namespace_id) DO UPDATE SET packages = s.packages + excluded.packages,
		live = s.live + excluded.live, package_ids = s.package_ids # excluded.package_ids;
	FOREACH change IN ARRAY changes LOOP
		CONTINUE WHEN change.old_home IS NULL;
		DELETE FROM usage_share s WHERE s.algorithm = change.algorithm AND s.digest = change.digest
		AND s.namespace_id = change.old_home AND s.packages = 0;
	END LOOP;

	FOR delta.kind, delta.id, delta.live, delta.live_alone, delta.gone, delta.gone_alone, delta.home IN
	SELECT p.kind, p.id, sum(p.live * p.n), sum(p.live_alone * p.n), sum(p.gone * p.n), sum(p.gone_alone * p.n),
		CASE p.kind WHEN :USAGE_PACKAGE THEN (SELECT l.namespace_id FROM package l WHERE l.id = p.id) END
	FROM (SELECT b.*, -1 AS n, false AS moved FROM unnest(before) b
		UNION ALL SELECT a.*, 1, false FROM usage_parts(changes) a
		UNION ALL SELECT (u.part).*, u.n, u.moved FROM (
			SELECT usage_part(:USAGE_PACKAGE::smallint, c.package_id, h.version > 0, c.size, 0), h.n,
				c.old_home IS DISTINCT FROM c.new_home
			FROM unnest(changes) c
			CROSS JOIN LATERAL (VALUES (c.old_version, -1), (c.new_version, 1)) h(version, n)
			WHERE h.version IS NOT NULL OFFSET 0) u(part, n, moved)) p
	GROUP BY p.kind, p.id
	HAVING bool_or(p.moved)
	OR (sum(p.live * p.n), sum(p.live_alone * p.n), sum(p.gone * p.n), sum(p.gone_alone * p.n)) <> (0, 0, 0, 0)
	ORDER BY p.kind, p.id LOOP
		differences := differences || delta;
	END LOOP;
	INSERT INTO usage_day AS d (kind, id, day, growth)
	SELECT c.kind, c.id, now() AT TIME ZONE 'UTC', c.live FROM unnest(differences) c WHERE c.live <> 0
	ON CONFLICT (kind, id, day) DO UPDATE SET growth = d.growth + excluded.growth;
	INSERT INTO usage_sum AS s (kind, id, live, live_alone, gone, gone_alone, home)
	SELECT c.kind, c.id, c.live, c.live_alone, c.gone, c.gone_alone, c.home FROM unnest(differences) c
	ON CONFLICT (kind, id) DO UPDATE SET live = s.live + excluded.live,
		live_alone = s.live_alone + excluded.live_alone, gone = s.gone + excluded.gone,
		gone_alone = s.gone_alone + excluded.gone_alone, home = excluded.home;
	IF EXISTS (SELECT FROM quota) THEN
		PERFORM quota_usage_changed(changes);
	END IF;
END $$;

-- Recounts these distinct blob links. manifest_id: a live version that references the blob, 0 for a deleted one, or
-- NULL if unknown. Links that are locked by a push or by garbage collection are queued again. The caller has
-- locked the packages. `collected` is applied with the result.
CREATE OR REPLACE FUNCTION usage_look(links manifest_blob[], collected usage_change[]) RETURNS void LANGUAGE plpgsql
SET enable_hashjoin = off SET enable_mergejoin = off AS $$
DECLARE
	changes usage_change[] := '{}';
	held usage_change[];
	link usage_change;
BEGIN
	FOR link.package_id, link.algorithm, link.digest, link.size, link.old_home, link.old_version,
		link.new_home, link.new_version IN
		SELECT f.package_id, f.algorithm, f.digest, f.size, f.counted_in, f.counted_for,
			CASE WHEN f.version IS NOT NULL THEN f.namespace_id END, f.version
		FROM (SELECT l.*, b.size, p.namespace_id, CASE WHEN p.deleted_at IS NULL THEN v.version
				ELSE v.version * 0 END AS version
			FROM unnest(links) w
			CROSS JOIN LATERAL (SELECT k.package_id, k.algorithm, k.digest, k.counted_in, k.counted_for
				FROM package_blob k WHERE k.package_id = w.package_id AND k.algorithm = w.algorithm
				AND k.digest = w.digest LIMIT 1) l
			CROSS JOIN LATERAL (SELECT k.size FROM blob k WHERE k.algorithm = w.algorithm
				AND k.digest = w.digest LIMIT 1) b
			CROSS JOIN LATERAL (SELECT k.namespace_id, k.deleted_at FROM package k WHERE k.id = w.package_id
				LIMIT 1) p
			CROSS JOIN LATERAL (SELECT coalesce(
				(SELECT m.id FROM manifest m WHERE m.id = l.counted_for AND m.deleted_at IS NULL),
				nullif(w.manifest_id, 0),
				CASE WHEN w.manifest_id = 0 AND l.counted_for = 0 THEN 0 END,
				usage_version(w.package_id, w.algorithm, w.digest), l.counted_for * 0) AS version
				OFFSET 0) v
			OFFSET 0) f
		WHERE (f.counted_in, f.counted_for) IS DISTINCT FROM
			(CASE WHEN f.version IS NOT NULL THEN f.namespace_id END, f.version)
		ORDER BY f.package_id, f.algorithm, f.digest
	LOOP
		changes := changes || link;
	END LOOP;
	IF cardinality(changes) + cardinality(collected) = 0 THEN
		RETURN;
	END IF;
	-- A link that was collected and pushed again meanwhile is a new row, which is not counted yet.
	held := ARRAY(SELECT c FROM unnest(changes) c CROSS JOIN LATERAL (SELECT FROM package_blob l
		WHERE l.package_id = c.package_id AND l.algorithm = c.algorithm AND l.digest = c.digest
		AND (l.counted_in, l.counted_for) IS NOT DISTINCT FROM (c.old_home, c.old_version)
		LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED) l);
	IF cardinality(held) < cardinality(changes) THEN
		INSERT INTO usage_due (package_id, manifest_id, algorithm, digest)
		SELECT (s.c).package_id, 0, (s.c).algorithm, (s.c).digest
		FROM (SELECT unnest(changes) EXCEPT SELECT unnest(held)) AS s(c);
	END IF;
	FOREACH link IN ARRAY held LOOP
		UPDATE package_blob l SET counted_in = link.new_home, counted_for = link.new_version
		WHERE l.package_id = link.package_id AND l.algorithm = link.algorithm AND l.digest = link.digest;
		DELETE FROM quota_begun q WHERE q.namespace_id = link.new_home AND q.algorithm = link.algorithm
		AND q.digest = link.digest AND q.package_id = link.package_id;
	END LOOP;
	PERFORM usage_add(collected || ARRAY(SELECT c FROM unnest(held) c
		WHERE (c.old_home, c.old_version > 0) IS DISTINCT FROM (c.new_home, c.new_version > 0)));
END $$;

-- The next blob links after a position, in key order, up to the package `upto`.
CREATE OR REPLACE FUNCTION usage_walk(in_package bigint, alg smallint, dig bytea, upto bigint, most integer)
RETURNS manifest_blob[] LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	link manifest_blob;
	links manifest_blob[] := '{}';
BEGIN
	FOR link.package_id, link.algorithm, link.digest IN
		SELECT l.package_id, l.algorithm, l.digest FROM package_blob l
		WHERE (l.package_id, l.algorithm, l.digest) > (in_package, alg, dig) AND l.package_id <= upto
		ORDER BY l.package_id, l.algorithm, l.digest LIMIT most
	LOOP
		links := links || link;
	END LOOP;
	RETURN links;
END $$;

-- Processes at most `most` queue entries with about four times as many blob links, and `most` collected links. The
-- accounts take turns. An account with reservations gets nothing else counted: freed bytes could still be needed by the
-- reserved packages. Returns true if more may be waiting.
CREATE OR REPLACE FUNCTION usage_fold_accounts(p_accounts bigint[], most integer) RETURNS boolean LANGUAGE plpgsql
SET enable_bitmapscan = off AS $$
DECLARE
	d record;
	done tid[] := '{}';
	link manifest_blob;
	links manifest_blob[] := '{}';
	distinct_links manifest_blob[] := '{}';
	reserved manifest_blob[] := '{}';
	walked manifest_blob[];
	collected usage_change[];
	more boolean := false;
BEGIN
	FOR d IN SELECT e.* FROM unnest(p_accounts) a(id) CROSS JOIN LATERAL (
			SELECT *, row_number() OVER () AS turn FROM (
			SELECT l.ctid, l.* FROM usage_due l WHERE l.namespace_id = a.id AND l.account_floor IS NOT NULL
			UNION ALL (SELECT l.ctid, l.* FROM usage_due l WHERE l.namespace_id = a.id
				AND quota_floor(a.id, 0) IS NULL ORDER BY l.queued_at LIMIT most)) l) e
		ORDER BY e.turn, random() LIMIT most
	LOOP
		IF d.manifest_id IS NULL THEN
			walked := usage_walk(d.package_id, coalesce(d.algorithm, 0::smallint), coalesce(d.digest, ''),
				d.package_id, 2 * most);
		ELSIF d.manifest_id = 0 THEN
			link.package_id := d.package_id;
			link.algorithm := d.algorithm;
			link.digest := d.digest;
			walked := ARRAY[link];
		ELSE
			walked := ARRAY(SELECT r FROM manifest_blob r WHERE r.manifest_id = d.manifest_id);
		END IF;
		IF d.manifest_id IS NULL AND cardinality(walked) = 2 * most THEN
			UPDATE usage_due SET algorithm = walked[2 * most].algorithm, digest = walked[2 * most].digest
			WHERE ctid = d.ctid;
			more := true;
		ELSE
			done := done || d.ctid;
		END IF;
		IF d.account_floor IS NOT NULL THEN
			INSERT INTO quota_change (kind, id)
			VALUES (:USAGE_PACKAGE, d.package_id), (:USAGE_ACCOUNT, d.namespace_id);
			reserved := reserved || walked;
			more := true;
		END IF;
		links := links || walked;
		EXIT WHEN cardinality(links) >= 4 * most;
	END LOOP;
	-- After a transfer, a package has entries in two accounts.
	PERFORM usage_lock(:LOCK_CLASS_PACKAGE_USAGE,
		ARRAY(SELECT DISTINCT hashint8(k.package_id) FROM unnest(links) k));
	WITH taken AS (DELETE FROM usage_due WHERE ctid = ANY (done) RETURNING package_id, pushed)
	INSERT INTO usage_day AS s (kind, id, day, pushes)
	SELECT :USAGE_PACKAGE, l.package_id, now() AT TIME ZONE 'UTC', count(*) FROM taken l
	WHERE l.pushed GROUP BY l.package_id
	ON CONFLICT (kind, id, day) DO UPDATE SET pushes = s.pushes + excluded.pushes;
	WITH taken AS (DELETE FROM usage_change c WHERE c.ctid = ANY (ARRAY(SELECT l.ctid FROM usage_change l
		WHERE l.old_home = ANY (p_accounts) LIMIT most)) RETURNING c)
	SELECT coalesce(array_agg(t.c), '{}') INTO collected FROM taken t;
	FOR link.package_id, link.algorithm, link.digest, link.manifest_id IN
		SELECT k.package_id, k.algorithm, k.digest,
			max((SELECT CASE WHEN m.deleted_at IS NULL THEN m.id ELSE 0 END
				FROM manifest m WHERE m.id = k.manifest_id))
		FROM unnest(links) k GROUP BY k.package_id, k.algorithm, k.digest
	LOOP
		distinct_links := distinct_links || link;
	END LOOP;
	PERFORM usage_look(distinct_links, collected);
	-- The blobs of unfinished pushes continue to count after the reservation.
	PERFORM quota_blob(k.package_id, k.algorithm, k.digest, 0) FROM unnest(reserved) k
	WHERE (SELECT l.counted_for IS NULL AND l.deleted_at IS NULL FROM package_blob l
		WHERE l.package_id = k.package_id AND l.algorithm = k.algorithm AND l.digest = k.digest);
	RETURN more OR greatest(cardinality(done), cardinality(links) / 4, cardinality(collected)) >= most;
END $$;

-- Adds at most `most` changes to manifest_sum. If there are fewer, it queues the next versions that predate the sums,
-- in place of the changes that the same snapshot shows for them. Returns true if more may be waiting.
CREATE OR REPLACE FUNCTION usage_fold_manifests(most integer) RETURNS boolean LANGUAGE plpgsql
SET enable_hashjoin = off SET enable_mergejoin = off AS $$
DECLARE
	upto bigint := (SELECT manifests_upto FROM usage_place);
	more boolean;
BEGIN
	WITH taken AS (DELETE FROM manifest_change c
		WHERE c.ctid = ANY (ARRAY(SELECT l.ctid FROM manifest_change l LIMIT most)) RETURNING c.*
	), changed AS (
		INSERT INTO manifest_sum AS n SELECT v.kind, v.id, sum(v.bytes), max(v.home)
		FROM (SELECT package_id, sum(bytes) AS bytes FROM taken WHERE manifest_id <= upto GROUP BY 1) c
		LEFT JOIN LATERAL (SELECT * FROM manifest_sum l
			WHERE l.kind = :USAGE_PACKAGE AND l.id = c.package_id LIMIT 1) s ON true
		LEFT JOIN package p ON p.id = c.package_id AND is_live(p.deleted_at)
		CROSS JOIN LATERAL (VALUES (:USAGE_PACKAGE, c.package_id, c.bytes, p.namespace_id),
			(:USAGE_ACCOUNT, s.home, -s.bytes, NULL),
			(:USAGE_ACCOUNT, p.namespace_id, coalesce(s.bytes, 0) + c.bytes, NULL)) v(kind, id, bytes, home)
		WHERE v.id IS NOT NULL GROUP BY v.kind, v.id
		ON CONFLICT (kind, id) DO UPDATE SET bytes = n.bytes + excluded.bytes, home = excluded.home
	)
	SELECT count(*) = most INTO more FROM taken;
	IF more OR upto IS NULL OR manifests_counted() THEN
		RETURN more;
	END IF;
	WITH batch AS (SELECT id, package_id, size, deleted_at FROM manifest WHERE id > upto ORDER BY id LIMIT most),
	replaced AS (DELETE FROM manifest_change WHERE manifest_id > upto),
	queued AS (INSERT INTO manifest_change SELECT (SELECT p.namespace_id FROM package p WHERE p.id = b.package_id),
		b.package_id, max(b.id), sum(b.size) FROM batch b WHERE b.deleted_at IS NULL GROUP BY b.package_id)
	UPDATE usage_place SET manifests_upto =
		(SELECT CASE count(*) WHEN most THEN max(id) ELSE 9223372036854775807 END FROM batch);
	INSERT INTO quota_change (kind, id) SELECT kind, id FROM quota WHERE (SELECT manifests_counted());
	RETURN true;
END $$;

-- Does manifest_sum cover all versions? NULL until the count has started.
CREATE OR REPLACE FUNCTION manifests_counted() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT manifests_upto = 9223372036854775807 FROM usage_place);
END $$;

-- Processes `most` blobs of the packages that predate these sums. It starts a minute after the migration, when the
-- pushes that still used the old functions have ended.
CREATE OR REPLACE FUNCTION usage_fold_former(most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	place usage_place;
	links manifest_blob[];
	latest manifest_blob;
BEGIN
	SELECT * INTO place FROM usage_place;
	IF place.last = 0 OR place.since > now() - interval '1 minute' THEN
		RETURN 0;
	ELSIF place.last IS NULL THEN
		place.last := coalesce((SELECT max(id) FROM package), 0);
	END IF;
	links := usage_walk(place.package_id, place.algorithm, place.digest, place.last, most);
	latest := links[cardinality(links)];
	UPDATE usage_place p SET last = CASE WHEN cardinality(links) = most THEN place.last ELSE 0 END,
		package_id = coalesce(latest.package_id, 0), algorithm = coalesce(latest.algorithm, 0),
		digest = coalesce(latest.digest, '');
	PERFORM usage_lock(:LOCK_CLASS_PACKAGE_USAGE, ARRAY(SELECT hashint8(k.package_id) FROM unnest(links) k));
	PERFORM usage_look(links, '{}');
	RETURN cardinality(links);
END $$;

-- The next accounts that have work for usage_step(). -1 represents the work that belongs to no account.
CREATE OR REPLACE FUNCTION usage_accounts(p_after bigint, most integer) RETURNS bigint[] LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	accounts bigint[] := '{}';
BEGIN
	IF p_after < -1 AND (EXISTS (SELECT FROM manifest_change) OR NOT manifests_counted()
	   OR EXISTS (SELECT FROM quota_begun q WHERE q.created_at < now() - interval '1 hour')
	   OR EXISTS (SELECT FROM usage_place p WHERE p.last IS DISTINCT FROM 0)) THEN
		accounts := '{-1}';
	END IF;
	WHILE cardinality(accounts) < most LOOP
		p_after := least((SELECT namespace_id FROM usage_due WHERE namespace_id > p_after ORDER BY 1 LIMIT 1),
			(SELECT old_home FROM usage_change WHERE old_home > p_after ORDER BY 1 LIMIT 1));
		EXIT WHEN p_after IS NULL;
		accounts := accounts || p_after;
	END LOOP;
	RETURN accounts;
END $$;

-- Runs one batch for those of the accounts that no other transaction has locked. Returns true if more may be waiting.
CREATE OR REPLACE FUNCTION usage_step(p_accounts bigint[], most integer) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	more boolean := false;
BEGIN
	p_accounts := ARRAY(SELECT a FROM unnest(p_accounts) a
		WHERE pg_try_advisory_xact_lock(:LOCK_CLASS_ACCOUNT_USAGE, hashint8(a)));
	IF p_accounts = '{}' OR manifests_counted() IS NULL THEN	-- the migration is unfinished
		RETURN false;
	ELSIF -1 = ANY (p_accounts) THEN
		PERFORM quota_begun_review();
		more := usage_fold_manifests(10 * most);
		more := usage_fold_former(most) = most OR more;
	END IF;
	RETURN usage_fold_accounts(p_accounts, most) OR more;
END $$;

CREATE OR REPLACE FUNCTION usage_due_account() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	NEW.namespace_id := coalesce((SELECT p.namespace_id FROM package p WHERE p.id = NEW.package_id), 0);
	RETURN NEW;
END $$;

-- For a new version, the push itself queues the recount and records the bytes for quotas.
CREATE OR REPLACE FUNCTION usage_version_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	growth bigint := CASE WHEN NEW.deleted_at IS NULL THEN NEW.size ELSE -NEW.size END;
BEGIN
	INSERT INTO manifest_change SELECT namespace_id, id, NEW.id, growth FROM package WHERE id = NEW.package_id;
	IF TG_OP = 'UPDATE' THEN
		INSERT INTO usage_due (package_id, manifest_id) VALUES (NEW.package_id, NEW.id);
		PERFORM quota_manifests_add(p.namespace_id, p.id, growth) FROM package p
		WHERE p.id = NEW.package_id AND is_live(p.deleted_at) AND EXISTS (SELECT FROM quota);
	END IF;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION usage_package_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	-- The sums of the former account are incomplete, too.
	INSERT INTO usage_due (package_id, namespace_id) SELECT NEW.id, OLD.namespace_id
	UNION SELECT NEW.id, NEW.namespace_id;
	INSERT INTO manifest_change VALUES (OLD.namespace_id, NEW.id, 0, 0), (NEW.namespace_id, NEW.id, 0, 0);
	PERFORM quota_manifests_add(c.home, NULL, c.sign * quota_manifests_count(c.home, NEW.id))
	FROM (VALUES (OLD.namespace_id, OLD.deleted_at, -1), (NEW.namespace_id, NEW.deleted_at, 1)) c(home, gone, sign)
	WHERE c.gone IS NULL AND EXISTS (SELECT FROM quota q WHERE q.kind = :USAGE_ACCOUNT AND q.id = c.home OFFSET 0);
	RETURN NULL;
END $$;

-- Does a sum include all changes but those of the last 15 seconds? A package depends on all of its account, with which
-- it shares blobs.
CREATE OR REPLACE FUNCTION usage_complete(p_kind integer, p_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	home bigint := CASE p_kind WHEN :USAGE_ACCOUNT THEN p_id
		ELSE (SELECT p.namespace_id FROM package p WHERE p.id = p_id) END;
	overdue timestamptz := now() - interval '15 seconds';
BEGIN
	RETURN EXISTS (SELECT FROM usage_place p WHERE p.last = 0) AND NOT CASE p_kind
		WHEN :USAGE_REGISTRY THEN EXISTS (SELECT FROM usage_due WHERE queued_at < overdue)
		ELSE EXISTS (SELECT FROM usage_due WHERE namespace_id IN (0, home) AND queued_at < overdue) END;
END $$;

-- Reads a sum for the REST API. owned: it is a package whose namespace `person` owns.
CREATE OR REPLACE FUNCTION usage_read(its_kind smallint, its_id bigint, person bigint, OUT live bigint,
	OUT live_alone bigint, OUT gone bigint, OUT gone_alone bigint, OUT owned boolean, OUT complete boolean)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT s.live, s.live_alone, s.gone, s.gone_alone INTO live, live_alone, gone, gone_alone
	FROM usage_sum s WHERE s.kind = its_kind AND s.id = its_id;
	IF NOT FOUND THEN
		SELECT 0, 0, 0, 0 INTO live, live_alone, gone, gone_alone;
	END IF;
	owned := its_kind = :USAGE_PACKAGE
		AND namespace_owned((SELECT p.namespace_id FROM package p WHERE p.id = its_id), person);
	complete := usage_complete(its_kind, its_id);
END $$;

-- Computes the same for one version. Its bytes count as `live`, or as `gone` if it is deleted. alone: those that no
-- other version of the package and no other package of the account has. All columns are NULL if there is no such
-- version, and the sums are NULL if it has more than `most` blobs.
CREATE OR REPLACE FUNCTION usage_read_version(in_package bigint, which bigint, person bigint, most bigint,
	OUT live bigint, OUT live_alone bigint, OUT gone bigint, OUT gone_alone bigint, OUT owned boolean,
	OUT complete boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	home bigint := (SELECT p.namespace_id FROM package p WHERE p.id = in_package);
	is_live boolean;
	refs bigint;
	bytes bigint;
	alone bigint;
BEGIN
	SELECT m.deleted_at IS NULL INTO is_live FROM manifest m WHERE m.id = which AND m.package_id = in_package
	AND m.deleted_at IS DISTINCT FROM to_timestamp(0);
	IF is_live IS NULL THEN
		RETURN;
	END IF;
	SELECT coalesce(sum(b.refs), 0), coalesce(sum(b.size), 0), coalesce(sum(b.size) FILTER (WHERE b.alone
		AND NOT EXISTS (SELECT FROM usage_share s WHERE s.algorithm = b.algorithm AND s.digest = b.digest
			AND s.namespace_id = home AND (s.packages > 1 OR s.package_ids <> in_package))), 0)
	INTO refs, bytes, alone FROM version_blobs(which, most) b;
	owned := namespace_owned(home, person);
	complete := usage_complete(:USAGE_ACCOUNT, home);
	IF refs <= most THEN
		live := CASE WHEN is_live THEN bytes ELSE 0 END;
		live_alone := CASE WHEN is_live THEN alone ELSE 0 END;
		gone := bytes - live;
		gone_alone := alone - live_alone;
	END IF;
END $$;

-- An account's largest packages, in descending order.
CREATE OR REPLACE FUNCTION usage_largest(of_account bigint, most integer)
RETURNS TABLE (name text, live bigint, gone bigint) LANGUAGE plpgsql STABLE ROWS 30 SET enable_sort = off AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY SELECT p.name::text, s.live, s.gone FROM (SELECT l.id, l.live, l.gone FROM usage_sum l
		WHERE l.home = of_account AND l.live > 0 ORDER BY l.live DESC LIMIT most) s
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = s.id AND package.deleted_at IS NULL LIMIT 1) p
	ORDER BY s.live DESC;
END $$;
