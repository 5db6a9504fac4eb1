-- Deleting images for retention rules and bulk deletion. metadb/retention/policy.c selects them from the facts in
-- images.sql.
--
-- Each image is deleted in its own transaction, with the parts that nothing else needs. The transaction reads the facts
-- again, and leaves the image alone if it was used after its evaluation.

-- The live versions that an index lists; none for an image.
CREATE OR REPLACE FUNCTION version_children(which bigint) RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 5 AS $$
BEGIN
	RETURN QUERY SELECT m.id FROM (SELECT * FROM manifest_child l WHERE l.manifest_id = which OFFSET 0) c
	CROSS JOIN LATERAL (SELECT l.id, l.deleted_at FROM manifest l WHERE l.package_id = c.package_id
		AND l.algorithm = c.algorithm AND l.digest = c.digest LIMIT 1) m
	WHERE m.deleted_at IS NULL;
END $$;

-- Returns at most `most` parts that become unused when `gone` are deleted: versions that `roots` list or that are
-- attached to them. A part that was pushed again after the image is kept, because an upcoming index may need it.
-- p_unheld: no cluster holds the roots, and therefore none holds what they list.
CREATE OR REPLACE FUNCTION retention_along(in_package bigint, image bigint, roots bigint[], gone bigint[], most integer,
	p_unheld boolean)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	pushed timestamptz := (SELECT greatest(m.created_at, m.pushed_again_at, now() - interval '1 day')
		FROM manifest m WHERE m.id = image);
	ahead integer := cardinality(gone) + 2 * most;
	children bigint[] := ARRAY(SELECT DISTINCT version_children(q.id) FROM unnest(roots) AS q(id));
	about bigint[];
	held bigint[];
	goes bigint[];
BEGIN
	-- A version may have thousands of attachments. The first ones usually suffice; more are read only if they stay.
	LOOP
		about := ARRAY(SELECT versions_about(in_package, roots, ahead));
		held := versions_under_hold(in_package, about || CASE WHEN NOT p_unheld THEN children END);
		goes := ARRAY(SELECT k.id FROM (SELECT unnest(children) UNION SELECT unnest(about)) AS k(id)
			WHERE k.id NOT IN (SELECT unnest(gone || held))
			AND NOT EXISTS (SELECT FROM tag t WHERE t.manifest_id = k.id AND NOT t.aside)
			AND NOT version_needed(k.id, gone)
			AND (SELECT l.deferred_at IS NOT NULL AND referrer_protected_by(k.id, gone) IS NULL
				OR ((l.pushed_again_at > pushed) IS NOT TRUE
				AND NOT version_serves(in_package, k.id, gone) AND NOT version_popular(k.id))
				FROM manifest l WHERE l.id = k.id)
			LIMIT most);
		EXIT WHEN cardinality(goes) = most OR cardinality(about) < ahead OR ahead >= 3000;
		ahead := least(4 * ahead, 3000);
	END LOOP;
	RETURN goes;
END $$;

CREATE OR REPLACE FUNCTION retention_along(in_package bigint, image bigint, roots bigint[], gone bigint[], most integer)
RETURNS bigint[] LANGUAGE sql STABLE AS $$
	SELECT retention_along(in_package, image, roots, gone, most, false)
$$;

-- version_plan(), extended by the parts of the versions that it deletes; status 5 means that a tag is immutable. If
-- goes has more than p_most elements, retention_along() may find more parts for each of them.
CREATE OR REPLACE FUNCTION image_plan(p_package bigint, p_image bigint, p_mode smallint, p_force boolean,
	p_without bigint[], p_most integer, OUT status smallint, OUT goes bigint[], OUT waits bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
	latest bigint[];
BEGIN
	SELECT p.status, p.goes, p.waits INTO status, goes, waits
	FROM version_plan(p_package, p_image, p_mode, p_force, p_without) p;
	IF versions_fixed(p_package, goes || waits) THEN
		SELECT 5, '{}', '{}' INTO status, goes, waits;
	END IF;
	latest := goes;
	WHILE cardinality(latest) > 0 AND cardinality(goes) <= p_most LOOP
		latest := retention_along(p_package, p_image, latest, goes || p_without, p_most, latest <> goes);
		goes := goes || latest;
	END LOOP;
END $$;

-- Identifies a package's owner and name, the revisions of its rules, and whether cleanup is paused. NULL if
-- the package is deleted.
CREATE OR REPLACE FUNCTION retention_stamp(in_package bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT concat_ws(' ', p.namespace_id, p.name, cleanup_paused_until() IS NOT NULL, deletion_paused(),
			(SELECT extract(epoch FROM r.changed_at) FROM account_retention r
				WHERE r.account_id = p.namespace_id),
			(SELECT extract(epoch FROM r.changed_at) FROM package_retention r WHERE r.package_id = p.id))
		FROM package p WHERE p.id = in_package AND p.deleted_at IS NULL);
END $$;

-- Executes image_plan(). p_rule is NULL for a bulk deletion. Returns status 1, as for a missing version, if the image
-- no longer matches its evaluation: p_stamp, p_tags, and no use after p_pushed and p_pulled. Whether the week after a
-- restore applies to a bulk deletion is decided by its evaluation.
CREATE OR REPLACE FUNCTION image_delete(p_who actor, p_package bigint, p_image bigint, p_mode smallint, p_force boolean,
	p_stamp text, p_tags text, p_pushed bigint, p_pulled bigint, p_rule text, p_most integer,
	OUT status smallint, OUT goes bigint[], OUT waits bigint[])
LANGUAGE plpgsql AS $$
DECLARE
	locked bigint[] := '{}';
BEGIN
	PERFORM deletion_check();
	PERFORM deletions_lock(p_package);
	FOR attempt IN 1 .. 4 LOOP
		SELECT p.* INTO status, goes, waits
		FROM image_plan(p_package, p_image, p_mode, p_force, '{}', p_most) p;
		IF status <> 0 THEN
			RETURN;
		ELSIF goes || waits <@ locked THEN
			PERFORM FROM image_versions(p_package, ARRAY[p_image], now(), 'infinity', true) v
			WHERE v.tags = p_tags AND v.pushed <= p_pushed AND v.pulled <= p_pulled
			AND (NOT v.held OR (p_rule IS NULL AND v.kinds & :RETENTION_RESTORED <> 0))
			AND (p_rule IS NULL OR NOT (v.attached OR v.popular OR deletion_paused()))
			AND retention_stamp(p_package) = p_stamp;
			EXIT WHEN NOT FOUND;
			IF p_rule IS NOT NULL OR p_who IS NULL THEN -- a retention rule, or eviction
				PERFORM cache_tags_remember(p_package,
					ARRAY(SELECT t.name FROM tag t WHERE t.manifest_id = ANY (goes || waits)));
			END IF;
			PERFORM versions_take(p_who, p_package, goes, waits,
				jsonb_strip_nulls(jsonb_build_object('rule', p_rule)));
			PERFORM retention_run_add(p_image) WHERE p_rule IS NOT NULL;
			RETURN;
		END IF;
		locked := goes || waits;
		PERFORM versions_lock(locked);
	END LOOP;
	SELECT 1, '{}', '{}' INTO status, goes, waits;
END $$;

-- Deletes up to p_most more parts of an image that image_delete() has deleted: retention_along() of p_roots, which were
-- deleted before. Deletes nothing if the image has been restored.
CREATE OR REPLACE FUNCTION image_delete_parts(p_who actor, p_package bigint, p_image bigint, p_roots bigint[],
	p_rule text, p_most integer)
RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
	locked bigint[] := '{}';
	gone bigint[];
	goes bigint[];
BEGIN
	PERFORM deletion_check();
	PERFORM deletions_lock(p_package);
	FOR attempt IN 1 .. 4 LOOP
		EXIT WHEN EXISTS (SELECT FROM manifest l WHERE l.id = p_image AND l.deleted_at IS NULL);
		gone := ARRAY(SELECT q.id FROM unnest(p_roots) AS q(id) CROSS JOIN LATERAL (SELECT FROM manifest l
			WHERE l.id = q.id AND l.deleted_at IS NOT NULL LIMIT 1) m);
		goes := retention_along(p_package, p_image, gone, gone, p_most);
		EXIT WHEN goes = '{}';
		IF goes <@ locked THEN
			PERFORM versions_take(p_who, p_package, goes, '{}',
				jsonb_strip_nulls(jsonb_build_object('rule', p_rule)));
			RETURN goes;
		END IF;
		locked := p_image || gone || goes;
		PERFORM versions_lock(locked);
	END LOOP;
	RETURN '{}';
END $$;

-- Each version's digest and, as a JSON array, its first 1,000 tags or those that it lost when it was deleted.
CREATE OR REPLACE FUNCTION version_briefs(p_versions bigint[])
RETURNS TABLE (id bigint, algorithm smallint, digest bytea, tags text) LANGUAGE plpgsql STABLE ROWS 100 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY SELECT m.id, m.algorithm, m.digest, to_json(CASE WHEN coalesce(m.deleted_at, m.deferred_at) IS NULL
		THEN ARRAY(SELECT t.name FROM tag t WHERE t.manifest_id = m.id ORDER BY t.name LIMIT 1000)
		ELSE coalesce(m.deleted_tags[1:1000], '{}') END)::text
	FROM unnest(p_versions) WITH ORDINALITY AS q(id, n)
	CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = q.id LIMIT 1) m ORDER BY q.n;
END $$;

-- Previews deleting these images in order, after `without`. gone: the images and their parts. It stops after the image
-- that brings their number to `most`; done: the number of images covered.
CREATE OR REPLACE FUNCTION retention_foresee(in_package bigint, images bigint[], without bigint[], most integer,
	OUT gone bigint[], OUT done integer)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	gone := '{}';
	done := 0;
	WHILE done < cardinality(images) AND cardinality(gone) < most LOOP
		done := done + 1;
		gone := gone || (image_plan(in_package, images[done], :VERSION_REFUSE::smallint, true, without
			|| gone, most)).goes;
	END LOOP;
END $$;

-- The bytes of the blobs that the first `most` of these versions reference and no other live version does. A blob with
-- a thousand further references is assumed to be in a version that stays.
CREATE OR REPLACE FUNCTION retention_frees(in_package bigint, gone bigint[], most integer)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	many CONSTANT bigint := cardinality(gone) + 1000;
BEGIN
	RETURN (SELECT coalesce(sum(s.size), 0) FROM (
			SELECT DISTINCT r.algorithm, r.digest FROM unnest(gone[1:most]) AS g(id)
			CROSS JOIN LATERAL (SELECT * FROM manifest_blob l WHERE l.manifest_id = g.id OFFSET 0) r) b
		CROSS JOIN LATERAL (SELECT l.size FROM blob l WHERE l.algorithm = b.algorithm AND l.digest = b.digest
			LIMIT 1) s
		-- the newest first
		WHERE NOT CASE WHEN EXISTS (SELECT FROM (SELECT l.manifest_id FROM manifest_blob l
				WHERE l.package_id = in_package AND l.algorithm = b.algorithm
				AND l.digest BETWEEN b.digest AND b.digest ORDER BY l.digest DESC LIMIT many) h
			CROSS JOIN LATERAL (SELECT FROM manifest m WHERE m.id = h.manifest_id
				AND m.deleted_at IS NULL LIMIT 1) m
			WHERE h.manifest_id NOT IN (SELECT unnest(gone))) THEN true	-- hashed
		ELSE EXISTS (SELECT FROM manifest_blob l WHERE l.package_id = in_package
			AND l.algorithm = b.algorithm AND l.digest = b.digest OFFSET many) END);
END $$;

-- The account's next package by name. With `that`, the package with this name qualifies too.
CREATE OR REPLACE FUNCTION retention_next_of(home bigint, behind text, that boolean, OUT id bigint, OUT name text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT p.id, p.name INTO retention_next_of.id, retention_next_of.name FROM package p
	WHERE p.namespace_id = home AND p.deleted_at IS NULL AND p.name >= behind AND (that OR p.name <> behind)
	ORDER BY p.name LIMIT 1;
END $$;

-- Renews a keeper's claim while it works on one package.
CREATE OR REPLACE FUNCTION retention_goes_on(me bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE retention_place SET seen_at = now() WHERE keeper = me AND account_id IS NOT NULL;
	UPDATE retention_run SET seen_at = now() WHERE keeper = me AND after_name IS NOT NULL;
END $$;

-- Returns the next package whose rules this keeper should apply, or NULL. A round starts every `pause` seconds, after
-- expired holds have been deleted. The commit is asynchronous: if the position is lost, some packages are only
-- processed again. The round and the requested runs take turns, so that none can starve another.
CREATE OR REPLACE FUNCTION retention_next(me bigint, pause bigint) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	place retention_place;
	next retention_place;
	requested bigint;
	owner bigint;
BEGIN
	IF deletion_paused() THEN
		RETURN NULL;
	END IF;
	PERFORM held_deletions_complete(100);
	-- A claim lasts for one round. Any keeper may start the next, such as one that was restarted.
	SELECT * INTO place FROM retention_place p
	WHERE CASE WHEN p.account_id IS NULL THEN p.began_at <= now() - make_interval(secs => pause)
		ELSE p.keeper = me OR p.seen_at < now() - interval '10 minutes' END
	FOR UPDATE SKIP LOCKED;
	requested := retention_next_requested(me, coalesce(place.seen_at, 'infinity'));
	IF requested IS NOT NULL OR place.one IS NULL THEN
		RETURN requested;
	END IF;
	IF place.account_id IS NULL THEN
		IF retention_holds_end(2000) = 2000 THEN
			RETURN NULL;
		END IF;
		SELECT now(), 0, 0, '' INTO place.began_at, place.account_id, place.package_id, place.name;
	END IF;
	IF place.account_id = 0 THEN
		SELECT 0, r.package_id, '' INTO next.account_id, next.package_id, next.name FROM package_retention r
		WHERE r.package_id > place.package_id AND r.more -> 'rules' <> '[]' ORDER BY r.package_id LIMIT 1;
	END IF;
	IF place.account_id > 0 OR next.package_id IS NULL THEN
		SELECT r.account_id, p.id, p.name INTO next.account_id, next.package_id, next.name
		FROM account_retention r
		CROSS JOIN LATERAL retention_next_of(r.account_id,
			CASE r.account_id WHEN place.account_id THEN place.name ELSE '' END, false) p
		WHERE r.account_id >= place.account_id AND r.more -> 'rules' <> '[]' AND p.id IS NOT NULL
		ORDER BY r.account_id LIMIT 1;
	END IF;
	PERFORM set_config('synchronous_commit', 'off', true);
	UPDATE retention_place SET began_at = place.began_at, keeper = me, seen_at = now(),
		account_id = next.account_id, package_id = coalesce(next.package_id, 0),
		name = coalesce(next.name, '');
	IF next.account_id = 0 OR next.account_id <> place.account_id THEN
		owner := (SELECT p.namespace_id FROM package p WHERE p.id = next.package_id AND p.deleted_at IS NULL);
		PERFORM retention_run_open(owner, retention_run_id(owner)) WHERE owner IS NOT NULL;
	END IF;
	RETURN next.package_id;
END $$;

-- The rule documents of a package and its owner, in the form that users write; NULL if there is none.
CREATE OR REPLACE FUNCTION retention_inputs(in_package bigint, OUT own text, OUT its_owner text, OUT stamp text,
	OUT moment bigint, OUT name text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	moment := extract(epoch FROM now())::bigint;
	own := (SELECT r.more || jsonb_build_object('fixed_tags', r.fixed_tags) FROM package_retention r
		WHERE r.package_id = in_package);
	its_owner := (SELECT r.more || jsonb_build_object('fixed_tags', r.fixed_tags) FROM account_retention r
		WHERE r.account_id = (SELECT p.namespace_id FROM package p WHERE p.id = in_package));
	name := (SELECT p.name FROM package p WHERE p.id = in_package);
	stamp := retention_stamp(in_package);
END $$;

-- Audits what a keeper deleted from a package in one round.
CREATE OR REPLACE FUNCTION retention_ran(in_package bigint, images integer, versions integer)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	p package;
BEGIN
	SELECT * INTO p FROM package l WHERE l.id = in_package;
	PERFORM record(ROW(NULL, NULL, NULL, NULL)::actor, 'package.retention_run', p.namespace_id, p.id,
		jsonb_build_object('name', p.name, 'images', images, 'versions', versions));
END $$;
