-- Functions that this release no longer calls. Earlier releases call them, either directly or from their own functions
-- while `migrate` replaces those. A function is dropped by the first release whose predecessor no longer uses it.

-- manifest_push() without sizes, details of the system and a guard.
CREATE OR REPLACE FUNCTION manifest_store(who actor, in_namespace bigint, its_name text, known bigint,
	was_published boolean, alg smallint, dig bytea, its_kind smallint, its_type text, its_artifact_type text,
	config_alg smallint, config_dig bytea, subject_alg smallint, subject_dig bytea, its_annotations jsonb,
	its_bytes bytea, blob_algs smallint[], blob_digs bytea[], child_algs smallint[], child_digs bytea[],
	tags text[], its_labels jsonb, its_source text, own text, pusher_role smallint, image_algs smallint[],
	image_digs bytea[], layer_type text, its_platform text, told_algs smallint[], told_digs bytea[],
	told_platforms text[])
RETURNS manifest_stored LANGUAGE plpgsql AS $$
DECLARE
	s manifest_pushed;
BEGIN
	s := manifest_push(who, in_namespace, its_name, known, was_published, alg, dig, its_kind, its_type, false,
		its_artifact_type, config_alg, config_dig, subject_alg, subject_dig, its_annotations, its_bytes,
		blob_algs, blob_digs, NULL, child_algs, child_digs, NULL, tags, its_labels, its_source, own,
		pusher_role, image_algs, image_digs, layer_type, its_platform, NULL, told_algs, told_digs,
		told_platforms, NULL, NULL);
	RETURN ROW(s.status, s.manifest_id, s.package_id, s.created, s.published, s.absent_blobs,
		s.absent_children)::manifest_stored;
END $$;

-- audit_wanted() without tags and tokens.
CREATE OR REPLACE FUNCTION audit_conditions(q audit_query, OUT walk text, OUT also text) LANGUAGE plpgsql STABLE AS $$
DECLARE
	low bigint := CASE WHEN q.since IS NOT NULL THEN audit_edge(q.since - interval '2 minutes') - 1 END;
	high bigint := CASE WHEN q.until IS NOT NULL THEN audit_edge(q.until + interval '2 minutes') END;
BEGIN
	IF q.ascending THEN
		low := greatest(low, q.past);
	ELSE
		high := least(high, q.past);
	END IF;
	walk := concat_ws(' AND ', 'a.id > ' || coalesce(low, 0),
		'a.id < ' || coalesce(high, 9223372036854775807),
		CASE WHEN q.package_id IS NOT NULL THEN 'a.package_id = ' || q.package_id
		WHEN q.namespace_id IS NOT NULL THEN 'a.namespace_id = ' || q.namespace_id
		WHEN q.actor_id IS NOT NULL THEN 'a.actor_id = ' || q.actor_id END,
		CASE WHEN q.package_id IS NULL AND (q.namespace_id IS NOT NULL OR q.actor_id IS NULL)
			AND q.action NOT IN ('manifest.', 'manifest.push')
		THEN 'a.action <> ''manifest.push''' END);
	-- A condition on what is NULL is a text with NULL in it, so NULL, and falls out.
	also := concat_ws(' AND ', 'true', 'a.namespace_id = ' || q.namespace_id,
		'a.actor_id = ' || q.actor_id,
		'a.detail ->> ''repository'' = ' || quote_literal(q.repository_id::text),
		CASE WHEN q.action LIKE '%.' THEN 'starts_with(a.action, ' || quote_literal(q.action) || ')'
		ELSE 'a.action = ' || quote_literal(q.action) END,
		'a.at >= ' || quote_literal(q.since), 'a.at < ' || quote_literal(q.until));
END $$;

-- audit_rows() without tokens.
CREATE OR REPLACE FUNCTION audit_page(q audit_query, most integer, room bigint, within integer)
RETURNS TABLE (id bigint, at_ms bigint, action text, actor_id bigint, actor text, token_id bigint, remote text,
request_id text, namespace_id bigint, namespace text, namespace_kind smallint, package_id bigint, package text, detail
text, go_on bigint) LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
DECLARE
	c record := audit_conditions(q);
	way text := CASE WHEN q.ascending THEN 'ASC' ELSE 'DESC' END;
	found integer := 0;
	bytes bigint := 0;
	r record;
BEGIN
	FOR r IN EXECUTE format('SELECT a.* FROM (SELECT * FROM audit a WHERE %s ORDER BY a.id %s LIMIT %s) a'
			' WHERE %s LIMIT %s', c.walk, way, within, c.also, most + 1) LOOP
		IF found = most OR (found > 0 AND bytes > room) THEN
			go_on := id;
			EXIT;
		END IF;
		id := r.id;
		at_ms := extract(epoch FROM r.at) * 1000;
		action := r.action;
		actor_id := r.actor_id;
		actor := (SELECT l.login FROM account l WHERE l.id = r.actor_id);
		token_id := r.token_id;
		remote := r.remote;
		request_id := r.request_id;
		namespace_id := r.namespace_id;
		SELECT l.login, l.kind INTO namespace, namespace_kind FROM account l WHERE l.id = r.namespace_id;
		package_id := r.package_id;
		package := (SELECT p.name FROM package p WHERE p.id = r.package_id);
		detail := r.detail::text;
		found := found + 1;
		bytes := bytes + length(detail);
		RETURN NEXT;
	END LOOP;
	IF go_on IS NULL THEN	-- the walk may have ended before the log did
		EXECUTE format('SELECT a.id FROM audit a WHERE %s ORDER BY a.id %s LIMIT 1 OFFSET %s',
			c.walk, way, within - 1) INTO go_on;
	END IF;
	id := NULL;
	RETURN NEXT;
END $$;

-- identity_enter() for gateways that do not tell whether an address is verified.
CREATE OR REPLACE FUNCTION identity_sign_in(who actor, which bigint, its_subject text, its_login text,
	its_name text, its_email text, its_hash bytea, its_scopes integer, its_idle interval, its_life interval,
	its_remote text, its_agent text, OUT status smallint, OUT login text)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT CASE WHEN e.status > 4 THEN 2 ELSE e.status END, e.login INTO status, login
	FROM identity_enter(who, which, its_subject, NULL, its_login, its_login, its_name, its_email, NULL, its_hash,
			    its_scopes, its_idle, its_life, its_remote, its_agent) e;
END $$;

-- issuer_sign_in_put() without links.
CREATE OR REPLACE FUNCTION issuer_sign_in_set(who actor, which bigint, its_client text, its_secret text,
	its_authorization_url text, its_token_url text, its_scopes text, its_subject_claim text, its_creates text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM issuer WHERE id = which FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	INSERT INTO issuer_sign_in AS s (issuer_id, client_id, client_secret, authorization_url, token_url,
					 scopes, subject_claim, creates)
	VALUES (which, its_client, coalesce(its_secret, ''), its_authorization_url, its_token_url, its_scopes,
		its_subject_claim, its_creates)
	ON CONFLICT (issuer_id) DO UPDATE SET client_id = its_client,
		client_secret = coalesce(its_secret, s.client_secret),
		authorization_url = its_authorization_url, token_url = its_token_url, scopes = its_scopes,
		subject_claim = its_subject_claim, creates = its_creates, updated_at = now();
	PERFORM record(who, 'issuer.sign_in_set', NULL, NULL, jsonb_build_object('issuer', which, 'client_id',
		its_client, 'secret', its_secret IS NOT NULL, 'subject_claim', its_subject_claim,
		'creates', its_creates));
	RETURN true;
END $$;

-- By a password.
CREATE OR REPLACE FUNCTION session_open(who actor, owner bigint, its_hash bytea, its_scopes integer,
	its_idle interval, its_life interval, its_login text, its_remote text, its_agent text)
RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
	RETURN session_make(who, owner, NULL, its_hash, its_scopes, its_idle, its_life, its_login, its_remote,
		its_agent);
END $$;

-- token_exchange_for() without what the issuer says of the job.
CREATE OR REPLACE FUNCTION token_exchange(who actor, bounds token_bounds, owner bigint, of_kind smallint,
	of_repository bigint, its_hash bytea, its_hint text, its_scopes integer, its_note text, ends timestamptz,
	logins text[], names text[], most integer, of_issuer bigint, OUT status smallint, OUT id bigint,
	OUT created_at timestamptz)
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM issuer i WHERE i.id = of_issuer AND i.enabled FOR SHARE;
	IF NOT FOUND THEN
		status := 8;
		RETURN;
	END IF;
	SELECT t.status, t.id, t.created_at INTO status, id, created_at
	FROM token_issue(who, bounds, owner, of_kind, of_repository, its_hash, its_hint, its_scopes, its_note,
			 ends, logins, names, most) t;
	UPDATE token SET issuer_id = of_issuer WHERE token.id = token_exchange.id;
END $$;

-- Without details of the system.
CREATE OR REPLACE FUNCTION children_describe(in_package bigint, algs smallint[], digs bytea[], platforms text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	t record;
BEGIN
	FOR t IN SELECT m.id, w.platform
		FROM unnest(algs, digs, platforms) AS w(alg, dig, platform)
		CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.package_id = in_package
			AND l.algorithm = w.alg AND l.digest = w.dig AND l.variety IS DISTINCT FROM 4
			AND (w.platform IS NULL OR l.platform IS NULL) LIMIT 1 FOR NO KEY UPDATE) m
	LOOP
		UPDATE manifest l SET platform = coalesce(l.platform, t.platform),
			variety = CASE WHEN t.platform IS NULL THEN 4 ELSE l.variety END
		WHERE l.id = t.id;
	END LOOP;
END $$;

-- What was given to somebody; the old one told what is open to everybody, too.
CREATE OR REPLACE FUNCTION list_readable(whose bigint, in_namespace bigint, insider boolean, after text, most bigint)
RETURNS SETOF text LANGUAGE sql STABLE AS 'SELECT given_names(whose, in_namespace, after, most) WHERE insider';

-- How many versions a list has.
CREATE OR REPLACE FUNCTION count_versions(in_package bigint, gone boolean, most bigint)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
BEGIN
	IF gone THEN
		RETURN (SELECT count(*) FROM (SELECT FROM manifest m WHERE m.package_id = in_package
			AND (m.deleted_at IS NOT NULL OR m.deferred_at IS NOT NULL)
			AND m.deleted_at IS DISTINCT FROM to_timestamp(0) LIMIT most) counted);
	END IF;
	RETURN (SELECT count(*) FROM (SELECT FROM manifest m WHERE m.package_id = in_package
		AND m.deleted_at IS NULL AND m.deferred_at IS NULL LIMIT most) counted);
END $$;

-- A manifest that is pushed again.
CREATE OR REPLACE FUNCTION manifest_again(in_package bigint, alg smallint, dig bytea, its_labels jsonb,
	its_source text, its_variety smallint, its_platform text, OUT its_id bigint, OUT came_back boolean)
LANGUAGE plpgsql AS $$
DECLARE
	learns boolean;
BEGIN
	SELECT m.id, coalesce(m.deleted_at, m.deferred_at) IS NOT NULL,
		(m.labels IS NULL AND its_labels IS NOT NULL)
		OR (m.variety IS NULL AND its_variety IS NOT NULL)
		OR (m.platform IS NULL AND its_platform IS NOT NULL)
	INTO its_id, came_back, learns FROM manifest m
	WHERE m.package_id = in_package AND m.algorithm = alg AND m.digest = dig FOR NO KEY UPDATE;
	IF came_back THEN
		UPDATE manifest SET deleted_at = NULL, deferred_at = NULL WHERE id = its_id;
	END IF;
	IF learns THEN
		UPDATE manifest SET labels = coalesce(labels, its_labels),
			source = CASE WHEN labels IS NULL THEN its_source ELSE source END,
			variety = coalesce(variety, its_variety),
			platform = coalesce(platform, its_platform)
		WHERE id = its_id;
	END IF;
END $$;

-- Without details of the system.
CREATE OR REPLACE FUNCTION manifest_family(which bigint, is_new boolean, created boolean, in_package bigint,
	alg smallint, dig bytea, child_algs smallint[], child_digs bytea[], told_algs smallint[], told_digs bytea[],
	told_platforms text[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF is_new THEN
		INSERT INTO manifest_child (manifest_id, package_id, algorithm, digest)
		SELECT which, in_package, c.alg, c.dig FROM unnest(child_algs, child_digs) AS c(alg, dig);
		IF EXISTS (SELECT FROM manifest_absent a WHERE a.package_id = in_package AND a.algorithm = alg
			AND a.digest = dig) THEN
			PERFORM child_arrives(in_package, alg, dig);
		END IF;
	END IF;
	IF created AND cardinality(told_digs) > 0 THEN
		PERFORM children_describe(in_package, told_algs, told_digs, told_platforms);
	END IF;
END $$;

-- node_resume() of a keeper that does not ask what the daemon holds.
CREATE OR REPLACE FUNCTION node_started(its_id integer, its_incarnation bigint, parts smallint[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE node SET compared_incarnation = its_incarnation
	WHERE id = its_id AND compared_incarnation <> its_incarnation;
	IF NOT FOUND THEN
		RETURN;		-- another keeper was faster
	END IF;
	INSERT INTO partition_owes (part, node, urgent)
	SELECT p.part, 0, false FROM unnest(parts) AS p(part) WHERE EXISTS (SELECT FROM instance)
	UNION SELECT o.part, o.node, o.urgent FROM partition_owes o WHERE o.node = its_id
	ORDER BY 1, 2
	ON CONFLICT (part, node) DO UPDATE SET stamp = nextval('partition_owes_stamp'),
		urgent = partition_owes.urgent OR excluded.urgent, not_before = '-infinity', tries = 0;
END $$;

-- nodes_count_downtime() and nodes_mark_out() for keepers that have no keeper.heartbeat_timeout.
CREATE OR REPLACE FUNCTION silence_count(ms bigint, back_ms bigint) RETURNS integer LANGUAGE plpgsql AS $$
BEGIN
	RETURN nodes_count_downtime(interval '15 seconds', ms, back_ms);
END $$;

CREATE OR REPLACE FUNCTION nodes_give_up(ids integer[], ms bigint) RETURNS integer LANGUAGE plpgsql AS $$
BEGIN
	RETURN nodes_mark_out(interval '15 seconds', ids, ms);
END $$;

-- find_manifests() without `violates_policy`. Its callers enforce no pull policies.
CREATE OR REPLACE FUNCTION find_manifest(packages bigint[], tags text[], algs smallint[], digs bytea[])
RETURNS TABLE (ord bigint, id bigint, algorithm smallint, digest bytea, kind smallint, media_type text, size integer)
LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT q.ord, m.id, m.algorithm, m.digest, m.kind, m.media_type, m.size
	FROM unnest(packages, tags, algs, digs)
		WITH ORDINALITY AS q(package_id, tag, algorithm, digest, ord)
	CROSS JOIN LATERAL (
		SELECT manifest.* FROM (SELECT tag.manifest_id FROM tag
			WHERE tag.package_id = q.package_id AND tag.name = q.tag LIMIT 1) t
		CROSS JOIN LATERAL (SELECT * FROM manifest
			WHERE manifest.id = t.manifest_id LIMIT 1) manifest
		UNION ALL
		SELECT manifest.* FROM manifest WHERE manifest.package_id = q.package_id
		AND manifest.algorithm = q.algorithm AND manifest.digest = q.digest
		LIMIT 1) m
	WHERE m.deleted_at IS NULL;
END $$;

-- hold_place() for images that have started.
CREATE OR REPLACE FUNCTION hold_put(p_who actor, p_package_id bigint, p_cluster text, p_algorithms smallint[],
	p_digests bytea[], p_seconds bigint, p_admin boolean)
RETURNS bigint[] LANGUAGE sql AS $$
	SELECT hold_place(p_who, p_package_id, p_cluster, p_algorithms, p_digests, p_seconds, p_admin, true)
$$;

-- hold_put() without an actor.
CREATE OR REPLACE FUNCTION retention_hold_add(in_package bigint, its_cluster text, algs smallint[], digs bytea[],
	seconds bigint, OUT unknown bigint[])
LANGUAGE plpgsql AS $$
BEGIN
	unknown := hold_put(NULL, in_package, its_cluster, algs, digs, seconds, false);
END $$;

-- Scans and totals that included packages and repositories that the caller cannot read, and their helpers.
CREATE OR REPLACE FUNCTION walk_open(of_visibility integer, before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p WHERE p.visibility >= of_visibility::smallint
	AND (p.visibility, p.id) < (of_visibility::smallint, before) AND p.visibility > 0
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL ORDER BY p.visibility DESC, p.id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION walk_linked(repository bigint, before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p WHERE p.repository_id >= repository
	AND (p.repository_id, p.id) < (repository, before) AND p.repository_id IS NOT NULL
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.repository_id DESC, p.id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION walk_created(creator bigint, before bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p WHERE p.publisher_id >= creator
	AND (p.publisher_id, p.id) < (creator, before) AND p.deleted_at IS NULL
	AND p.published_at IS NOT NULL ORDER BY p.publisher_id DESC, p.id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION word_hidden(its_id bigint, its_word text, secret bytea)
RETURNS text LANGUAGE sql STABLE AS $$
	SELECT '.' || encode(sha256(secret || convert_to(its_id || ' ' || its_word, 'UTF8')), 'hex')
$$;

CREATE OR REPLACE FUNCTION word_behind(its_id bigint, place text) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN starts_with(place, '.') THEN coalesce((SELECT w.word FROM package_word w, signing_key k
		WHERE w.package_id = its_id AND word_hidden(its_id, w.word, k.seed) = place LIMIT 1), '') ELSE place END
$$;

CREATE OR REPLACE FUNCTION packages_at_most(whose bigint, in_namespace bigint, visibilities integer, few bigint,
	reach bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	total bigint := 0;
	n bigint;
BEGIN
	IF visibilities & 1 <> 0 THEN
		n := (SELECT count(*) FROM newest_private(whose, in_namespace, few));
		total := CASE WHEN n < few THEN n ELSE packages_between(in_namespace, 0, reach) END;
	END IF;
	FOR v IN 1 .. 2 LOOP
		IF (visibilities >> v) & 1 = 1 THEN
			total := total + packages_between(in_namespace, v, reach);
		END IF;
	END LOOP;
	RETURN total;
END $$;

CREATE OR REPLACE FUNCTION repositories_at_most(person bigint, of_owner bigint, how integer)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF of_owner IS NOT NULL THEN
		RETURN (SELECT count(*) FROM repository r WHERE r.owner_id = of_owner AND r.deleted_at IS NULL);
	END IF;
	RETURN (SELECT count(*) FROM repositories_of(person, how));
END $$;

CREATE OR REPLACE FUNCTION team_packages_at_most(which_team bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT count(DISTINCT t.package_id) FROM team_path p CROSS JOIN LATERAL (SELECT package_id
		FROM package_team WHERE package_team.team_id = p.ancestor_id OFFSET 0) t
		WHERE p.team_id = which_team);
END $$;

CREATE OR REPLACE FUNCTION team_repositories_at_most(which_team bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT count(DISTINCT t.repository_id) FROM team_path p CROSS JOIN LATERAL (SELECT repository_id
		FROM repository_team WHERE repository_team.team_id = p.ancestor_id OFFSET 0) t
		WHERE p.team_id = which_team);
END $$;

CREATE OR REPLACE FUNCTION newest_given(person bigint, in_namespace bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT g.package_id FROM package_grant g
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = g.package_id LIMIT 1) p
	WHERE g.account_id = ANY (ARRAY[person]) AND g.namespace_id BETWEEN in_namespace AND in_namespace
	AND p.visibility = 0 AND p.deleted_at IS NULL AND p.published_at IS NOT NULL AND NOT p.inherits
	ORDER BY g.account_id DESC, g.namespace_id DESC, g.package_id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION newest_of_team(team bigint, in_namespace bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT g.package_id FROM package_team g
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = g.package_id LIMIT 1) p
	WHERE g.team_id = ANY (ARRAY[team]) AND g.namespace_id BETWEEN in_namespace AND in_namespace
	AND p.visibility = 0 AND p.deleted_at IS NULL AND p.published_at IS NOT NULL AND NOT p.inherits
	ORDER BY g.team_id DESC, g.namespace_id DESC, g.package_id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION newest_of_repository(repository bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET
enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT p.id FROM package p WHERE p.repository_id BETWEEN repository AND repository
	AND p.inherits AND p.visibility = 0 AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
	ORDER BY p.repository_id DESC, p.id DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION newest_inheriting(in_namespace bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT walk_inheriting(in_namespace, 9223372036854775807, most);
END $$;

CREATE OR REPLACE FUNCTION newest_private(person bigint, in_namespace bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT s.id FROM reading_ways(person, (SELECT a.organization_id FROM account a
		WHERE a.id = person), in_namespace) w CROSS JOIN LATERAL (
		SELECT newest_packages(in_namespace, 0, most) WHERE w.way = 1
		UNION ALL SELECT newest_given(person, in_namespace, most) WHERE w.way = 2
		UNION ALL SELECT newest_of_team(w.id, in_namespace, most) WHERE w.way = 3
		UNION ALL SELECT newest_of_repository(w.id, most) WHERE w.way = 4
		UNION ALL SELECT newest_inheriting(in_namespace, most) WHERE w.way = 5) s(id);
END $$;

-- signing_key_create() for programs that cannot encrypt the seed.
CREATE OR REPLACE FUNCTION signing_key_add(its_seed bytea, its_public bytea, period interval, lead interval)
RETURNS boolean LANGUAGE sql AS $$
	SELECT secret_note_older_release();
	SELECT signing_key_create(encode(its_seed, 'hex'), its_public, period, lead, false)
$$;

CREATE OR REPLACE FUNCTION signing_key_replace(its_seed bytea, its_public bytea, period interval)
RETURNS boolean LANGUAGE sql AS $$
	SELECT secret_note_older_release();
	SELECT signing_key_create(encode(its_seed, 'hex'), its_public, period, interval '10 minutes', true)
$$;

-- hook_claim_next() for keepers that would sign with an encrypted secret as it is: their attempt fails instead.
CREATE OR REPLACE FUNCTION hook_claim(soon boolean, OUT id bigint, OUT hook_id bigint, OUT guid text,
	OUT event text, OUT payload text, OUT url text, OUT secret text, OUT format smallint, OUT form boolean,
	OUT insecure boolean, OUT target_type text, OUT target_id bigint, OUT answers boolean)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT m.* INTO id, hook_id, guid, event, payload, url, secret, format, form, insecure, target_type, target_id,
		answers FROM hook_claim_next(soon) m;
	IF starts_with(secret, 'packhouse:v') THEN
		PERFORM hook_sent(id, 0, 0, '{}', 'not sent: this release cannot decrypt the secret of the webhook');
		id := NULL;
		secret := NULL;
	END IF;
END $$;

-- Bulk deletion before it used image_versions(). Its dry run looks one index level into earlier pages.
--
-- The next `most` live versions with ids below `before`, the newest first, and which of them are meant: untouched since
-- `older` (pushed, and each tag set, before it), neither pulled nor pushed since `unpulled`, of one of these kinds (0:
-- any), without tags, with tags that are all LIKE one of the patterns. NULL: no condition.
CREATE OR REPLACE FUNCTION versions_meant(in_package bigint, before bigint, most integer, older timestamptz,
	untagged boolean, patterns text[], kinds integer, unpulled timestamptz)
RETURNS TABLE (id bigint, algorithm smallint, digest bytea, tags text, meant boolean) LANGUAGE plpgsql STABLE ROWS
1000 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT m.id, m.algorithm, m.digest, to_json(t.names[1:1000])::text,
		(older IS NULL OR greatest(m.created_at, t.newest) < older)
		AND (NOT untagged OR t.names IS NULL)
		AND (patterns IS NULL OR (t.names IS NOT NULL AND NOT EXISTS (
			SELECT FROM unnest(t.names) AS n(name) WHERE NOT n.name LIKE ANY (patterns))))
		AND (unpulled IS NULL OR greatest(m.created_at, (SELECT v.last_at FROM download_version v
			WHERE v.manifest_id = m.id)) < unpulled)
		AND (kinds = 0 OR version_kinds(m.id) & kinds <> 0)
	FROM (SELECT l.id, l.algorithm, l.digest, l.created_at FROM manifest l WHERE l.package_id = in_package
		AND l.deleted_at IS NULL AND l.deferred_at IS NULL AND l.id < before ORDER BY l.id DESC LIMIT most) m
	CROSS JOIN LATERAL (SELECT array_agg(g.name::text ORDER BY g.name) AS names, max(g.updated_at) AS newest
		FROM tag g WHERE g.manifest_id = m.id) t
	ORDER BY m.id DESC;
END $$;

CREATE OR REPLACE FUNCTION versions_below(in_package bigint, which bigint)
RETURNS SETOF bigint LANGUAGE sql STABLE ROWS 10 AS $$
	SELECT version_children(which)
	UNION SELECT s.id FROM version_subjects(in_package, which, 'infinity') AS s(id) WHERE s.id IS NOT NULL
$$;

-- The version, and all that are below it, step by step; tags can make them circles.
CREATE OR REPLACE FUNCTION versions_down_from(in_package bigint, which bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 10 AS $$
BEGIN
	RETURN QUERY WITH RECURSIVE down(id) AS (
			SELECT which
		UNION
			SELECT b.id FROM down d CROSS JOIN LATERAL versions_below(in_package, d.id) AS b(id))
		SELECT d.id FROM down d LIMIT 10000;
END $$;

-- Was it looked at, and would it have gone but for indexes that need it?
CREATE OR REPLACE FUNCTION version_passed(c deletion_course, which bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN which >= c.before AND (c.kept_from IS NULL OR which < c.kept_from)
		AND which IS DISTINCT FROM c.stayed
		AND EXISTS (SELECT FROM versions_meant(c.package_id, which + 1, 1, c.older, c.untagged, c.patterns,
			c.kinds, c.unpulled) v WHERE v.id = which AND v.meant)
		AND NOT (c.spares AND version_popular(which))
		AND NOT versions_fixed(c.package_id, ARRAY[which]);
END $$;

CREATE OR REPLACE FUNCTION version_swept(c deletion_course, which bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT version_passed(c, which)
$$;

CREATE OR REPLACE FUNCTION version_foreseen(c deletion_course, which bigint, deep integer DEFAULT 0)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT version_passed(c, which) AND (c.mode = 2 OR NOT version_needed(which, '{}'))
$$;

CREATE OR REPLACE FUNCTION version_untagged(c deletion_course, which bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT CASE c.mode WHEN 1 THEN version_foreseen(c, which) ELSE version_passed(c, which) END
$$;

CREATE OR REPLACE FUNCTION versions_foreseen(c deletion_course, ids bigint[]) RETURNS bigint[] LANGUAGE sql STABLE AS $$
	SELECT ARRAY(SELECT n.id FROM (SELECT versions_needing(ids) LIMIT 10000) AS n(id)
		WHERE version_foreseen(c, n.id))
$$;

-- A page of a dry run: as versions_meant(), but that what has gone by now needs nothing, and is not there. Behind them
-- rows with an id alone: what version_remove() is to be told to have gone.
CREATE OR REPLACE FUNCTION versions_meant_then(c deletion_course, most integer)
RETURNS TABLE (id bigint, algorithm smallint, digest bytea, tags text, meant boolean) LANGUAGE plpgsql STABLE ROWS
1000 AS $$
#variable_conflict use_column
DECLARE
	gone bigint[] := versions_foreseen(c, ARRAY(SELECT walk_versions(c.package_id, false, 0, c.before, most)));
BEGIN
	RETURN QUERY SELECT v.id, v.algorithm, v.digest, v.tags,
		v.meant AND v.id <> ALL (gone) AND (c.kinds & 4 = 0 OR gone = '{}'
			OR version_kinds(v.id) & c.kinds & ~4 <> 0
			OR version_needed(v.id, gone))
	FROM versions_meant(c.package_id, c.before, most, c.older, c.untagged, c.patterns, c.kinds, c.unpulled) v;
	RETURN QUERY SELECT g, NULL::smallint, NULL::bytea, NULL, false FROM unnest(gone) g;
END $$;

-- As versions_last(): when these go, and `lost` have lost their tags, is a version with a tag left? One of them; NULL:
-- those that go have no tags; a negative number: the id of the newest with one that goes. Looked for among the 500 tags
-- that were set the longest ago and the 500 newest ones: when there are more and none of these tells, there is supposed
-- to be one.
CREATE OR REPLACE FUNCTION versions_left(c deletion_course, lost bigint[], going bigint[])
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan =
off AS $$
DECLARE
	few CONSTANT integer := 500;
	old bigint[];
	new bigint[];
	newest bigint;
	which bigint;
BEGIN
	newest := (SELECT max(q.id) FROM unnest(going) AS q(id) WHERE q.id <> ALL (lost) AND EXISTS (SELECT FROM tag t
		WHERE t.manifest_id = q.id AND tag_counts(t.name)));
	IF newest IS NULL THEN
		RETURN NULL;
	END IF;
	old := ARRAY(SELECT t.manifest_id FROM tag t WHERE t.package_id BETWEEN c.package_id AND c.package_id
		AND NOT t.aside
		ORDER BY t.package_id DESC, t.updated_at LIMIT few);
	IF cardinality(old) = few THEN
		new := ARRAY(SELECT t.manifest_id FROM tag t WHERE t.package_id BETWEEN c.package_id AND c.package_id
			AND NOT t.aside
			ORDER BY t.package_id, t.updated_at DESC LIMIT few);
	END IF;
	which := (SELECT q.id FROM unnest(old || new) AS q(id)
		WHERE q.id <> ALL (lost) AND q.id <> ALL (going) AND NOT version_untagged(c, q.id) LIMIT 1);
	IF which IS NOT NULL THEN
		RETURN which;
	END IF;
	RETURN CASE WHEN cardinality(old) = few THEN 9223372036854775807 ELSE -newest END;
END $$;

-- image_versions(), image_plan(), image_delete() and image_delete_parts() for rules only.
CREATE OR REPLACE FUNCTION retention_versions(in_package bigint, before bigint, most integer)
RETURNS TABLE (id bigint, algorithm smallint, digest bytea, kinds integer, tags text, pushed bigint, pulled bigint,
	popular boolean, held boolean, part boolean)
LANGUAGE sql STABLE ROWS 500 AS $$
	SELECT v.id, v.algorithm, v.digest, v.kinds, CASE WHEN v.part THEN '' ELSE v.tags END, v.sequence / 1000000,
		v.pulled, v.popular, v.held OR v.unchecked, v.part OR v.attached
	FROM walk_versions(in_package, false, 0, before, most) AS w(id)
	CROSS JOIN LATERAL image_versions(in_package, ARRAY[w.id], now(), 'infinity', false) v ORDER BY v.id DESC
$$;

CREATE OR REPLACE FUNCTION retention_plan(in_package bigint, which bigint, without bigint[], most integer,
	OUT goes bigint[], OUT waits bigint[])
LANGUAGE sql STABLE AS $$
	SELECT p.goes, p.waits FROM image_plan(in_package, which, 0::smallint, true, without, most) p
$$;

CREATE OR REPLACE FUNCTION retention_delete(in_package bigint, which bigint, stamp text, its_tags text,
	its_pushed bigint, its_pulled bigint, rule text, most integer, OUT status smallint, OUT gone bigint[])
LANGUAGE sql AS $$
	SELECT d.status, d.goes FROM image_delete(ROW(NULL, NULL, NULL, NULL)::actor, in_package, which,
		1::smallint, false, stamp, its_tags, its_pushed, its_pulled, rule, most) d
$$;

CREATE OR REPLACE FUNCTION retention_follow(in_package bigint, image bigint, roots bigint[], rule text, most integer)
RETURNS bigint[] LANGUAGE sql AS $$
	SELECT image_delete_parts(ROW(NULL, NULL, NULL, NULL)::actor, in_package, image, roots, rule, most)
$$;

-- tag_replace() without a precondition.
CREATE OR REPLACE FUNCTION tag_put(who actor, in_package bigint, its_name text, which bigint, alg smallint,
	dig bytea, own text, pusher_role smallint, OUT status smallint, OUT created boolean)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT * INTO status, created
	FROM tag_replace(who, in_package, its_name, which, alg, dig, own, pusher_role, NULL);
END $$;

-- find_blobs() without `cold`. Its callers fail to read a cold blob, because that has no chunks, and respond with 503.
CREATE OR REPLACE FUNCTION find_blob(packages bigint[], algs smallint[], digs bytea[], with_chunks boolean[])
RETURNS TABLE (ord bigint, gen bigint, size bigint, lost boolean, chunks bytea) LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT q.ord, b.gen, b.size, b.lost_at IS NOT NULL,
		CASE WHEN q.wanted AND b.size <= 67108864 THEN chunk_list(b.gen) END
	FROM unnest(packages, algs, digs, with_chunks)
		WITH ORDINALITY AS q(package_id, algorithm, digest, wanted, ord)
	CROSS JOIN LATERAL (SELECT FROM package_blob l WHERE l.package_id = q.package_id
		AND l.algorithm = q.algorithm AND l.digest = q.digest AND l.deleted_at IS NULL
		LIMIT 1) l
	CROSS JOIN LATERAL (SELECT * FROM blob
		WHERE blob.algorithm = q.algorithm AND blob.digest = q.digest LIMIT 1) b;
END $$;

-- permissions_of() without the fields of a cache.
CREATE OR REPLACE FUNCTION find_one_rights(its_hash bytea, its_token bigint, its_account bigint, namespace text,
	its_name text, its_upload uuid)
RETURNS rights LANGUAGE plpgsql STABLE AS $$
DECLARE
	p permissions := permissions_of(its_hash, its_token, its_account, namespace, its_name, its_upload);
BEGIN
	RETURN (p.ord, p.state, p.token_id, p.account_id, p.login, p.kind, p.scopes, p.site_admin, p.expires_at,
		p.unused, p.account_kind, p.repository_id, p.limited, p.namespace_id, p.package_id, p.published,
		p.visibility, p.role, p.may_create, p.upload_gen, p.upload_version, p.upload_size, p.upload_chunks,
		p.upload_algorithm, p.upload_state, p.namespace_kind, p.outside, p.moved_to)::rights;
END $$;

-- permissions_all() without the fields of a cache.
CREATE OR REPLACE FUNCTION find_rights(hashes bytea[], token_ids bigint[], account_ids bigint[],
	namespaces text[], names text[], uploads text[])
RETURNS SETOF rights LANGUAGE plpgsql STABLE ROWS 10 AS $$
DECLARE
	one rights;
BEGIN
	FOR i IN 1 .. cardinality(names) LOOP
		one := find_one_rights(hashes[i], token_ids[i], account_ids[i], namespaces[i], names[i],
			uploads[i]::uuid);
		one.ord := i;
		RETURN NEXT one;
	END LOOP;
END $$;
