-- Adds and lifts blocks. p_owner is an account, or 0 for the site. The caller's change guard serializes the changes
-- of one owner.

-- The tag NAME:TAG of an account, if p_owner's blocks cover it. A cache completes the name as it does for a pull.
-- For NAME alone, a row of NULLs says that the package exists.
CREATE OR REPLACE FUNCTION block_account_tag(p_owner bigint, p_account bigint, p_reference text) RETURNS SETOF tag
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	part text[] := regexp_match(p_reference, '^([^:]+)(?::([^:]+))?$');
	package_name text := concat((SELECT r.default_path || '/' FROM account a JOIN remote r ON r.id = a.cache_id
		WHERE a.id = p_account AND part[1] NOT LIKE '%/%'), part[1]);
BEGIN
	RETURN QUERY SELECT t.* FROM package p LEFT JOIN tag t ON t.package_id = p.id AND t.name = part[2]
	WHERE p_owner IN (0, p_account) AND p.namespace_id = p_account AND p.name = package_name
	AND p.deleted_at IS NULL AND (part[2] IS NULL OR t.name IS NOT NULL);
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

-- The version that a tag has left last, other than its current one, if that version is blocked and the current is not.
CREATE OR REPLACE FUNCTION block_tag_former(p_tag tag, OUT id bigint, OUT digest text, OUT lost_at timestamptz)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT * INTO id, digest, lost_at FROM (SELECT * FROM tag_former_versions(p_tag.package_id, p_tag.name, 10) l
		WHERE l.id <> p_tag.manifest_id LIMIT 1) f
	WHERE version_blocked(f.id) AND NOT version_blocked(p_tag.manifest_id);
END $$;

-- The digest that an unambiguous tag stands for in a list. If the tag has returned from a blocked image to an older
-- one, that is the blocked image, so that repeating a command does not block the good one.
CREATE OR REPLACE FUNCTION block_tag_source(p_tag tag) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	target text := (SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = p_tag.manifest_id);
	former record := block_tag_former(p_tag);
BEGIN
	RETURN CASE WHEN former.id IS NULL THEN jsonb_build_object('digest', target)
		WHEN former.id > p_tag.manifest_id
		THEN jsonb_build_object('digest', former.digest, 'returned_to', target)
		ELSE jsonb_build_object('digest', target, 'moved_from', former.digest) END;
END $$;

-- The images that an advisory can mean by a tag, the latest first. With more than one, the tag is ambiguous.
--
--   current    the tag points to it here
--   waiting    upstream's tag has moved to it, but the cache delays it, blocks it or cannot store it
--   former     a cached tag has left it within 30 days, here or upstream; or it is blocked, and any tag has moved from
--              it to a newer image within 30 days, which may be the fix
--   withdrawn  like `former`, and upstream has withdrawn it (see cache_history.sql)
--
-- `since` and `until` are the last period in which the cache saw upstream's tag point to it. Outside a cache, they are
-- the time at which the current image received the tag, and that at which the former one lost it.
CREATE OR REPLACE FUNCTION block_tag_candidates(p_tag tag)
RETURNS TABLE (digest text, state text, since timestamptz, until timestamptz) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	recent CONSTANT timestamptz := now() - interval '30 days';
	cached boolean := (SELECT a.cache_id IS NOT NULL FROM package p JOIN account a ON a.id = p.namespace_id
		WHERE p.id = p_tag.package_id);
BEGIN
	RETURN QUERY SELECT c.digest COLLATE "default",
		CASE min(c.rank) WHEN 1 THEN 'current' WHEN 2 THEN 'waiting'
			ELSE CASE WHEN bool_or(h.abandoned OR h.deleted) THEN 'withdrawn' ELSE 'former' END END,
		coalesce(min(h.since), min(c.since)), CASE count(h.since) WHEN 0 THEN min(c.until) ELSE min(h.until) END
	FROM (SELECT digest_text(m.algorithm, m.digest) COLLATE "C", 1, p_tag.updated_at, NULL::timestamptz
		FROM manifest m WHERE m.id = p_tag.manifest_id
		UNION ALL SELECT w.digest, 2, w.seen_at, NULL FROM waiting_image w
		WHERE w.package_id = p_tag.package_id AND w.tag = p_tag.name AND w.digest <> ''
		UNION ALL SELECT l.digest, CASE WHEN l.until IS NULL THEN 2 ELSE 3 END, NULL, NULL FROM upstream_image l
		WHERE cached AND l.package_id = p_tag.package_id AND l.tag = p_tag.name
		AND coalesce(l.until, 'infinity') > recent
		UNION ALL SELECT l.digest, 3, NULL, l.lost_at
		FROM tag_former_versions(p_tag.package_id, p_tag.name, 200) l WHERE cached AND l.lost_at > recent
		UNION ALL SELECT l.digest, 3, NULL, l.lost_at FROM block_tag_former(p_tag) l
		WHERE NOT cached AND l.id < p_tag.manifest_id AND l.lost_at > recent) AS c(digest, rank, since, until)
	LEFT JOIN upstream_image h ON cached AND h.package_id = p_tag.package_id AND h.tag = p_tag.name
		AND h.digest = c.digest
	GROUP BY c.digest ORDER BY 3 DESC NULLS LAST, 1;
END $$;

-- An element of `ambiguous` without its line, or NULL if the tags that p_reference names can mean only one image. It
-- names several if several caches have the same upstream. p_viewer is as in pull_record_redact().
CREATE OR REPLACE FUNCTION block_tags_ambiguity(p_reference text, p_tags tag[], p_viewer bigint) RETURNS jsonb
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF (SELECT count(DISTINCT c.digest) FROM unnest(p_tags) t, block_tag_candidates(t) c) < 2
	   AND (cardinality(p_tags) = 1
		OR (SELECT count(DISTINCT block_tag_source(t) -> 'digest') FROM unnest(p_tags) t) < 2) THEN
		RETURN NULL;
	END IF;
	RETURN jsonb_build_object(
		'tag', CASE WHEN cardinality(p_tags) > 1 THEN p_reference ELSE (
			SELECT (SELECT a.login FROM account a WHERE a.id = p.namespace_id)
				|| '/' || p.name || ':' || (p_tags[1]).name
			FROM package p WHERE p.id = (p_tags[1]).package_id) END,
		'candidates', ARRAY(SELECT (WITH puller AS (
				SELECT r.account_id, r.address, sum(r.pulls) AS pulls, sum(r.checks) AS checks,
					max(r.last_at) AS last_at
				FROM unnest(p_tags) t CROSS JOIN LATERAL (SELECT l FROM pull_record l
					WHERE l.package_id = t.package_id AND l.digest = c.digest OFFSET 0) s
				CROSS JOIN LATERAL pull_record_redact(s.l,
					(SELECT p.namespace_id FROM package p WHERE p.id = t.package_id), p_viewer) r
				GROUP BY 1, 2)
			SELECT jsonb_build_object('digest', c.digest, 'state', c.state, 'since', rfc3339(c.since),
				'until', rfc3339(c.until), 'blocked', cache_digest_blocked(c.package_id, c.digest),
				'puller_count', (SELECT count(*) FROM puller),
				'pullers', ARRAY(SELECT jsonb_build_object(
						'account', (SELECT a.login FROM account a WHERE a.id = r.account_id),
						'address', nullif(r.address, ''), 'pull_count', r.pulls,
						'check_count', r.checks, 'last_at', rfc3339(r.last_at))
					FROM puller r ORDER BY r.last_at DESC LIMIT 5)))
			FROM (SELECT DISTINCT ON (l.digest) l.*, t.package_id
				FROM unnest(p_tags) t, block_tag_candidates(t) l
				ORDER BY l.digest, l.state <> 'current', l.since DESC NULLS LAST) c
			ORDER BY c.since DESC NULLS LAST, c.digest));
END $$;

-- The lines of an advisory. If it is JSON, they are those of its decoded values, each once, and `keys` is the path of
-- keys above the value, or NULL if it has none. `key` is the value's own, which can hold a digest or its algorithm.
-- The type json keeps repeated keys. What is nested too deeply stays encoded.
CREATE OR REPLACE FUNCTION block_list_lines(p_text text) RETURNS TABLE (keys text, key text, line text)
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
	deepest CONSTANT integer := 16;
BEGIN
	IF p_text ~ '^\s*[[{"]' THEN
		BEGIN
			RETURN QUERY WITH RECURSIVE node (path, keys, key, value) AS (
				SELECT '{}'::bigint[], NULL::text, NULL::text, p_text::json
				UNION ALL SELECT n.path || c.ordinality, CASE WHEN c.key IS NULL THEN n.keys
					ELSE concat_ws('.', n.keys, translate(left(c.key, 40), E'\r\n', '  ')) END,
					c.key, c.value
				FROM node n CROSS JOIN LATERAL (
					SELECT * FROM json_each(CASE json_typeof(n.value)
						WHEN 'object' THEN n.value END) WITH ORDINALITY
					UNION ALL SELECT NULL, * FROM json_array_elements(CASE json_typeof(n.value)
						WHEN 'array' THEN n.value END) WITH ORDINALITY) c
				WHERE cardinality(n.path) < deepest AND json_typeof(n.value) IN ('object', 'array'))
			SELECT n.keys, CASE l.n WHEN 1 THEN n.key END, nullif(btrim(l.text, E' \t'), '')
			FROM node n, regexp_split_to_table(coalesce(CASE
				WHEN json_typeof(n.value) NOT IN ('object', 'array') OR cardinality(n.path) = deepest
				THEN n.value #>> '{}' END, ''), '[\r\n]+') WITH ORDINALITY AS l(text, n)
			WHERE l.text ~ '\S' OR l.n = 1 AND n.key ~* ':|[0-9a-f]{12}'
			GROUP BY 1, 2, 3 ORDER BY min(n.path || l.n);
			RETURN;
		EXCEPTION WHEN data_exception OR statement_too_complex THEN
			NULL;
		END;
	END IF;
	RETURN QUERY SELECT NULL::text, NULL::text, btrim(l, E' \t')
	FROM regexp_split_to_table(p_text, '[\r\n]+') l WHERE l ~ '\S';
END $$;

-- What looks like a digest or a tag in a line: runs of at least 12 hexadecimal digits or with an algorithm, and words
-- of the form NAME:TAG that no digest follows. `complete` is true for a whole digest, which is then normalized.
CREATE OR REPLACE FUNCTION block_line_entries(p_line text) RETURNS TABLE (entry text, complete boolean)
LANGUAGE sql IMMUTABLE ROWS 2 AS $$
	SELECT CASE WHEN length(m[3]) = 64 THEN 'sha256:' || m[3] ELSE coalesce(m[1] || ':' || m[2], m[3]) END,
		length(coalesce(m[2], m[3])) = CASE m[1] WHEN 'sha512' THEN 128 ELSE 64 END
	FROM regexp_matches(lower(p_line),
		'(sha256|sha512)(?:: ?|%3a|-(?=[0-9a-f]{12}))([0-9a-f]+)|([0-9a-f]{12,})', 'g') m
	WHERE m[3] IS NULL OR m[3] ~ '[a-f]' OR length(m[3]) >= 32
	UNION ALL SELECT w, false FROM regexp_split_to_table(p_line, '[^A-Za-z0-9_.:/@-]+') s, btrim(s, '.:-') w
	WHERE p_line LIKE '%:%' AND w !~* 'sha(256|512):[0-9a-f]'
	AND right(w, 600) ~ '(^|[/:])[a-z0-9._-]*[a-z][a-z0-9._-]*:[A-Za-z0-9_][A-Za-z0-9_.-]*/?$'
$$;

-- Finds the digests in text that was copied from an advisory, a manifest or the output of a client.
--
--   digests, sources  the complete digests anywhere in a line, and the tags that are alone on their lines
--   ambiguous         such tags that can mean several images, each once. They add nothing to `digests`.
--   unresolved        incomplete digests, unknown tags, a package's name alone, and every NAME:TAG among other words
--                     or under a key, whether it is stored or not: an advisory also names the fixed release. They are
--                     a fault if there is nothing else.
--   ignored           the lines with none of these
--
-- What comes from JSON is shown after the path of its keys, which may be all that marks it as the fixed release.
-- Looking up tags takes time, so call this outside the change guard.
CREATE OR REPLACE FUNCTION block_list_read(p_owner bigint, p_images jsonb, p_hosts text[], p_viewer bigint,
	OUT digests text[], OUT sources jsonb[], OUT ignored text[], OUT unresolved text[], OUT ambiguous jsonb[],
	OUT fault jsonb)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	deadline CONSTANT timestamptz := clock_timestamp() + make_interval(secs => least(5, (
		SELECT nullif(extract(epoch FROM current_setting('statement_timeout')::interval), 0) / 2)));
	candidates integer := 0;
	keys text;
	key text;
	line text;
	shown text;
	alone text;
	word text;
	complete boolean;
	ambiguity jsonb;
	tags tag[];
BEGIN
	sources := '{}';
	ignored := '{}';
	unresolved := '{}';
	ambiguous := '{}';
	FOR keys, key, line IN SELECT l.* FROM jsonb_array_elements_text(p_images) AS i(text),
		block_list_lines(i.text) l
	LOOP
		shown := concat_ws(': ', keys, left(line, 200));
		-- Long lists consist of bare digests, for which the regular expressions would take most of the time.
		IF length(line) = 71 AND rtrim(line, '0123456789abcdef') = 'sha256:' AND key IS NULL
		   AND cardinality(sources) + candidates < 10000 THEN
			sources := array_append(sources, jsonb_build_object('digest', line, 'line', shown));
			CONTINUE;
		END IF;
		alone := CASE WHEN length(line) <= 600 AND line !~* '(^|[^\w/.-])sha(256|512):' THEN substring(line FROM
			'^(?:[-*] +)?(?:image: +)?["''`]?(?:[a-z-]+://)?(\w[\w.:/-]*)["''`]?,?$') END;
		word := CASE WHEN keys IS NULL AND alone ~ ':\w[\w.-]*$' THEN alone END;
		tags := ARRAY(SELECT l FROM block_tags(p_owner, word, p_hosts) l WHERE word IS NOT NULL);
		IF tags <> '{}' THEN
			ambiguity := block_tags_ambiguity(word, tags, p_viewer);
			IF ambiguity IS NULL THEN
				sources := array_append(sources, block_tag_source(tags[1]) || jsonb_strip_nulls(
					jsonb_build_object('line', left(line, 200), 'cached_tag', (
						SELECT word FROM package p JOIN account a ON a.id = p.namespace_id
						WHERE p.id = (tags[1]).package_id AND a.cache_id IS NOT NULL))));
			ELSIF NOT EXISTS (SELECT FROM unnest(ambiguous) a WHERE a -> 'tag' = ambiguity -> 'tag') THEN
				ambiguous := array_append(ambiguous,
					ambiguity || jsonb_build_object('line', left(line, 200)));
				candidates := candidates + jsonb_array_length(ambiguity -> 'candidates');
			END IF;
		ELSIF word IS NOT NULL AND word !~* '[0-9a-f]{64}' THEN
			unresolved := array_append(unresolved, message_part(word, 200));
		ELSE
			FOR word, complete IN SELECT * FROM block_line_entries(concat_ws(': ', key, line)) LOOP
				IF complete THEN
					sources := array_append(sources,
						jsonb_build_object('digest', word, 'line', shown));
				ELSE
					unresolved := array_append(unresolved,
						concat_ws(': ', keys, message_part(word, 200)));
				END IF;
			END LOOP;
			IF FOUND THEN
				NULL;
			ELSIF alone ~ '(^|/)[a-z0-9._-]+$'
			      AND EXISTS (SELECT FROM block_tags(p_owner, alone, p_hosts)) THEN
				unresolved := array_append(unresolved, concat_ws(': ', keys, message_part(alone, 200)));
			ELSE
				ignored := array_append(ignored, shown);
			END IF;
		END IF;
		IF cardinality(sources) + candidates > 10000 OR cardinality(ignored) + cardinality(unresolved) > 10000
		   OR clock_timestamp() > deadline THEN
			fault := '{"fault": "long"}';
			EXIT;
		END IF;
	END LOOP;
	digests := ARRAY(SELECT s ->> 'digest' FROM unnest(sources) WITH ORDINALITY AS l(s, n)
		GROUP BY 1 ORDER BY min(n));
	IF fault IS NULL AND digests = '{}' AND ambiguous = '{}' THEN
		fault := jsonb_build_object('text', unresolved[1], 'fault', CASE WHEN unresolved = '{}' THEN 'empty'
			WHEN unresolved[1] ~* '(^|: )(sha(256|512):|[0-9a-f]+([.]{3})?$)' THEN 'digest' ELSE 'tag' END);
	END IF;
END $$;

-- The `sources` of a response, with the reasons of p_owner's existing blocks.
CREATE OR REPLACE FUNCTION block_list_sources(p_owner bigint, p_sources jsonb[]) RETURNS jsonb[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT s || jsonb_build_object('reason', (SELECT b.reason FROM digest_block b
		WHERE b.digest = digest_bytes(s ->> 'digest') AND b.account_id + 0 = p_owner))
		FROM unnest(p_sources) s);
END $$;

-- The part of the response to an addition that describes its list, or an object with a `fault`.
CREATE OR REPLACE FUNCTION block_list_resolve(p_owner bigint, p_images jsonb, p_hosts text[], p_viewer bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	list record := block_list_read(p_owner, p_images, p_hosts, p_viewer);
BEGIN
	RETURN CASE WHEN list.fault IS NOT NULL THEN list.fault
		WHEN list.digests = '{}' THEN jsonb_build_object('fault', 'ambiguous', 'ambiguous', list.ambiguous,
			'text', list.ambiguous[1] -> 'tag',
			'candidates', (SELECT string_agg(format('%s (%s)', c ->> 'digest', c ->> 'state'), ', ')
					FILTER (WHERE n <= 5) || CASE WHEN count(*) > 5 THEN ', ...' ELSE '' END
				FROM jsonb_array_elements(list.ambiguous[1] -> 'candidates')
					WITH ORDINALITY AS l(c, n)))
		ELSE jsonb_build_object('digests', list.digests, 'sources', block_list_sources(p_owner, list.sources),
			'ignored', list.ignored, 'unresolved', list.unresolved, 'ambiguous', list.ambiguous,
			'lagging', block_lagging()) END;
END $$;

-- Writes an audit event for each digest. A call of record() for each would open the log's indexes each time.
CREATE OR REPLACE FUNCTION blocks_record(p_who actor, p_action text, p_owner bigint, p_digests text[], p_reason text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	prefix text := coalesce((SELECT CASE a.kind WHEN :ACCOUNT_USER THEN 'user.' ELSE 'org.' END
		FROM account a WHERE a.id = p_owner), 'site.');
	common jsonb := audit_masked(jsonb_build_object('reason', p_reason));
BEGIN
	INSERT INTO audit (action, actor_id, token_id, namespace_id, request_id, remote, detail)
	SELECT prefix || p_action, p_who.account_id, p_who.token_id, nullif(p_owner, 0), p_who.request_id, p_who.remote,
		common || jsonb_build_object('digest', d)
	FROM unnest(p_digests) d;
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

-- Blocks an array of complete, distinct digests, or changes their reason. Returns false, and changes nothing, if the
-- owner would have too many blocks.
CREATE OR REPLACE FUNCTION blocks_store(p_who actor, p_owner bigint, p_digests jsonb, p_reason text) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
	changed text[];
BEGIN
	IF (SELECT count(*) FROM (SELECT l.digest FROM digest_block l WHERE l.account_id = p_owner
		UNION SELECT digest_bytes(jsonb_array_elements_text(p_digests))) n) > 50000 THEN
		RETURN false;
	END IF;
	WITH stored AS (INSERT INTO digest_block AS l (account_id, algorithm, digest, reason, created_by)
		SELECT p_owner, digest_algorithm(d), digest_bytes(d), p_reason, p_who.account_id
		FROM jsonb_array_elements_text(p_digests) d
		ON CONFLICT (digest, account_id) DO UPDATE SET reason = p_reason WHERE l.reason <> p_reason RETURNING *)
	SELECT array_agg(digest_text(s.algorithm, s.digest)) INTO changed FROM stored s;
	PERFORM blocks_record(p_who, 'block_set', p_owner, changed, p_reason);
	RETURN true;
END $$;

-- The stored tags that each reference in the array p_revert names, or NULLs.
CREATE OR REPLACE FUNCTION block_revert_tags(p_owner bigint, p_revert jsonb, p_hosts text[])
RETURNS TABLE (tag text, package_id bigint, name text) LANGUAGE sql STABLE AS $$
	SELECT r.tag, t.package_id, t.name FROM jsonb_array_elements_text(p_revert) AS r(tag)
	LEFT JOIN block_tags(p_owner, left(r.tag, 600), p_hosts) t ON true
$$;

-- A whole addition in one statement, for a restore that carries blocks over. Only the gateways of 0.7.0 need p_revert.
CREATE OR REPLACE FUNCTION blocks_add(p_who actor, p_owner bigint, p_images jsonb, p_reason text, p_revert jsonb,
	p_hosts text[])
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	list jsonb := block_list_resolve(p_owner, p_images, p_hosts, p_who.account_id);
BEGIN
	IF list ? 'fault' THEN
		RETURN list;
	ELSIF NOT blocks_store(p_who, p_owner, list -> 'digests', p_reason) THEN
		RETURN '{"fault": "full"}';
	END IF;
	RETURN list || jsonb_build_object('reverted',
		ARRAY(SELECT jsonb_build_object('tag', t.tag, 'digest',
				(SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = v.id))
			FROM block_revert_tags(p_owner, p_revert, p_hosts) t
			LEFT JOIN LATERAL (SELECT cache_tag_revert(p_who, t.package_id, t.name)
				WHERE t.name IS NOT NULL) AS v(id) ON true));
END $$;

-- Returns false if p_owner has no such block.
CREATE OR REPLACE FUNCTION block_lift(p_who actor, p_owner bigint, p_digest bytea) RETURNS boolean
LANGUAGE plpgsql AS $$
DECLARE
	b digest_block;
BEGIN
	DELETE FROM digest_block l WHERE l.digest = p_digest AND l.account_id + 0 = p_owner RETURNING * INTO b;
	IF FOUND THEN
		PERFORM blocks_record(p_who, 'block_lift', p_owner, ARRAY[digest_text(b.algorithm, b.digest)],
			b.reason);
	END IF;
	RETURN b.id IS NOT NULL;
END $$;
