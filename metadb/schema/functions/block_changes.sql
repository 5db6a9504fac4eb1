-- Adds and lifts blocks. p_owner is an account, or 0 for the site. The caller's change guard serializes the changes
-- of one owner.

-- The tag NAME:TAG of an account, if p_owner's blocks cover it. A cache completes the name as it does for a pull.
CREATE OR REPLACE FUNCTION block_account_tag(p_owner bigint, p_account bigint, p_reference text) RETURNS SETOF tag
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	part text[] := regexp_match(p_reference, '^([^:]+):([^:]+)$');
	package_name text := concat((SELECT r.default_path || '/' FROM account a JOIN remote r ON r.id = a.cache_id
		WHERE a.id = p_account AND part[1] NOT LIKE '%/%'), part[1]);
BEGIN
	RETURN QUERY SELECT * FROM tag t WHERE p_owner IN (0, p_account) AND t.name = part[2]
	AND t.package_id = (SELECT p.id FROM package p
		WHERE p.namespace_id = p_account AND p.name = package_name AND p.deleted_at IS NULL);
END $$;

-- Removes the scheme from a URL or an image name, and gives Docker Hub's hosts one name.
CREATE OR REPLACE FUNCTION block_location(p_text text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT regexp_replace(regexp_replace(p_text, '^https?://', ''),
		'^(registry-1|index)[.](?=docker[.]io(/|$))', '')
$$;

-- The tags that [HOST/]NAME:TAG names. p_hosts are this registry's names. Another host selects only its mirror and the
-- caches of that registry. A name without a host that is not found here is taken for one of Docker Hub.
CREATE OR REPLACE FUNCTION block_tags(p_owner bigint, p_reference text, p_hosts text[]) RETURNS SETOF tag
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	part text[] := regexp_match(block_location(p_reference), '^(?:([^/]*[.:][^/]*|localhost)/)?(.*)$');
	host text := lower(coalesce(part[1], 'docker.io'));
	path text := CASE WHEN host = 'docker.io' AND part[2] NOT LIKE '%/%' THEN 'library/' ELSE '' END || part[2];
	here text := CASE WHEN host = ANY (p_hosts)
		OR EXISTS (SELECT FROM mirror m WHERE m.host = lower(part[1]) AND m.account_id IS NULL)
		THEN part[2] ELSE p_reference END;
BEGIN
	RETURN QUERY SELECT * FROM block_account_tag(p_owner, (namespace_find(lower(split_part(here, '/', 1)))).id,
		substring(here FROM '/(.*)'));
	IF NOT FOUND THEN
		RETURN QUERY SELECT t.* FROM (
			SELECT m.account_id, path FROM mirror m WHERE lower(part[1]) IN (m.host, m.server_name)
			UNION SELECT a.id, substr(host || '/' || path, length(block_location(r.url)) + 2)
			FROM remote r JOIN account a ON a.id = r.account_id AND a.cache_id = r.id
			WHERE a.deleted_at IS NULL AND starts_with(host || '/' || path, block_location(r.url) || '/')
		) AS c(account_id, reference), block_account_tag(p_owner, c.account_id, c.reference) t;
	END IF;
END $$;

-- The digest that a tag stands for in a list. If the tag has returned from a blocked image to an older one, that is
-- the blocked image, so that repeating a command does not block the good one. Only recent versions are searched.
CREATE OR REPLACE FUNCTION block_tag_source(p_tag tag) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	target text := (SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = p_tag.manifest_id);
	former record;
BEGIN
	SELECT m.id, digest_text(m.algorithm, m.digest) AS digest INTO former
	FROM (SELECT l.id, l.algorithm, l.digest FROM manifest l WHERE l.package_id = p_tag.package_id
		AND l.deleted_at IS NULL ORDER BY l.id DESC LIMIT 1000) m
	CROSS JOIN LATERAL (SELECT l.lost_at FROM tag_loss l
		WHERE l.manifest_id = m.id AND l.name = p_tag.name LIMIT 1) t
	WHERE m.id <> p_tag.manifest_id ORDER BY t.lost_at DESC LIMIT 1;
	IF NOT FOUND OR NOT version_blocked(former.id) OR version_blocked(p_tag.manifest_id) THEN
		RETURN jsonb_build_object('digest', target);
	END IF;
	RETURN CASE WHEN former.id > p_tag.manifest_id
		THEN jsonb_build_object('digest', former.digest, 'returned_to', target)
		ELSE jsonb_build_object('digest', target, 'moved_from', former.digest) END;
END $$;

-- Finds the digests in text that was copied from an advisory, a manifest or the output of a client. A line is either
-- one tag, or has any number of digests among other words. Other lines are ignored. Incomplete digests and unknown
-- tags are listed apart, because the user could take them for blocked. They are a fault if there is nothing else.
CREATE OR REPLACE FUNCTION block_list_read(p_owner bigint, p_images jsonb, p_hosts text[], OUT digests text[],
	OUT sources jsonb[], OUT ignored text[], OUT unresolved text[], OUT fault jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	line text;
	word text;
	in_line jsonb[];
	source jsonb;
BEGIN
	sources := '{}';
	ignored := '{}';
	unresolved := '{}';
	FOR line IN SELECT btrim(l, E' \t') FROM jsonb_array_elements_text(p_images) AS i(text),
		regexp_split_to_table(i.text, '[\r\n]+') l WHERE l ~ '\S'
	LOOP
		word := substring(left(line, 600) FROM
			'^(?:[-*] +)?(?:image: +)?["''`]?(?:[a-z-]+://)?(\w[\w.:/-]*:\w[\w.-]*)["''`]?,?$');
		in_line := CASE WHEN word !~* '^sha(256|512):'
			THEN ARRAY(SELECT block_tag_source(t) FROM block_tags(p_owner, word, p_hosts) t) ELSE '{}' END;
		IF in_line = '{}' THEN
			in_line := ARRAY(SELECT jsonb_build_object('digest',
					coalesce(m[1], 'sha256') || ':' || coalesce(m[2], m[3]))
				FROM regexp_matches(lower(line), '(sha256|sha512)(?:: ?|%3a|-(?=[0-9a-f]{12}))'
					'([0-9a-f]+)|\m([0-9a-f]{64})\M', 'g') m);
		END IF;
		line := left(line, 200);
		IF in_line = '{}' AND word IS NOT NULL THEN
			unresolved := array_append(unresolved, message_part(word, 200));
		ELSIF in_line = '{}' THEN
			ignored := array_append(ignored, line);
		END IF;
		FOREACH source IN ARRAY in_line LOOP
			word := source ->> 'digest';
			IF length(word) = (CASE WHEN word LIKE 'sha256:%' THEN 71 ELSE 135 END) THEN
				sources := array_append(sources, source || jsonb_build_object('line', line));
			ELSE
				unresolved := array_append(unresolved, message_part(word, 80));
			END IF;
		END LOOP;
		IF cardinality(sources) > 10000 OR cardinality(ignored) + cardinality(unresolved) > 10000 THEN
			fault := '{"fault": "long"}';
			EXIT;
		END IF;
	END LOOP;
	digests := ARRAY(SELECT s ->> 'digest' FROM unnest(sources) WITH ORDINALITY AS l(s, n)
		GROUP BY 1 ORDER BY min(n));
	IF fault IS NULL AND digests = '{}' THEN
		fault := jsonb_build_object('text', unresolved[1], 'fault', CASE WHEN unresolved = '{}' THEN 'empty'
			WHEN unresolved[1] ~* '^sha(256|512):' THEN 'digest' ELSE 'tag' END);
	END IF;
END $$;

CREATE OR REPLACE FUNCTION block_record(p_who actor, p_action text, p_block digest_block) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(p_who, coalesce((SELECT CASE a.kind WHEN :ACCOUNT_USER THEN 'user.' ELSE 'org.' END
			FROM account a WHERE a.id = p_block.account_id), 'site.') || p_action,
		nullif(p_block.account_id, 0), NULL,
		jsonb_build_object('digest', digest_text(p_block.algorithm, p_block.digest), 'reason', p_block.reason));
END $$;

-- The replicas of the database from which a gateway may serve pulls before they have a new block. A standby has no
-- name if gateways are configured to use one, but none is connected.
CREATE OR REPLACE FUNCTION block_lagging() RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	standbys text[] := ARRAY(SELECT p.name FROM process_list('0', '0') p WHERE p.kind = 'standby');
BEGIN
	IF standbys = '{}' AND EXISTS (SELECT FROM pull_reporter r
		WHERE r.site IS NULL AND r.id <> 0 AND r.reported_at IS NOT NULL) THEN
		standbys := '{NULL}';
	END IF;
	RETURN to_jsonb(ARRAY(SELECT jsonb_build_object('kind', 'site', 'name', s.name) FROM second_site s
		UNION ALL SELECT jsonb_build_object('kind', 'standby', 'name', unnest(standbys))));
END $$;

-- Blocks the digests in p_images, or changes their reason, and then returns the cached tags in p_revert to their
-- previous images. Returns the REST response, or an object with a `fault`, in which case nothing has changed.
CREATE OR REPLACE FUNCTION blocks_add(p_who actor, p_owner bigint, p_images jsonb, p_reason text, p_revert jsonb,
	p_hosts text[])
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	list record := block_list_read(p_owner, p_images, p_hosts);
	reverted jsonb[] := '{}';
	reference text;
	previous bigint;
	b digest_block;
	t tag;
BEGIN
	IF list.fault IS NOT NULL THEN
		RETURN list.fault;
	ELSIF (SELECT count(*) FROM (SELECT l.digest FROM digest_block l WHERE l.account_id = p_owner
		UNION SELECT digest_bytes(unnest(list.digests))) n) > 50000 THEN
		RETURN '{"fault": "full"}';
	END IF;
	FOR b IN INSERT INTO digest_block AS l (account_id, algorithm, digest, reason, created_by)
		SELECT p_owner, digest_algorithm(d), digest_bytes(d), p_reason,
			p_who.account_id FROM unnest(list.digests) d
		ON CONFLICT (digest, account_id) DO UPDATE SET reason = p_reason WHERE l.reason <> p_reason RETURNING *
	LOOP
		PERFORM block_record(p_who, 'block_set', b);
	END LOOP;
	FOR reference IN SELECT jsonb_array_elements_text(p_revert) LOOP
		SELECT * INTO t FROM block_tags(p_owner, left(reference, 600), p_hosts);
		previous := CASE WHEN t.name IS NOT NULL THEN cache_tag_revert(p_who, t.package_id, t.name) END;
		reverted := reverted || jsonb_build_object('tag', reference, 'digest',
			(SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = previous));
	END LOOP;
	RETURN jsonb_build_object('digests', list.digests, 'ignored', list.ignored, 'unresolved', list.unresolved,
		'reverted', reverted, 'lagging', block_lagging());
END $$;

-- Returns false if p_owner has no such block.
CREATE OR REPLACE FUNCTION block_lift(p_who actor, p_owner bigint, p_digest bytea) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
	b digest_block;
BEGIN
	DELETE FROM digest_block l WHERE l.digest = p_digest AND l.account_id + 0 = p_owner RETURNING * INTO b;
	IF FOUND THEN
		PERFORM block_record(p_who, 'block_lift', b);
	END IF;
	RETURN b.id IS NOT NULL;
END $$;
