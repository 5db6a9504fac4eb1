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

-- The oldest block that a version inherits from its indexes. Tagging the version, deleting the blocked index, and
-- pushing or restoring another index do not release it.
CREATE OR REPLACE FUNCTION inherited_block(p_owner bigint, p_version bigint) RETURNS digest_block
LANGUAGE plpgsql STABLE AS $$
DECLARE
	parent record;
	inherited digest_block;
	b digest_block;
	others bigint[] := '{}';
BEGIN
	FOR parent IN SELECT m.* FROM version_parents(ARRAY[p_version], '-infinity', NULL) AS q(id)
		CROSS JOIN LATERAL (SELECT l.id, l.digest FROM manifest l WHERE l.id = q.id LIMIT 1) m
	LOOP
		b := (SELECT c.block FROM (SELECT l AS block FROM digest_block l
				WHERE l.digest = parent.digest AND l.account_id + 0 IN (0, p_owner)
				UNION ALL SELECT inherited_block(p_owner, parent.id)) c
			ORDER BY (c.block).created_at LIMIT 1);
		IF b.id IS NULL THEN
			others := array_append(others, parent.id);
		ELSIF inherited.id IS NULL OR b.created_at < inherited.created_at THEN
			inherited := b;
		END IF;
	END LOOP;
	IF inherited.id IS NULL THEN
		RETURN NULL;
	END IF;
	RETURN CASE WHEN NOT EXISTS (SELECT FROM unnest(others) AS q(id) WHERE CASE
		WHEN (SELECT m.deleted_at IS NULL AND coalesce(m.restored_at, m.created_at) < inherited.created_at
			FROM manifest m WHERE m.id = q.id)
		THEN (content_block(p_owner, q.id)).id IS NULL END) THEN inherited END;
END $$;

CREATE OR REPLACE FUNCTION index_restored() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	NEW.restored_at := now();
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
	RETURN CASE WHEN b.id IS NOT NULL THEN b ELSE inherited_block(p_owner, p_version) END;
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

-- The check of the manifest lookup. Returns 0 if version_block() must decide. The pulls of all accounts share that
-- statement, so this is also the result for a version with many relatives or blobs, or in a nested index.
--
-- Any other result means that the version is not blocked, and the gateway passes it as p_known with the next pull.
-- p_clear identifies the version and block_stamp. It is the result for a version that no index lists; otherwise the
-- result also covers those indexes. An index whose images can still be pushed gets 1, which is never accepted. That
-- is unnecessary in a cache, which stores no blocked image.
CREATE OR REPLACE FUNCTION version_clearance(p_version bigint, p_package bigint, p_algorithm smallint, p_digest bytea,
	p_clear bigint, p_known bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint;
	tree bigint[];
	digests bytea[];
BEGIN
	digests := ARRAY(SELECT (SELECT m.digest FROM manifest m WHERE m.id = c.manifest_id AND NOT EXISTS (
			SELECT FROM manifest_child g WHERE g.package_id = p_package
			AND g.algorithm = m.algorithm AND g.digest = m.digest OFFSET 0))
		FROM manifest_child c WHERE c.package_id = p_package AND c.algorithm = p_algorithm
		AND c.digest = p_digest LIMIT 501);
	IF digests <> '{}' THEN
		p_clear := p_clear # hash_array_extended(digests, 0);
	END IF;
	IF p_clear = p_known THEN
		RETURN p_clear;
	END IF;
	owner := (SELECT p.namespace_id FROM package p WHERE p.id = p_package);
	IF NOT blocks_apply(owner) THEN
		RETURN p_clear;
	END IF;
	tree := versions_below(ARRAY[p_version], 64);
	digests := digests || ARRAY(SELECT * FROM version_digests(tree) LIMIT 501);
	IF tree IS NULL OR cardinality(digests) > 500 OR array_position(digests, NULL) IS NOT NULL
	   OR (digests_block(owner, digests)).id IS NOT NULL THEN
		RETURN 0;
	END IF;
	RETURN CASE WHEN EXISTS (SELECT FROM manifest_absent a WHERE a.manifest_id = ANY (tree))
		AND (SELECT a.cache_id IS NULL FROM account a WHERE a.id = owner) THEN 1 ELSE p_clear END;
END $$;

-- What a client is told, in printable ASCII. NULL if there is no block.
CREATE OR REPLACE FUNCTION block_message(p_block digest_block) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN 'blocked by ' || coalesce((SELECT a.login FROM account a WHERE a.id = p_block.account_id),
		'the site administrators') || ': ' || message_part(p_block.reason, 300) || ' (block of '
		|| digest_text(p_block.algorithm, p_block.digest) || ')';
END $$;

-- The reason to refuse a version, or NULL. The blocks of p_login count too: it is the owner in a former name of the
-- package, or that of a copy's target.
CREATE OR REPLACE FUNCTION block_refusal(p_version bigint, p_login text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce(block_message(version_block(version_owner(p_version), p_version)),
		(SELECT block_message(version_block(n.id, p_version)) FROM namespace_find(p_login) n
			WHERE n.id IS NOT NULL));
END $$;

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
	id bigint;
	passed boolean := false;
BEGIN
	FOR id IN SELECT t.manifest_id FROM tag t WHERE t.package_id = p_package AND NOT t.aside
		ORDER BY t.updated_at DESC LIMIT 1000
	LOOP
		IF NOT version_blocked(id) THEN
			RETURN CASE WHEN passed THEN id END;
		END IF;
		passed := true;
	END LOOP;
	RETURN NULL;
END $$;

-- Whether cleanup keeps a version as evidence, or as the last good image of a tag that now points to a blocked one.
CREATE OR REPLACE FUNCTION block_keeps_version(p_package bigint, p_version bigint) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN version_blocked(p_version) OR EXISTS (SELECT FROM tag_loss l WHERE l.manifest_id = p_version AND CASE
		WHEN version_blocked((SELECT t.manifest_id FROM tag t
			WHERE t.package_id = p_package AND t.name = l.name))
		THEN p_version = cache_tag_previous(p_package, l.name)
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
