-- Decides whether a package serves a blob: while a live or deferred, unblocked version uses it, or before any version
-- has used it.
--
-- The deletion of the last live version sets package_blob.withdrawn. Pushes and restores do not reset it, so that they
-- write no link and cannot race with a deletion. It therefore means only that link_state() must decide. A pull skips
-- that function if the column is NULL and no block exists.

-- The versions, also deleted ones, that name a blob, whether it is stored or not. The function is inlined.
CREATE OR REPLACE FUNCTION blob_versions(p_package bigint, p_algorithm smallint, p_digest bytea) RETURNS SETOF bigint
LANGUAGE sql STABLE AS $$
	SELECT l.manifest_id FROM (SELECT manifest_id, package_id, algorithm, digest FROM manifest_blob
		UNION ALL SELECT manifest_id, package_id, algorithm, digest FROM manifest_missing_blob
		UNION ALL SELECT manifest_id, package_id, algorithm, digest FROM manifest_foreign_blob) l
	WHERE l.package_id = p_package AND l.algorithm = p_algorithm AND l.digest = p_digest OFFSET 0
$$;

-- A live version that uses the link, or NULL. If very many versions share it, the keeper's last count replaces the
-- search: every push and restore since then has a row in usage_due.
CREATE OR REPLACE FUNCTION link_version(p_link package_blob) RETURNS bigint LANGUAGE plpgsql STABLE
SET enable_bitmapscan = off AS $$
BEGIN
	IF (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = p_link.counted_for) THEN
		RETURN p_link.counted_for;
	END IF;
	RETURN coalesce(CASE WHEN p_link.counted_for IS DISTINCT FROM 0
			OR NOT EXISTS (SELECT FROM blob_versions(p_link.package_id, p_link.algorithm, p_link.digest)
				OFFSET 100)
			OR EXISTS (SELECT FROM usage_due d WHERE d.package_id = p_link.package_id)
			THEN nullif(usage_version(p_link.package_id, p_link.algorithm, p_link.digest), 0) END,
		(SELECT f.manifest_id FROM manifest_foreign_blob f WHERE f.package_id = p_link.package_id
			AND f.algorithm = p_link.algorithm AND f.digest = p_link.digest
			AND (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = f.manifest_id) LIMIT 1));
END $$;

-- Whether only deleted versions have used the link, and nobody has uploaded the blob since. The function is inlined.
CREATE OR REPLACE FUNCTION link_withdrawn(p_link package_blob) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN p_link.withdrawn THEN link_version(p_link) IS NULL ELSE false END
$$;

-- deletions_lock() makes each deletion see the earlier ones. Nothing reads an emptied package.
CREATE OR REPLACE FUNCTION version_withdraws_blobs() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	b record;
BEGIN
	FOR b IN SELECT r.algorithm, r.digest FROM (
			SELECT algorithm, digest FROM manifest_blob WHERE manifest_id = NEW.id
			UNION ALL SELECT algorithm, digest FROM manifest_foreign_blob WHERE manifest_id = NEW.id) r
		WHERE NOT (SELECT p.emptied FROM package p WHERE p.id = NEW.package_id) ORDER BY 1, 2
	LOOP
		UPDATE package_blob l SET withdrawn = true
		WHERE l.package_id = NEW.package_id AND l.algorithm = b.algorithm AND l.digest = b.digest
		AND CASE WHEN l.withdrawn IS NOT TRUE THEN link_version(l) IS NULL END;
	END LOOP;
	PERFORM rights_change_add(:SUBJECT_PACKAGE, NEW.package_id) WHERE FOUND;
	RETURN NULL;
END $$;

-- Deletes the links that no live version uses any longer, so that a manifest cannot name them without an upload. It
-- spares a link that a push may be using, as link_reclaimable() does. That link stays withdrawn.
CREATE OR REPLACE FUNCTION purged_blobs_unlink(p_package bigint, p_versions bigint[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
	b record;
BEGIN
	FOR b IN SELECT r.algorithm, r.digest FROM (SELECT DISTINCT l.algorithm, l.digest FROM manifest_blob l
			WHERE l.manifest_id = ANY (p_versions)) r
		CROSS JOIN LATERAL (SELECT FROM package_blob l WHERE l.package_id = p_package
			AND l.algorithm = r.algorithm AND l.digest = r.digest AND l.withdrawn AND l.deleted_at IS NULL
			LIMIT 1 FOR UPDATE SKIP LOCKED) locked
	LOOP
		UPDATE package_blob l SET deleted_at = now()
		WHERE l.package_id = p_package AND l.algorithm = b.algorithm AND l.digest = b.digest
		AND (l.reused_at > now() - interval '70 minutes') IS NOT TRUE AND link_withdrawn(l);
	END LOOP;
END $$;

-- Returns an enum link_state, and with LINK_BLOCKED the message. The blob need not be stored. The blocks of p_login
-- count too, as in block_refusal(). A cache does not know the layers of the manifests that it relays without storing
-- them. While it does so, because it is read-only (p_relaying) or has a quota, it refuses only what a block names.
CREATE OR REPLACE FUNCTION link_state(p_package bigint, p_algorithm smallint, p_digest bytea, p_login text,
	p_relaying boolean, OUT state integer, OUT block text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	link package_blob;
	p record;
	live bigint;
	most integer := 1;
	users bigint[];
	causes bytea[] := '{}';
BEGIN
	SELECT * INTO link FROM package_blob l
	WHERE l.package_id = p_package AND l.algorithm = p_algorithm AND l.digest = p_digest;
	SELECT l.namespace_id, l.name, (SELECT a.cache_id FROM account a WHERE a.id = l.namespace_id) AS cache_id
	INTO p FROM package l WHERE l.id = p_package;
	live := link_version(link);
	state := CASE WHEN live IS NOT NULL THEN :LINK_LIVE WHEN link.withdrawn THEN :LINK_WITHDRAWN
		WHEN NOT link.withdrawn AND p.cache_id IS NULL THEN :LINK_UPLOADED ELSE :LINK_UNUSED END;
	IF state = :LINK_WITHDRAWN OR p_login IS NULL AND NOT blocks_apply(p.namespace_id) THEN
		RETURN;
	END IF;
	block := block_message(digests_block(p.namespace_id, ARRAY[p_digest]));
	IF block IS NOT NULL THEN
		state := :LINK_BLOCKED;
		RETURN;
	ELSIF live IS NOT NULL THEN
		block := block_refusal(live, p_login);
		IF block IS NULL THEN
			RETURN;
		END IF;
	END IF;
	-- The batches grow, because an unblocked version is usually among the first. Versions with a layer that has
	-- blocked another one are skipped unread: there may be very many of them.
	LOOP
		users := ARRAY(SELECT v.id FROM blob_versions(p_package, p_algorithm, p_digest) AS v(id)
			WHERE (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = v.id)
			AND NOT causes && ARRAY(SELECT b.digest FROM manifest_blob b WHERE b.manifest_id = v.id)
			LIMIT most);
		EXIT WHEN users = '{}';
		IF EXISTS (SELECT unnest(users) EXCEPT SELECT unnest(versions_blocked(p.namespace_id, users)
			|| versions_blocked((SELECT n.id FROM namespace_find(p_login) n), users))) THEN
			state := :LINK_LIVE;
			block := NULL;
			RETURN;
		END IF;
		block := coalesce(block, block_refusal(users[1], p_login));
		EXIT WHEN cardinality(users) < most;
		causes := causes || (content_block(p.namespace_id, users[most])).digest;
		most := most * 32;
	END LOOP;
	IF block IS NULL THEN
		RETURN;
	ELSIF p_relaying OR EXISTS (SELECT FROM quota q
			WHERE (q.kind, q.id) IN ((:USAGE_PACKAGE, p_package), (:USAGE_ACCOUNT, p.namespace_id)))
		AND EXISTS (SELECT FROM remote_ref r WHERE r.remote_id = p.cache_id AND r.name = p.name
			AND CASE WHEN r.outcome = :CACHE_UNSTORED AND r.digest IS NOT NULL
			THEN cache_fetch_refusal(p.namespace_id, p_package, digest_algorithm(r.digest),
				digest_bytes(r.digest)) IS NULL END)
	THEN
		state := :LINK_UNUSED;
		block := NULL;
	ELSE
		state := :LINK_BLOCKED;
	END IF;
END $$;

-- Whether the link lets every reader have the blob, and so mount it.
CREATE OR REPLACE FUNCTION link_served(p_link package_blob) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_link.deleted_at IS NOT NULL OR p_link.withdrawn IS NULL AND NOT EXISTS (SELECT FROM digest_block) THEN
		RETURN p_link.deleted_at IS NULL;
	END IF;
	RETURN (link_state(p_link.package_id, p_link.algorithm, p_link.digest, NULL, false)).state
		IN (:LINK_LIVE, :LINK_UNUSED);
END $$;
