-- Finds images by tag, commit or digest, in all packages that a caller can read.
--
-- Four indexes map a short key to packages: tag_search, tag_commit, manifest_revision and manifest_search. The key of a
-- commit or a digest is its first seven digits, so that every lookup is an equality, for one package or for all.

-- Repeats the expression of the index tag_search, and the planner inlines it. A commit is preferred to a run of
-- decimal digits, which may be a date.
CREATE OR REPLACE FUNCTION tag_search_key(p_name text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(substring(lower(p_name) FROM '(?=[0-9]*[a-f])[0-9a-f]{7}'), substring(p_name FROM '[0-9]{7}'),
		ltrim(lower(p_name), 'v'))
$$;

-- The other keys of a tag: one for each run of hex digits. The run may begin with the last letters of a word, as in
-- build4f2a91c, unless it has the length of a full commit. A change needs a script that rebuilds tag_commit.
CREATE OR REPLACE FUNCTION tag_commit_keys(p_name text) RETURNS SETOF text LANGUAGE plpgsql IMMUTABLE ROWS 1 AS $$
DECLARE
	keys text[] := ARRAY[tag_search_key(p_name)];
	run text;
BEGIN
	FOREACH run IN ARRAY regexp_split_to_array(lower(p_name COLLATE "C"), '[^0-9a-f]+') LOOP
		FOR place IN 1 .. least(length(run) - 6, CASE WHEN length(run) IN (40, 64) THEN 1 ELSE 5 END) LOOP
			IF substr(run, place, 7) <> ALL (keys) THEN
				keys := keys || substr(run, place, 7);
				RETURN NEXT substr(run, place, 7);
			END IF;
			EXIT WHEN substr(run, place, 1) BETWEEN '0' AND '9';
		END LOOP;
	END LOOP;
END $$;

CREATE OR REPLACE FUNCTION tag_commits_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	found_key text;
BEGIN
	FOR found_key IN SELECT tag_commit_keys(coalesce(NEW.name, OLD.name)) LOOP
		IF TG_OP = 'INSERT' THEN
			INSERT INTO tag_commit (key, package_id, name) VALUES (found_key, NEW.package_id, NEW.name)
			ON CONFLICT DO NOTHING;
		ELSE
			DELETE FROM tag_commit c
			WHERE (c.key, c.package_id, c.name) = (found_key, OLD.package_id, OLD.name);
		END IF;
	END LOOP;
	RETURN NULL;
END $$;

-- The first p_limit entries of each index for a key, in a range of packages, from the highest. package_pages.sql
-- explains the form of the conditions.
CREATE OR REPLACE FUNCTION image_search_entries(p_key text, p_low bigint, p_high bigint, p_limit bigint)
RETURNS TABLE (package_id bigint, id bigint, field text, value text) LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT t.package_id, t.manifest_id, 'tag', t.name FROM tag t
	WHERE tag_search_key(t.name) = ANY (ARRAY[p_key]) AND t.package_id BETWEEN p_low AND p_high AND NOT t.aside
	ORDER BY tag_search_key(t.name) DESC, t.package_id DESC LIMIT p_limit;
	IF p_key !~ '^[0-9a-f]{7}$' THEN
		RETURN;
	END IF;
	RETURN QUERY SELECT c.package_id, (SELECT t.manifest_id FROM tag t
		WHERE t.package_id = c.package_id AND t.name = c.name), 'tag', c.name
	FROM tag_commit c WHERE c.key = ANY (ARRAY[p_key]) AND c.package_id BETWEEN p_low AND p_high
	ORDER BY c.key DESC, c.package_id DESC LIMIT p_limit;
	RETURN QUERY SELECT m.package_id, m.id, 'commit', m.labels ->> 'org.opencontainers.image.revision'
	FROM manifest m
	WHERE lower(left(m.labels ->> 'org.opencontainers.image.revision', 7) COLLATE "C") = ANY (ARRAY[p_key])
	AND m.package_id BETWEEN p_low AND p_high AND m.labels ? 'org.opencontainers.image.revision'
	AND m.deleted_at IS NULL
	ORDER BY lower(left(m.labels ->> 'org.opencontainers.image.revision', 7) COLLATE "C") DESC,
		m.package_id DESC, m.id DESC LIMIT p_limit;
	RETURN QUERY SELECT m.package_id, m.id, 'digest', digest_text(m.algorithm, m.digest) FROM manifest m
	WHERE left(encode(m.digest, 'hex'), 7) COLLATE "C" = ANY (ARRAY[p_key])
	AND m.package_id BETWEEN p_low AND p_high AND m.deleted_at IS NULL
	ORDER BY left(encode(m.digest, 'hex'), 7) COLLATE "C" DESC, m.package_id DESC LIMIT p_limit;
END $$;

-- The images of one package that match a term in lower case, newest first. Either the term or the image may have the
-- abbreviated commit. A platform's image is omitted if an index with the same commit lists it.
CREATE OR REPLACE FUNCTION package_images_matching(p_package bigint, p_key text, p_term text)
RETURNS TABLE (id bigint, field text, tag text) LANGUAGE plpgsql STABLE AS $$
DECLARE
	hex text := substring(p_term FROM '^[0-9a-f]{7,}$');
BEGIN
	RETURN QUERY SELECT DISTINCT ON (e.id) e.id, e.field, CASE e.field WHEN 'tag' THEN e.value END
	FROM image_search_entries(p_key, p_package, p_package, 1000) e
	CROSS JOIN LATERAL (SELECT lower(e.value COLLATE "C") AS value OFFSET 0) l
	CROSS JOIN LATERAL (SELECT * FROM manifest k WHERE k.id = e.id LIMIT 1) m
	WHERE m.deferred_at IS NULL AND CASE e.field
		WHEN 'digest' THEN l.value ^@ p_term OR split_part(l.value, ':', 2) ^@ hex
		WHEN 'commit' THEN (l.value ^@ hex OR hex ^@ l.value) AND NOT EXISTS (SELECT FROM manifest_child c
			WHERE c.package_id = p_package AND c.algorithm = m.algorithm AND c.digest = m.digest
			AND (SELECT i.labels ->> 'org.opencontainers.image.revision' = e.value FROM manifest i
				WHERE i.id = c.manifest_id AND i.deleted_at IS NULL AND i.deferred_at IS NULL))
		ELSE regexp_replace(l.value, '^v(?=[0-9])', '') = regexp_replace(p_term, '^v(?=[0-9])', '')
			OR strpos(l.value, hex) > 0 OR hex ^@ substring(l.value FROM left(hex, 7) || '[0-9a-f]*') END
	ORDER BY e.id DESC, l.value = p_term DESC, e.field DESC, l.value;
END $$;

-- The first p_limit matching images in those of p_packages that fit the query, from the newest package.
CREATE OR REPLACE FUNCTION images_among(p_query package_query, p_scope read_scope, p_packages bigint[], p_key text,
	p_term text, p_limit integer)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	images jsonb := '[]';
	p package;
BEGIN
	p_query.whole := true; -- in_scope() decides access, which is faster than package_fits()
	FOR p IN SELECT (x.p).* FROM (SELECT DISTINCT unnest(p_packages)) l(id)
		CROSS JOIN LATERAL (SELECT k AS p FROM package k WHERE k.id = l.id LIMIT 1) x, in_scope(p_scope, x.p)
		ORDER BY l.id DESC
	LOOP
		CONTINUE WHEN NOT package_fits(p_query, p, '');
		images := images || to_jsonb(ARRAY(SELECT i FROM package_images_matching(p.id, p_key, p_term) i
			LIMIT p_limit - jsonb_array_length(images)));
		EXIT WHEN jsonb_array_length(images) = p_limit;
	END LOOP;
	RETURN images;
END $$;

-- Returns images_among() all packages that the caller can read, or only the one that p_name names exactly. Two plans
-- give the same result: filtering the packages that have the key, and probing the caller's packages. Both run with a
-- growing budget until one finishes, so the cost is bounded by what the caller can read, however many others match.
CREATE OR REPLACE FUNCTION search_images(p_query package_query, p_name text, p_term text, p_limit integer)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	top CONSTANT bigint := 9223372036854775807;
	term text := lower(p_term COLLATE "C");
	key text := tag_search_key(regexp_replace(term, '^sha(256|512):', ''));
	s read_scope := read_scope_of(p_query.whose, p_query.token, p_query.namespace_id, :ROLE_READ);
	budget bigint := 4 * p_limit;
	images jsonb;
	ids bigint[] := ARRAY(SELECT p.id FROM package p, in_scope(s, p) WHERE p.namespace_id = p_query.namespace_id
		AND p.name = lower(p_name COLLATE "C") AND p.deleted_at IS NULL AND p.published_at IS NOT NULL);
BEGIN
	IF ids <> '{}' OR p_query.words = '{}' THEN
		RETURN images_among(p_query, s, ids, key, term, p_limit);
	END IF;
	LOOP
		ids := ARRAY(SELECT e.package_id FROM image_search_entries(key, 0, top, budget) e
			ORDER BY 1 DESC LIMIT budget);
		images := images_among(p_query, s, ids, key, term, p_limit);
		IF cardinality(ids) < budget OR jsonb_array_length(images) = p_limit THEN
			RETURN images;
		END IF;
		ids := ARRAY(SELECT w.id FROM walk_packages(p_query, '', top, budget) w);
		IF cardinality(ids) < budget THEN
			RETURN images_among(p_query, s, ids, key, term, p_limit);
		END IF;
		budget := budget * 4;
	END LOOP;
END $$;

-- Like search_images(), for the restorable images of a commit, in the packages of which the caller is an admin.
CREATE OR REPLACE FUNCTION search_deleted_images(p_query package_query, p_term text, p_limit integer)
RETURNS jsonb LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
	hex text := substring(lower(p_term COLLATE "C") FROM '^[0-9a-f]{7,}$');
	images jsonb := '[]';
	s read_scope;
	m record;
BEGIN
	IF hex IS NULL THEN
		RETURN images;
	END IF;
	p_query.whole := true; -- in_scope() decides access
	FOR m IN SELECT k.id, k.package_id, k.algorithm, k.digest, k.deleted_at, k.deleted_tags,
			lower(k.labels ->> 'org.opencontainers.image.revision' COLLATE "C") AS revision FROM manifest k
		WHERE lower(left(k.labels ->> 'org.opencontainers.image.revision', 7) COLLATE "C") = left(hex, 7)
		AND k.labels ? 'org.opencontainers.image.revision' AND k.deleted_at IS NOT NULL
		ORDER BY k.id DESC LIMIT 1000
	LOOP
		CONTINUE WHEN m.deleted_at = to_timestamp(0) OR NOT (m.revision ^@ hex OR hex ^@ m.revision)
			OR EXISTS (SELECT FROM manifest_child c
				WHERE (c.package_id, c.algorithm, c.digest) = (m.package_id, m.algorithm, m.digest)
				AND (SELECT i.labels ? 'org.opencontainers.image.revision'
					AND i.deleted_at > to_timestamp(0) FROM manifest i WHERE i.id = c.manifest_id));
		IF s IS NULL THEN
			s := read_scope_of(p_query.whose, p_query.token, p_query.namespace_id, :ROLE_ADMIN);
		END IF;
		CONTINUE WHEN NOT EXISTS (SELECT FROM package p, in_scope(s, p)
			WHERE p.id = m.package_id AND package_fits(p_query, p, ''));
		images := images || jsonb_build_object('id', m.id, 'field', 'commit', 'tag', m.deleted_tags[1]);
		EXIT WHEN jsonb_array_length(images) = p_limit;
	END LOOP;
	RETURN images;
END $$;

-- The tag that names a version best. It is `fixed` if it has a version number or a commit, and so is unlikely to move.
-- releaseTag() in gateway/web/site/listing.js has the same pattern.
CREATE OR REPLACE FUNCTION naming_tag(p_version bigint) RETURNS TABLE (name text, fixed boolean)
LANGUAGE sql STABLE ROWS 1 AS $$
	SELECT t.name, t.name ~* '^v?[0-9]|[0-9][.][0-9]|[0-9a-f]{7}' AS fixed
	FROM (SELECT g.name FROM tag g WHERE g.manifest_id = p_version AND NOT g.aside LIMIT 100) t
	ORDER BY t.name ~ '^v?[0-9]+[.][0-9]+[.][0-9]' DESC, 2 DESC, length(t.name) DESC, t.name LIMIT 1
$$;

-- The package to which a former OWNER/NAME leads, if the caller can read it.
CREATE OR REPLACE FUNCTION search_former_name(p_whose bigint, p_token bigint, p_name text)
RETURNS TABLE (namespace_id bigint, login text, name text) LANGUAGE plpgsql STABLE AS $$
DECLARE
	former text := lower(p_name COLLATE "C");
	owner text := split_part(former, '/', 1);
	p package;
	s read_scope;
BEGIN
	SELECT k.* INTO p FROM package k WHERE k.published_at IS NOT NULL AND k.id = (SELECT m.package_id
		FROM package_moved(owner, (SELECT a.id FROM account a WHERE a.login = owner AND a.deleted_at IS NULL),
			substr(former, length(owner) + 2)) m);
	IF FOUND THEN
		s := read_scope_of(p_whose, p_token, p.namespace_id, :ROLE_READ);
		RETURN QUERY SELECT a.id, a.login, p.name FROM account a, in_scope(s, p)
		WHERE a.id = p.namespace_id AND is_live(a.deleted_at);
	END IF;
END $$;
