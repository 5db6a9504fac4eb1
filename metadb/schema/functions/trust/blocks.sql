-- Decides whether a manifest is blocked, by its owner or by the site. block_changes.sql edits and lists the blocks.
--
-- A version is blocked if a block names the version, or a manifest or blob below it, whether that is stored or not.
-- The images of a blocked index are blocked with it, unless an unblocked index listed them before the block.
--
-- The database stores no verdict. A block is therefore in force when its row is committed, also for versions that are
-- pushed, restored or transferred later, and adding or lifting it writes to no version.

CREATE OR REPLACE FUNCTION blocks_apply(p_owner bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM digest_block b WHERE b.account_id IN (0, p_owner));
END $$;

-- The algorithm and the bytes of ALGORITHM:HEX.
CREATE OR REPLACE FUNCTION digest_algorithm(p_digest text) RETURNS smallint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN p_digest LIKE 'sha256:%' THEN 1 ELSE 2 END::smallint
$$;

CREATE OR REPLACE FUNCTION digest_bytes(p_digest text) RETURNS bytea LANGUAGE sql IMMUTABLE AS $$
	SELECT decode(split_part(p_digest, ':', 2), 'hex')
$$;

-- A block of one of these digests, preferably the site's. All fields are NULL if there is none.
CREATE OR REPLACE FUNCTION digests_block(p_owner bigint, p_digests bytea[]) RETURNS digest_block
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT b FROM digest_block b WHERE b.digest = ANY (p_digests) AND b.account_id + 0 IN (0, p_owner)
		ORDER BY b.account_id + 0, b.id LIMIT 1);
END $$;

-- The digests of these versions, of their blobs, and of their children that are not stored. The function is inlined.
CREATE OR REPLACE FUNCTION version_digests(p_versions bigint[]) RETURNS SETOF bytea LANGUAGE sql STABLE AS $$
	SELECT d.digest FROM unnest(p_versions) AS q(id) CROSS JOIN LATERAL (
		SELECT m.digest FROM manifest m WHERE m.id = q.id
		UNION ALL SELECT b.digest FROM manifest_blob b WHERE b.manifest_id = q.id
		UNION ALL SELECT b.digest FROM manifest_missing_blob b WHERE b.manifest_id = q.id
		UNION ALL SELECT b.digest FROM manifest_foreign_blob b WHERE b.manifest_id = q.id
		UNION ALL SELECT a.digest FROM manifest_absent a WHERE a.manifest_id = q.id OFFSET 0) d
$$;

-- A block of a version or of anything below it.
CREATE OR REPLACE FUNCTION content_block(p_owner bigint, p_version bigint) RETURNS digest_block
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN digests_block(p_owner, ARRAY(SELECT * FROM version_digests(versions_below(ARRAY[p_version], 1 << 30))));
END $$;

-- Maps the IDs of the versions for which content_block() finds a block, among these and all below them, to the ID of
-- such a block. Shared children are visited once.
CREATE OR REPLACE FUNCTION content_blocks(p_owner bigint, p_versions bigint[]) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
DECLARE
	tree bigint[] := versions_below(p_versions, 1 << 30);
BEGIN
	RETURN marks_spread_up(tree, (SELECT jsonb_object_agg(q.id, b.id) FROM unnest(tree) AS q(id)
		CROSS JOIN digests_block(p_owner, ARRAY(SELECT * FROM version_digests(ARRAY[q.id]))) b
		WHERE b.id IS NOT NULL));
END $$;

-- Whether a block made at or after p_since names an index of the package. The cost depends only on those blocks.
CREATE OR REPLACE FUNCTION package_index_blocked(p_owner bigint, p_package bigint, p_since timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM digest_block b WHERE b.account_id IN (0, p_owner) AND b.created_at >= p_since
		AND (SELECT m.kind = :MANIFEST_INDEX FROM manifest m WHERE m.package_id = p_package
			AND m.algorithm = b.algorithm AND m.digest = b.digest));
END $$;

-- The blocks that name the indexes above these versions of one package, oldest first, and those ancestors. If these are
-- many and the blocks are few, it first looks from the blocks, which are usually unrelated.
CREATE OR REPLACE FUNCTION ancestor_blocks(p_owner bigint, p_versions bigint[], OUT above bigint[],
	OUT indexes bigint[], OUT block_ids bigint[], OUT times timestamptz[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
	few CONSTANT integer := cardinality(p_versions) + 32;
BEGIN
	above := version_ancestors(p_versions, few);
	IF cardinality(above) = few THEN
		IF NOT EXISTS (SELECT FROM digest_block b WHERE b.account_id IN (0, p_owner) OFFSET 2000) THEN
			IF NOT package_index_blocked(p_owner,
				(SELECT m.package_id FROM manifest m WHERE m.id = p_versions[1]), '-infinity') THEN
				RETURN;
			END IF;
		END IF;
		above := version_ancestors(p_versions, NULL);
	END IF;
	SELECT array_agg(n.index_id), array_agg(n.id), array_agg(n.created_at) INTO indexes, block_ids, times
	FROM (SELECT q.id AS index_id, b.id, b.created_at FROM unnest(above) AS q(id)
		CROSS JOIN LATERAL (SELECT l.id, l.created_at FROM digest_block l WHERE l.digest = (
				SELECT m.digest FROM manifest m WHERE m.id = q.id AND m.kind = :MANIFEST_INDEX)
			AND l.account_id + 0 IN (0, p_owner) ORDER BY l.created_at + '0' LIMIT 1) b
		ORDER BY b.created_at, b.id) n;
END $$;

-- The oldest block that each of these versions of one package inherits from its indexes; no row if there is none.
-- Tagging the version, deleting the blocked index, and pushing another index do not release it. The version 0 stands
-- for a manifest that is not stored, and that the indexes p_listing list.
--
-- The graph is read once, and the blocks then descend in memory, one level in each round. An index releases a version
-- only if it contains nothing blocked. That is assumed at first, and then checked for one index per released version.
CREATE OR REPLACE FUNCTION inherited_blocks(p_owner bigint, p_versions bigint[], p_listing bigint[])
RETURNS TABLE (id bigint, block_id bigint) LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	named record := ancestor_blocks(p_owner, p_versions || p_listing);
	times timestamptz[] := named.times;
	own jsonb;	-- this and the next two map a version to the position of its block in `named`
	heirs jsonb;
	former jsonb;
	edge record;
	releasing bigint[];
	stopped jsonb := '{}';
BEGIN
	IF times IS NULL THEN
		RETURN;
	END IF;
	own := (SELECT jsonb_object_agg(i.id, i.n) FROM unnest(named.indexes) WITH ORDINALITY AS i(id, n));
	SELECT array_agg(e.child) AS children, array_agg(e.parent) AS parents, array_agg((SELECT CASE
		WHEN m.deleted_at IS NULL THEN coalesce(m.restored_at, m.created_at) END
		FROM manifest m WHERE m.id = e.parent)) AS listed INTO edge
	FROM (SELECT q.id, c.manifest_id FROM unnest(named.above) AS q(id)
		CROSS JOIN LATERAL (SELECT l.package_id, l.algorithm, l.digest FROM manifest l
			WHERE l.id = q.id LIMIT 1) m
		CROSS JOIN LATERAL (SELECT l.manifest_id FROM manifest_child l WHERE l.package_id = m.package_id
			AND l.algorithm = m.algorithm AND l.digest = m.digest OFFSET 0) c
		UNION ALL SELECT 0, unnest(p_listing)) AS e(child, parent);
	LOOP
		LOOP
			former := heirs;
			SELECT jsonb_object_agg(v.child, v.oldest)
					FILTER (WHERE (v.listed < times[v.oldest]) IS NOT TRUE),
				coalesce(array_agg(DISTINCT v.parent) FILTER (WHERE v.listed < times[v.oldest]), '{}')
			INTO heirs, releasing
			FROM (SELECT e.child, min(e.block) AS oldest, min(e.listed) FILTER (WHERE e.good) AS listed,
					(array_agg(e.parent ORDER BY e.listed) FILTER (WHERE e.good))[1] AS parent
				FROM (SELECT l.*, b.block, b.block IS NULL AND NOT stopped ? l.parent::text AS good
					FROM unnest(edge.children, edge.parents, edge.listed) l(child, parent, listed),
					LATERAL (SELECT least((own -> l.parent::text)::integer,
						(former -> l.parent::text)::integer)) AS b(block)) e
				GROUP BY e.child) v WHERE v.oldest IS NOT NULL;
			EXIT WHEN heirs IS NOT DISTINCT FROM former;
		END LOOP;
		EXIT WHEN stopped <> '{}' OR content_blocks(p_owner, releasing) = '{}';
		stopped := content_blocks(p_owner, named.above);
	END LOOP;
	RETURN QUERY SELECT q.id, named.block_ids[(heirs -> q.id::text)::integer]
	FROM unnest(p_versions || 0::bigint) AS q(id) WHERE heirs ? q.id::text;
END $$;

-- A block of the site or of p_owner. All fields are NULL if there is none.
CREATE OR REPLACE FUNCTION block_by_id(p_owner bigint, p_id bigint) RETURNS digest_block
LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
	RETURN (SELECT b FROM digest_block b WHERE b.account_id IN (0, p_owner) AND b.id = p_id);
END $$;

-- Maps the ID of each of these versions of one package that is blocked to the ID of a block. It may have other versions
-- too. Calling version_block() for each of them would read their shared relatives again and again.
CREATE OR REPLACE FUNCTION version_blocks(p_owner bigint, p_versions bigint[]) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_owner IS NULL OR NOT blocks_apply(p_owner) THEN
		RETURN '{}';
	END IF;
	RETURN (SELECT coalesce(jsonb_object_agg(i.id, i.block_id), '{}')
		FROM inherited_blocks(p_owner, p_versions, '{}') i) || content_blocks(p_owner, p_versions);
END $$;

-- Those of these versions of one package that are blocked.
CREATE OR REPLACE FUNCTION versions_blocked(p_owner bigint, p_versions bigint[]) RETURNS bigint[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
	blocks jsonb := version_blocks(p_owner, p_versions);
BEGIN
	RETURN ARRAY(SELECT q.id FROM unnest(p_versions) AS q(id) WHERE blocks ? q.id::text);
END $$;

-- An index that was deleted when another index of its package was blocked counts as new, so that restoring it releases
-- no image of that one. Any other restore only undoes the deletion.
CREATE OR REPLACE FUNCTION index_restored() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF package_index_blocked(version_owner(OLD.id), OLD.package_id, OLD.deleted_at) THEN
		NEW.restored_at := now();
	END IF;
	RETURN NEW;
END $$;

-- The block that would stop a version in a package of p_owner. All fields are NULL if there is none.
CREATE OR REPLACE FUNCTION version_block(p_owner bigint, p_version bigint) RETURNS digest_block
LANGUAGE plpgsql STABLE AS $$
DECLARE
	b digest_block;
BEGIN
	IF NOT blocks_apply(p_owner) THEN
		RETURN NULL;
	END IF;
	b := content_block(p_owner, p_version);
	IF b.id IS NOT NULL THEN
		RETURN b;
	END IF;
	RETURN block_by_id(p_owner, (SELECT i.block_id FROM inherited_blocks(p_owner, ARRAY[p_version], '{}') i));
END $$;

CREATE OR REPLACE FUNCTION version_owner(p_version bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.namespace_id FROM package p
		WHERE p.id = (SELECT m.package_id FROM manifest m WHERE m.id = p_version));
END $$;

CREATE OR REPLACE FUNCTION version_blocked(p_version bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM digest_block)
		AND (version_block(version_owner(p_version), p_version)).id IS NOT NULL;
END $$;

CREATE OR REPLACE FUNCTION block_stamp_renew() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO block_stamp (stamp) VALUES (uuid_hash_extended(gen_random_uuid(), 0))
	ON CONFLICT (one) DO UPDATE SET stamp = excluded.stamp;
	RETURN NULL;
END $$;

-- Ends the verdicts that gateways remember for a package's indexes, their images and their blobs. It never waits:
-- concurrent transactions change different rows of graph_stamp.
CREATE OR REPLACE FUNCTION graph_stamp_renew(p_package bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	fresh bigint := uuid_hash_extended(gen_random_uuid(), 0);
BEGIN
	IF EXISTS (SELECT FROM graph_stamp s WHERE s.package_id = p_package AND s.xmin = pg_current_xact_id()::xid) THEN
		RETURN;
	END IF;
	UPDATE graph_stamp s SET stamp = fresh WHERE s.package_id = p_package AND s.id = (
		SELECT l.id FROM graph_stamp l WHERE l.package_id = p_package LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED);
	IF NOT FOUND THEN
		INSERT INTO graph_stamp (package_id, id, stamp) VALUES (p_package, fresh, fresh);
	END IF;
	IF EXISTS (SELECT FROM digest_block) THEN
		PERFORM rights_change_add(:SUBJECT_PACKAGE, p.id) FROM package p
		WHERE p.id = p_package AND blocks_apply(p.namespace_id);
	END IF;
END $$;

CREATE OR REPLACE FUNCTION index_entries_added() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM graph_stamp_renew(c.package_id) FROM (SELECT DISTINCT l.package_id FROM added l) c;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION index_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM graph_stamp_renew(OLD.package_id);
	RETURN NULL;
END $$;

-- A clearance identifies what a verdict depends on. block_stamp XOR the version's ID suffices if no index lists the
-- version, and all that it lists is stored. This function extends such a clearance to cover the package's indexes.
CREATE OR REPLACE FUNCTION graph_clearance(p_clear bigint, p_package bigint) RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p_clear # (SELECT coalesce(bit_xor(s.stamp), 1::bigint << 62) FROM graph_stamp s
		WHERE s.package_id = p_package);
END $$;

-- The check of the manifest lookup. Returns 0 if block_verdict() must decide. The pulls of all accounts share that
-- statement, so this is also the result for a version with many relatives or blobs, or in a nested index.
--
-- Any other result is a clearance at which the version is not blocked. The gateway passes the last such clearance,
-- from either function, as p_known. p_clear is block_stamp XOR p_version.
CREATE OR REPLACE FUNCTION version_clearance(p_version bigint, p_package bigint, p_algorithm smallint, p_digest bytea,
	p_clear bigint, p_known bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	in_graph bigint := graph_clearance(p_clear, p_package);
	owner bigint;
	tree bigint[];
	parents bytea[];
	digests bytea[];
BEGIN
	IF p_known = in_graph THEN
		RETURN in_graph;
	END IF;
	owner := (SELECT p.namespace_id FROM package p WHERE p.id = p_package);
	parents := ARRAY(SELECT (SELECT m.digest FROM manifest m WHERE m.id = c.manifest_id AND NOT EXISTS (
			SELECT FROM manifest_child g WHERE g.package_id = p_package
			AND g.algorithm = m.algorithm AND g.digest = m.digest OFFSET 0))
		FROM manifest_child c WHERE c.package_id = p_package AND c.algorithm = p_algorithm
		AND c.digest = p_digest LIMIT 33);
	IF blocks_apply(owner) THEN
		tree := versions_below(ARRAY[p_version], 64);
		digests := parents || ARRAY(SELECT * FROM version_digests(tree) LIMIT 501);
		IF tree IS NULL OR cardinality(parents) > 32 OR cardinality(digests) > 500
		   OR array_position(parents, NULL) IS NOT NULL OR (digests_block(owner, digests)).id IS NOT NULL THEN
			RETURN 0;
		END IF;
	END IF;
	RETURN CASE WHEN parents <> '{}' OR EXISTS (SELECT FROM manifest_absent a WHERE a.manifest_id = ANY (tree))
		THEN in_graph ELSE p_clear END;
END $$;

-- What a client is told, in printable ASCII. NULL if there is no block.
CREATE OR REPLACE FUNCTION block_message(p_block digest_block) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN 'blocked by ' || coalesce((SELECT a.login FROM account a WHERE a.id = p_block.account_id),
		'the site administrators') || ': '
		|| message_part(translate(p_block.reason, U&'\2013\2014\2018\2019\201C\201D', '--''''""'), 300)
		|| ' (block of ' || digest_text(p_block.algorithm, p_block.digest) || ')';
END $$;

-- The message for an image that no block names, and that inherits the block of an index.
CREATE OR REPLACE FUNCTION block_inherited_message(p_block digest_block) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN block_message(p_block) || '; the image is a platform of that blocked index; to allow it, block the '
		|| 'index''s bad platforms by their digests, and then lift the block of the index';
END $$;

-- Decides about a version, unless `clearance` equals p_known: p_known_block then still holds. block_id is 0 and
-- `message` NULL if the version is not blocked. The blocks of p_login count too: it is the owner in a former name of
-- the package, or that of a copy's target.
CREATE OR REPLACE FUNCTION block_verdict(p_version bigint, p_login text, p_known bigint, p_known_block bigint,
	OUT clearance bigint, OUT block_id bigint, OUT message text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	in_package bigint := (SELECT m.package_id FROM manifest m WHERE m.id = p_version);
	owner bigint := (SELECT p.namespace_id FROM package p WHERE p.id = in_package);
	other bigint := (SELECT n.id FROM namespace_find(p_login) n WHERE n.id <> owner);
	b digest_block;
BEGIN
	clearance := coalesce(graph_clearance((SELECT s.stamp FROM block_stamp s WHERE s.one) # p_version, in_package)
		# coalesce(hashint8extended(other, 0), 0), 0);
	IF clearance = p_known AND clearance <> 0 AND owner IS NOT NULL THEN
		b := (SELECT l FROM digest_block l WHERE l.account_id IN (0, owner, other) AND l.id = p_known_block);
	ELSE
		b := version_block(owner, p_version);
		IF b.id IS NULL AND other IS NOT NULL THEN
			b := version_block(other, p_version);
		END IF;
	END IF;
	block_id := coalesce(b.id, 0);
	message := block_message(b);
	IF b.id IS NOT NULL AND (SELECT m.kind <> :MANIFEST_INDEX FROM manifest m WHERE m.id = p_version)
	   AND (SELECT m.kind = :MANIFEST_INDEX FROM manifest m WHERE m.package_id = in_package
		AND m.algorithm = b.algorithm AND m.digest = b.digest) THEN
		message := block_inherited_message(b);
	END IF;
END $$;

-- The reason to refuse a version, or NULL.
CREATE OR REPLACE FUNCTION block_refusal(p_version bigint, p_login text) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT (block_verdict(p_version, p_login, 0, 0)).message
$$;

-- The digest of a block that would stop applying to a package if p_target owned it, or NULL. Deleted versions count,
-- because they can be restored.
CREATE OR REPLACE FUNCTION block_lost_in_transfer(p_package bigint, p_target bigint) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT digest_text(b.algorithm, b.digest) FROM digest_block b
		WHERE b.account_id = (SELECT p.namespace_id FROM package p WHERE p.id = p_package)
		AND CASE WHEN versions_naming(p_package, ARRAY[b.algorithm], ARRAY[b.digest], 1) <> '{}'
			THEN (digests_block(p_target, ARRAY[b.digest])).id IS NULL END
		ORDER BY b.id LIMIT 1);
END $$;

-- The newest tagged version of a package that is not blocked, if a newer one is blocked.
CREATE OR REPLACE FUNCTION last_good_version(p_package bigint) RETURNS bigint LANGUAGE plpgsql STABLE
SET enable_sort = off AS $$
DECLARE
	owner bigint := (SELECT p.namespace_id FROM package p WHERE p.id = p_package);
	most integer;
	newest bigint[];
	blocked bigint[];
	good bigint;
BEGIN
	FOREACH most IN ARRAY '{1, 32, 1000}'::integer[] LOOP
		newest := ARRAY(SELECT t.manifest_id FROM tag t WHERE t.package_id = p_package AND NOT t.aside
			ORDER BY t.updated_at DESC LIMIT most);
		blocked := versions_blocked(owner, ARRAY(SELECT DISTINCT unnest(newest)));
		good := (SELECT q.id FROM unnest(newest) AS q(id) WHERE q.id <> ALL (blocked) LIMIT 1);
		EXIT WHEN good IS NOT NULL OR cardinality(newest) < most;
	END LOOP;
	RETURN nullif(good, newest[1]);
END $$;

-- Those of these versions that are the last good image of a tag that now points to a blocked one. Cleanup keeps them,
-- and the blocked versions as evidence.
CREATE OR REPLACE FUNCTION versions_last_good(p_owner bigint, p_package bigint, p_versions bigint[]) RETURNS bigint[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(WITH loss AS MATERIALIZED (SELECT l.*, (SELECT t.manifest_id FROM tag t
				WHERE t.package_id = p_package AND t.name = l.name) AS holder
			FROM unnest(p_versions) AS q(id)
			CROSS JOIN LATERAL (SELECT * FROM tag_loss k WHERE k.manifest_id = q.id OFFSET 0) l)
		SELECT l.manifest_id FROM loss l WHERE CASE WHEN l.holder IN (SELECT unnest(versions_blocked(p_owner,
			ARRAY(SELECT DISTINCT k.holder FROM loss k WHERE k.holder IS NOT NULL))))
		THEN l.manifest_id = cache_tag_previous(p_package, l.name)
		OR NOT EXISTS (SELECT FROM (SELECT m.id FROM manifest m WHERE m.package_id = p_package
				AND m.deleted_at IS NULL ORDER BY m.id DESC OFFSET 0) m
			WHERE CASE WHEN (SELECT n.lost_at FROM tag_loss n WHERE n.manifest_id = m.id
				AND n.name = l.name) > l.lost_at THEN NOT version_blocked(m.id) END) END);
END $$;

-- Whether a deleted index must stay, because a block names it and collecting it would release a live image.
CREATE OR REPLACE FUNCTION block_needs_index(p_index bigint, p_digest bytea) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF (digests_block(version_owner(p_index), ARRAY[p_digest])).id IS NULL THEN
		RETURN false;
	END IF;
	RETURN EXISTS (SELECT FROM unnest(versions_below(ARRAY[p_index], 1 << 30)) AS q(id)
		WHERE (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = q.id));
END $$;
