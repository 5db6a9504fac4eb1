-- Creates webhook messages from the audit log. Keepers deliver them.
--
--   audit ──hooks_notice()──▶ hook_unread ──hooks_tell()──▶ hook_delivery ──▶ hook_claim_message(), a keeper sends,
--                                                                             hook_sent(): hook_sending.sql
--
-- A deleted or restored package causes an event for each version or tag. hook_backlog holds the position in the
-- package, and hooks_backlog() queues more events as the receiver accepts them.
--
-- Audit IDs are assigned before their transactions commit. The log is therefore read only up to a row before which no
-- other can still appear: every transaction that was writing to the log when that row was the last one has ended.
--
-- Creating messages is slower than reading the log, so owners take turns. An owner with a hundred webhooks, or one who
-- deletes a hundred thousand versions, does not delay the others.
--
-- A receiver that is unreachable or rejects a message delays only its own messages. Statements stop early, before the
-- statement timeout, which would otherwise roll back the same work on every attempt.

-- Whether the creator of a webhook still has the permission to create it. If not, nothing is queued or sent.
CREATE OR REPLACE FUNCTION hook_enabled(h hook) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN h.creator_id IS NULL OR creator_manages(h.creator_id, h.account_id) OR EXISTS (SELECT FROM package p
		WHERE p.id = h.package_id AND p.namespace_id = h.account_id
			AND creator_role(h.creator_id, p) = :ROLE_ADMIN);
END $$;

-- Whether new events are queued for a webhook. If a restore has disabled it, they wait until it is enabled.
CREATE OR REPLACE FUNCTION hook_listens(h hook) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT h.active THEN
		h.active := EXISTS (SELECT FROM restore_disabled d
			WHERE d.kind = 'hook' AND d.id = h.id AND d.updated_at = h.updated_at);
	END IF;
	RETURN h.active AND h.service IS DISTINCT FROM 'heartbeat' AND hook_enabled(h)
		AND NOT EXISTS (SELECT FROM account a WHERE a.id = h.account_id AND a.suspended_at IS NOT NULL);
END $$;

-- Why an active webhook does not deliver its messages, or NULL.
CREATE OR REPLACE FUNCTION hook_fault(h hook) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN NOT h.active THEN NULL WHEN NOT hook_enabled(h) THEN 'disabled'
		WHEN h.failures >= 3 THEN 'failing' END
$$;

-- A payload as an account may see it. An admin of a package need not have access to the linked repository, and a token
-- that is limited to single packages (p_limited) sees only public repositories.
CREATE OR REPLACE FUNCTION hook_payload(h hook, p_payload text, p_viewer bigint, p_limited boolean)
RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	linked jsonb;
BEGIN
	IF h.package_id IS NULL OR p_viewer IS NULL OR (namespace_owned(h.account_id, p_viewer) AND NOT p_limited) THEN
		RETURN p_payload;
	END IF;
	linked := p_payload::jsonb -> 'repository';
	IF linked ->> 'visibility' <> 'public' AND (p_limited OR NOT EXISTS (SELECT FROM repository r
			WHERE r.owner_id = (linked #>> '{owner,id}')::bigint AND r.deleted_at IS NULL
			AND r.key = lower((linked ->> 'name') COLLATE "C")
			AND repository_visible(p_viewer, NULL, r.id))) THEN
		RETURN p_payload::jsonb - 'repository';
	END IF;
	RETURN p_payload;
END $$;

CREATE OR REPLACE FUNCTION hook_user(origin text, which bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	a record;
	word text;
	url text;
BEGIN
	SELECT l.id, l.login, l.kind, l.site_admin INTO a FROM account l WHERE l.id = which;
	word := CASE a.kind WHEN :ACCOUNT_USER THEN 'User'
		WHEN :ACCOUNT_ORGANIZATION THEN 'Organization' ELSE 'Bot' END;
	url := format('%s/api/v3/users/%s', origin, a.login);
	RETURN jsonb_build_object('login', a.login, 'id', a.id, 'node_id',
		encode(convert_to(format('0%s:%s%s', length(word), word, a.id), 'UTF8'), 'base64'),
		'avatar_url', format('%s/assets/avatars/%s', origin, a.id), 'gravatar_id', '', 'url', url,
		'html_url', origin || account_page_path(a.login), 'followers_url', url || '/followers',
		'following_url', url || '/following{/other_user}', 'gists_url', url || '/gists{/gist_id}',
		'starred_url', url || '/starred{/owner}{/repo}', 'subscriptions_url', url || '/subscriptions',
		'organizations_url', url || '/orgs', 'repos_url', url || '/repos', 'events_url',
		url || '/events{/privacy}', 'received_events_url', url || '/received_events', 'type', word,
		'site_admin', a.site_admin);
END $$;

-- An organization as the REST API shows it in lists. A user is returned as by hook_user().
CREATE OR REPLACE FUNCTION hook_organization(p_origin text, p_id bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN hook_user(p_origin, p_id) || coalesce((SELECT jsonb_build_object('url', u.url,
			'description', nullif(a.description, ''), 'repos_url', u.url || '/repos',
			'events_url', u.url || '/events', 'hooks_url', u.url || '/hooks',
			'issues_url', u.url || '/issues', 'members_url', u.url || '/members{/member}',
			'public_members_url', u.url || '/public_members{/member}')
		FROM account a, format('%s/api/v3/orgs/%s', p_origin, a.login) u(url)
		WHERE a.id = p_id AND a.kind = :ACCOUNT_ORGANIZATION), '{}');
END $$;

-- Describes a manifest's config and layers in GitHub's format. They are empty for an index or a large manifest.
CREATE OR REPLACE FUNCTION hook_manifest(m manifest, uri text) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	said jsonb := CASE WHEN m.kind = :MANIFEST_IMAGE AND m.size <= 65536 THEN manifest_json(m.bytes) END;
BEGIN
	RETURN jsonb_build_object('digest', digest_text(m.algorithm, m.digest), 'media_type', m.media_type, 'uri', uri,
		'size', m.size, 'config', jsonb_build_object('digest', coalesce(said #>> '{config,digest}', ''),
			'media_type', coalesce(said #>> '{config,mediaType}', ''),
			'size', coalesce((said #> '{config,size}'), '0')),
		'layers', coalesce((SELECT jsonb_agg(jsonb_build_object('digest', coalesce(l ->> 'digest', ''),
				'media_type', coalesce(l ->> 'mediaType', ''), 'size', coalesce(l -> 'size', '0')))
			FROM jsonb_path_query(said, '$.layers[0 to 199]') l), '[]'));
END $$;

-- The labels that GitHub lists by name, and all labels; NULL if there are none.
CREATE OR REPLACE FUNCTION hook_labels(labels jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN labels IS NOT NULL AND labels <> '{}' THEN jsonb_build_object(
		'description', coalesce(labels ->> 'org.opencontainers.image.description', ''),
		'source', coalesce(labels ->> 'org.opencontainers.image.source', ''),
		'revision', coalesce(labels ->> 'org.opencontainers.image.revision', ''),
		'image_url', coalesce(labels ->> 'org.opencontainers.image.url', ''),
		'licenses', coalesce(labels ->> 'org.opencontainers.image.licenses', ''),
		'all_labels', labels) END
$$;

-- Builds the `package` object of GitHub's event for a tag that now points to a version.
CREATE OR REPLACE FUNCTION hook_package(h hook, r audit, its_tag text) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	p package;
	m manifest;
	owner record;
	full_name text;
	page text;
	name text := r.detail ->> 'digest';
	pull text;
BEGIN
	SELECT * INTO p FROM package l WHERE l.id = r.package_id;
	SELECT l.login, l.kind INTO owner FROM account l WHERE l.id = p.namespace_id;
	SELECT * INTO m FROM manifest l WHERE l.package_id = p.id
	AND l.algorithm = CASE WHEN name LIKE 'sha256:%' THEN 1 ELSE 2 END
	AND l.digest = decode(split_part(name, ':', 2), 'hex');
	full_name := format('%s/%s', owner.login, p.name);
	pull := format('%s/%s:%s', regexp_replace(h.origin, '^.*//', ''), full_name, its_tag);
	page := format('%s/%s/%s/packages/container/package/%s', h.origin,
		CASE owner.kind WHEN :ACCOUNT_ORGANIZATION THEN 'orgs' ELSE 'users' END,
			owner.login, replace(p.name, '/', '%2F'));
	RETURN jsonb_build_object('id', p.id, 'name', p.name, 'namespace', owner.login, 'description', p.description,
		'ecosystem', 'CONTAINER', 'package_type', 'CONTAINER', 'html_url', page,
		'created_at', rfc3339(p.created_at), 'updated_at', rfc3339(r.at),
		'owner', hook_user(h.origin, p.namespace_id),
		'package_version', jsonb_build_object('id', m.id, 'version', name, 'name', name, 'summary', '',
			'description', coalesce(m.labels ->> 'org.opencontainers.image.description', ''),
			'manifest', '', 'html_url', page, 'target_commitish',
			coalesce(m.labels ->> 'org.opencontainers.image.version', ''), 'target_oid',
			coalesce(m.labels ->> 'org.opencontainers.image.revision', ''),
			'created_at', rfc3339(m.created_at), 'updated_at', rfc3339(r.at),
			'metadata', '[]'::jsonb, 'package_files', '[]'::jsonb, 'package_url', pull,
			'installation_command', 'docker pull ' || pull,
			'author', hook_user(h.origin, coalesce(r.actor_id, p.namespace_id)),
			'container_metadata', jsonb_build_object('tag', jsonb_build_object('name', its_tag,
					'digest', name), 'labels', hook_labels(m.labels), 'manifest',
				hook_manifest(m, format('%s/v2/%s/manifests/%s', h.origin, full_name, name)))),
		'registry', jsonb_build_object('about_url', h.origin || '/help', 'name', 'Packhouse',
			'type', 'CONTAINER', 'url', h.origin, 'vendor', 'Packhouse'));
END $$;

-- The repository that a package is linked to, as the REST API shows it; NULL: there is none. See hook_payload().
-- The gateway renders the same fields in C; tests/cluster/test_hook_events.py compares the two.
CREATE OR REPLACE FUNCTION hook_repository(origin text, of_package bigint) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	r repository := (SELECT l FROM repository l WHERE l.deleted_at IS NULL
		AND l.id = (SELECT p.repository_id FROM package p WHERE p.id = of_package));
	owner text := (SELECT a.login FROM account a WHERE a.id = r.owner_id);
	url text := format('%s/api/v3/repos/%s/%s', origin, owner, r.name);
	page text := CASE WHEN r.url ~* '^https?://' THEN r.url ELSE origin || account_page_path(owner) END;
	source text := coalesce(nullif(r.url, ''), page);
BEGIN
	IF r.id IS NULL THEN
		RETURN NULL;
	END IF;
	RETURN jsonb_build_object('id', coalesce(r.public_id, r.id), 'node_id', encode(convert_to(
			format('010:Repository%s', coalesce(r.public_id, r.id)), 'UTF8'), 'base64'),
		'name', r.name, 'full_name', format('%s/%s', owner, r.name), 'private',
			r.visibility <> :VISIBILITY_PUBLIC,
		'visibility', (ARRAY['private', 'internal', 'public'])[r.visibility + 1],
		'owner', hook_user(origin, r.owner_id), 'description', nullif(r.description, ''),
		'homepage', nullif(r.homepage, ''), 'url', url, 'html_url', page, 'source_url', nullif(r.url, ''),
		'clone_url', source, 'git_url', source, 'ssh_url', source, 'svn_url', page,
		'created_at', rfc3339(r.created_at), 'updated_at', rfc3339(r.updated_at))
	|| '{"fork": false, "archived": false, "disabled": false, "pushed_at": null, "language": null, "license": null,
		"mirror_url": null, "size": 0, "forks": 0, "forks_count": 0, "open_issues": 0, "open_issues_count": 0,
		"watchers": 0, "watchers_count": 0, "stargazers_count": 0, "network_count": 0, "subscribers_count": 0,
		"has_pages": false, "has_issues": false, "has_projects": false, "has_wiki": false,
		"has_downloads": false, "has_discussions": false, "is_template": false, "default_branch": "main",
		"topics": []}'
	|| coalesce(r.kept, '{}')
	|| (SELECT jsonb_object_agg(p.key || '_url', url || p.value) FROM jsonb_each_text('{
		"archive": "/{archive_format}{/ref}", "assignees": "/assignees{/user}", "blobs": "/git/blobs{/sha}",
		"branches": "/branches{/branch}", "collaborators": "/collaborators{/collaborator}",
		"comments": "/comments{/number}", "commits": "/commits{/sha}", "compare": "/compare/{base}...{head}",
		"contents": "/contents/{+path}", "contributors": "/contributors", "deployments": "/deployments",
		"downloads": "/downloads", "events": "/events", "forks": "/forks", "git_commits": "/git/commits{/sha}",
		"git_refs": "/git/refs{/sha}", "git_tags": "/git/tags{/sha}", "hooks": "/hooks",
		"issue_comment": "/issues/comments{/number}", "issue_events": "/issues/events{/number}",
		"issues": "/issues{/number}", "keys": "/keys{/key_id}", "labels": "/labels{/name}",
		"languages": "/languages", "merges": "/merges", "milestones": "/milestones{/number}",
		"notifications": "/notifications{?since,all,participating}", "pulls": "/pulls{/number}",
		"releases": "/releases{/id}", "stargazers": "/stargazers", "statuses": "/statuses/{sha}",
		"subscribers": "/subscribers", "subscription": "/subscription", "tags": "/tags", "teams": "/teams",
		"trees": "/git/trees{/sha}"}') p);
END $$;

-- The type of Harbor's event for an audit action; NULL: there is none.
CREATE OR REPLACE FUNCTION hook_harbor_type(p_action text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN p_action IN ('manifest.push', 'manifest.restore', 'package.restore') THEN 'PUSH_ARTIFACT'
		WHEN p_action IN ('manifest.delete', 'manifest.defer', 'tag.delete', 'package.delete')
		THEN 'DELETE_ARTIFACT' END
$$;

-- Harbor's event, which Argo CD Image Updater and Keel read as well. A digest in `tags` stands for no tag.
CREATE OR REPLACE FUNCTION hook_harbor(h hook, r audit, tags jsonb) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = r.package_id);
	owner text := (SELECT l.login FROM account l WHERE l.id = p.namespace_id);
	full_name text := format('%s/%s', owner, p.name);
BEGIN
	RETURN jsonb_build_object('type', hook_harbor_type(r.action), 'occur_at', extract(epoch FROM r.at)::bigint,
		'operator', coalesce((SELECT l.login FROM account l WHERE l.id = r.actor_id), 'packhouse'),
		'event_data', jsonb_build_object('resources', (SELECT jsonb_agg(jsonb_build_object(
				'digest', r.detail ->> 'digest', 'tag', t, 'resource_url',
				format('%s/%s%s%s', regexp_replace(h.origin, '^.*//', ''), full_name,
					CASE WHEN t LIKE '%:%' THEN '@' ELSE ':' END, t)))
			FROM jsonb_array_elements_text(tags) t),
			'repository', jsonb_build_object('date_created', extract(epoch FROM p.created_at)::bigint,
				'name', p.name, 'namespace', owner, 'repo_full_name', full_name, 'repo_type',
				CASE p.visibility WHEN :VISIBILITY_PUBLIC THEN 'public' ELSE 'private' END)));
END $$;

-- The key of an event's sentence in the web UI's audit log, the values for it, and a link. The IDs of other objects are
-- omitted, which selects a general sentence. p_tag is set for the event `package`.
CREATE OR REPLACE FUNCTION hook_chat_values(h hook, r audit, p_tag jsonb) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT coalesce(r.detail, '{}') - '{account,repository,from,to}'::text[] || jsonb_build_object(
		'sentence', CASE WHEN p_tag IS NOT NULL AND r.action = 'package.restore' THEN 'manifest.restore'
			WHEN r.detail @> '{"mode": "off"}' OR r.detail @> '{"inherits": false}' THEN r.action || ':off'
			ELSE r.action END,
		'action', r.action, 'actor', (SELECT a.login FROM account a WHERE a.id = r.actor_id),
		'package', o.login || '/' || p.name, 'target', concat_ws('/', o.login, p.name),
		'version', coalesce(p_tag, nullif(r.detail -> 'tags', '[]'), to_jsonb(left(r.detail ->> 'digest', 19))),
		'html_url', CASE WHEN p.namespace_id = o.id AND p.deleted_at IS NULL
			THEN hook_package(h, r, '') ->> 'html_url' ELSE h.origin || account_page_path(o.login) END)
	FROM account o LEFT JOIN package p ON p.id = r.package_id WHERE o.id = r.namespace_id
$$;

-- Queues a message. Only the newest 2,000 stay pending for a receiver, because they describe the current state.
-- No later event replaces one about a problem, and hook_problems_tell() limits their number.
CREATE OR REPLACE FUNCTION hook_tell(h hook, r audit, its_event text, its_action text, body jsonb)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	owner record;
	oldest bigint;
	repository jsonb;
BEGIN
	IF (SELECT count(*) FROM (SELECT FROM hook_delivery w WHERE w.hook_id = h.id AND w.next_at IS NOT NULL
			LIMIT 2000) l) = 2000 THEN
		oldest := (SELECT w.id FROM hook_delivery w WHERE w.hook_id = h.id AND w.next_at IS NOT NULL
			ORDER BY w.id DESC OFFSET 1999 LIMIT 1);
		UPDATE hook_delivery w SET next_at = NULL, status = coalesce(w.status, 0),
			answer = coalesce(w.answer, 'not sent: 2,000 newer deliveries are waiting')
		WHERE w.id IN (SELECT l.id FROM hook_delivery l WHERE l.hook_id = h.id AND l.id <= oldest
			AND l.next_at IS NOT NULL AND (l.event <> 'problem' OR l.redelivery) FOR UPDATE SKIP LOCKED);
	END IF;
	IF h.format = :HOOK_GITHUB THEN
		SELECT l.login, l.kind INTO owner FROM account l WHERE l.id = r.namespace_id;
		body := jsonb_build_object('action', its_action, 'sender',
			hook_user(h.origin, coalesce(r.actor_id, r.namespace_id))) || body;
		IF owner.kind = :ACCOUNT_ORGANIZATION THEN
			body := body || jsonb_build_object('organization', hook_organization(h.origin, r.namespace_id));
		END IF;
		repository := hook_repository(h.origin, r.package_id);
		IF repository IS NOT NULL THEN
			body := body || jsonb_build_object('repository', repository);
		END IF;
	END IF;
	IF h.service IS NOT NULL AND r.id IS NOT NULL THEN
		body := body || jsonb_build_object('chat',
			hook_chat_values(h, r, body -> its_event #> '{package_version,container_metadata,tag,name}'));
	END IF;
	INSERT INTO hook_delivery (hook_id, package_id, event, action, payload)
	VALUES (h.id, coalesce(r.package_id, 0), its_event, its_action, body);
	PERFORM hook_log_add(h, octet_length(body::text));
END $$;

-- Follows every insert into hook_delivery: wakes the senders and counts the payload.
CREATE OR REPLACE FUNCTION hook_log_add(h hook, p_bytes integer) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO hook_told VALUES (h.id);
	INSERT INTO hook_log_size AS s VALUES (coalesce(h.account_id, 0), p_bytes)
	ON CONFLICT (account_id) DO UPDATE SET bytes = s.bytes + excluded.bytes;
END $$;

-- Limits the payloads of one owner's webhooks (0: the registry's) to 64 MiB. Above that, it deletes messages down to
-- 48 MiB, so that recounting is rare: finished ones before pending ones, and first the oldest of the largest log.
CREATE OR REPLACE FUNCTION hook_log_trim(p_owner bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM hook_log_size s WHERE s.account_id = p_owner AND s.bytes > 64 << 20) THEN
		RETURN;
	END IF;
	WITH stored AS (SELECT d.id, octet_length(d.payload) AS bytes, d.next_at IS NULL AS finished,
			d.tries > 0 AND d.status IS NULL AS sending,
			sum(octet_length(d.payload)) OVER (PARTITION BY d.hook_id, d.next_at IS NULL ORDER BY d.id DESC)
				AS depth
		FROM hook h JOIN hook_delivery d ON d.hook_id = h.id
		WHERE h.account_id = p_owner OR (p_owner = 0 AND h.account_id IS NULL)),
	excess AS (SELECT r.id FROM (SELECT s.id, sum(s.bytes) OVER (ORDER BY s.sending DESC, s.finished, s.depth, s.id)
			AS total FROM stored s) r
		WHERE r.total > 48 << 20 ORDER BY r.total DESC LIMIT 10000),
	deleted AS (DELETE FROM hook_delivery d WHERE d.id = ANY (ARRAY(SELECT l.id FROM hook_delivery l
			WHERE l.id = ANY (ARRAY(SELECT e.id FROM excess e)) FOR UPDATE SKIP LOCKED))
		RETURNING octet_length(d.payload) AS bytes)
	UPDATE hook_log_size s SET bytes = (SELECT coalesce(sum(l.bytes), 0) FROM stored l)
		- (SELECT coalesce(sum(l.bytes), 0) FROM deleted l)
	WHERE s.account_id = p_owner;
END $$;

-- Whether a webhook subscribes to the events that an audit action causes for single tags and versions.
CREATE OR REPLACE FUNCTION hook_wants_versions(h hook, p_action text) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE hook_harbor_type(p_action)
		WHEN 'PUSH_ARTIFACT' THEN h.events && '{*,package}'
		OR h.format = :HOOK_GITHUB AND h.events && '{registry_package}'
		WHEN 'DELETE_ARTIFACT' THEN h.format = :HOOK_HARBOR AND h.events && '{*,package_change}'
		ELSE false END
$$;

-- Queues the events for one tag of the version in r.detail. For a version without tags, p_tag is its digest, as in
-- Harbor. A message in Harbor's format could list several tags, but receivers read only the first.
CREATE OR REPLACE FUNCTION hook_queue_tag(h hook, r audit, p_tag text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	word text;
BEGIN
	IF h.format = :HOOK_HARBOR THEN
		PERFORM hook_tell(h, r, 'package', r.action, hook_harbor(h, r, jsonb_build_array(p_tag)));
		RETURN;
	END IF;
	FOREACH word IN ARRAY ARRAY['package', 'registry_package'] LOOP
		IF word = ANY (h.events) OR (word = 'package' AND '*' = ANY (h.events)) THEN
			PERFORM hook_tell(h, r, word, 'published', jsonb_build_object(word, hook_package(h, r, p_tag)));
		END IF;
	END LOOP;
END $$;

-- Queues the next events for a deleted or restored package, oldest version first: at most 100 tags and 2,000 versions.
-- It queues nothing, and returns false, while 500 messages are pending, so that they never displace other events.
CREATE OR REPLACE FUNCTION hook_backlog_step(h hook, b hook_backlog) RETURNS boolean LANGUAGE plpgsql
SET enable_bitmapscan = off AS $$
DECLARE
	r audit := (SELECT a FROM audit a WHERE a.id = b.audit_id);
	m record;
	reference text;
	events integer := 0;
	versions integer := 0;
BEGIN
	IF EXISTS (SELECT FROM hook_delivery w WHERE w.hook_id = h.id AND w.next_at IS NOT NULL OFFSET 499) THEN
		RETURN false;
	END IF;
	-- Later pushes have their own events. After a transfer, the package is no longer visible to this webhook.
	<<walk>>
	FOR m IN SELECT l.id, l.created_at, digest_text(l.algorithm, l.digest) AS digest FROM manifest l
		WHERE l.package_id = b.package_id AND l.deleted_at IS NULL AND l.id >= b.manifest_id
		AND EXISTS (SELECT FROM package p WHERE p.id = b.package_id AND p.namespace_id = r.namespace_id)
		ORDER BY l.id LIMIT 2000 LOOP
		versions := versions + 1;
		IF m.id > b.manifest_id THEN
			b.manifest_id := m.id;
			b.tag := '';
		END IF;
		r.detail := jsonb_build_object('digest', m.digest);
		FOR reference IN SELECT coalesce(t.name, m.digest) FROM (SELECT) version
			LEFT JOIN tag t ON t.manifest_id = m.id AND NOT t.aside AND t.updated_at <= r.at
			WHERE coalesce(t.name, m.digest) > b.tag AND m.created_at <= r.at
			AND (t.name IS NOT NULL OR r.action = 'package.delete') ORDER BY 1 LIMIT 100 LOOP
			PERFORM hook_queue_tag(h, r, reference);
			b.tag := reference;
			events := events + 1;
			EXIT walk WHEN events = 100;
		END LOOP;
	END LOOP;
	IF events = 100 OR versions = 2000 THEN
		UPDATE hook_backlog l SET manifest_id = b.manifest_id, tag = b.tag
		WHERE l.hook_id = h.id AND l.package_id = b.package_id;
	ELSE
		DELETE FROM hook_backlog l WHERE l.hook_id = h.id AND l.package_id = b.package_id;
	END IF;
	RETURN true;
END $$;

-- Continues backlogs for about half a second, the webhooks in random order. A backlog ends after a day, as retries do.
CREATE OR REPLACE FUNCTION hooks_backlog() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	which bigint;
	h hook;
	b hook_backlog;
	began timestamptz := clock_timestamp();
BEGIN
	FOR which IN SELECT l.hook_id FROM hook_backlog l GROUP BY l.hook_id ORDER BY random() LOOP
		SELECT * INTO h FROM hook l WHERE l.id = which AND hook_listens(l);
		DELETE FROM hook_backlog l WHERE l.hook_id = which AND NOT EXISTS (SELECT FROM audit a
			WHERE a.id = l.audit_id AND a.at > now() - interval '1 day'
			AND h.id IS NOT NULL AND hook_wants_versions(h, a.action) OFFSET 0);
		FOR b IN SELECT * FROM hook_backlog l WHERE l.hook_id = which ORDER BY l.audit_id LIMIT 100 LOOP
			EXIT WHEN NOT hook_backlog_step(h, b) OR clock_timestamp() > began + interval '0.5 seconds';
		END LOOP;
		PERFORM hook_log_trim(coalesce(h.account_id, 0));
		EXIT WHEN clock_timestamp() > began + interval '0.5 seconds';
	END LOOP;
END $$;

-- Whether events are still to be queued for the versions of a deleted package. The collector waits for that, for at
-- most an hour.
CREATE OR REPLACE FUNCTION hooks_need_versions(p package) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	deletion bigint;
BEGIN
	IF coalesce(p.deleted_at < now() - interval '1 hour', true) THEN
		RETURN false;
	END IF;
	SELECT a.id INTO deletion FROM audit a WHERE a.package_id = p.id AND a.action = 'package.delete'
	ORDER BY a.id DESC LIMIT 1;
	RETURN EXISTS (SELECT FROM hook h WHERE (h.account_id = p.namespace_id OR h.account_id IS NULL)
		AND hook_wants_versions(h, 'package.delete')
		AND (deletion > (SELECT l.done FROM hook_place l)
			OR EXISTS (SELECT FROM hook_unread u
				WHERE u.namespace_id = p.namespace_id AND u.audit_id = deletion)
			OR EXISTS (SELECT FROM hook_backlog b WHERE b.hook_id = h.id AND b.package_id = p.id)));
END $$;

-- Queues one webhook's messages for an audit event. A push yields one per tag, however many manifests it had. A
-- restored version may have thousands of tags, so their number is limited to stay within the statement timeout.
CREATE OR REPLACE FUNCTION hook_hears(h hook, r audit) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	b hook_backlog;
	word text;
BEGIN
	IF r.action IN ('package.delete', 'package.restore') THEN	-- each supersedes the backlog of the other
		DELETE FROM hook_backlog l WHERE l.hook_id = h.id AND l.package_id = r.package_id;
		IF hook_wants_versions(h, r.action) THEN
			INSERT INTO hook_backlog VALUES (h.id, r.package_id, r.id) RETURNING * INTO b;
			PERFORM hook_backlog_step(h, b);
		END IF;
	ELSIF hook_wants_versions(h, r.action) THEN
		PERFORM hook_queue_tag(h, r, t.name) FROM jsonb_array_elements_text(
			coalesce(r.detail -> 'tags', jsonb_build_array(r.detail -> 'tag'))) t(name)
		WHERE t.name IS NOT NULL AND tag_counts(t.name) LIMIT 100;
		IF NOT FOUND AND r.action = 'manifest.delete' THEN
			PERFORM hook_queue_tag(h, r, r.detail ->> 'digest');
		END IF;
	END IF;
	IF h.format = :HOOK_HARBOR THEN
		RETURN;
	END IF;
	word := CASE WHEN r.action LIKE '%.quota_warned' THEN 'quota'
		WHEN r.action = 'package.vulnerable' THEN 'vulnerability' ELSE 'package_change' END;
	IF r.action <> 'manifest.push' AND h.events && ARRAY['*', word] THEN
		PERFORM hook_tell(h, r, word, r.action, jsonb_build_object('created_at', rfc3339(r.at),
			'package', (SELECT jsonb_build_object('id', p.id, 'name', p.name, 'namespace', a.login)
				FROM package p JOIN account a ON a.id = p.namespace_id WHERE p.id = r.package_id),
			'data', r.detail));
	END IF;
END $$;

-- Reads up to `most` more audit events, as far as the log is complete, and records those that a webhook may need in
-- hook_unread. Returns true if more can be read now. Changes to webhooks cause no messages. Push rules
-- follow the same events. The caller must have locked hook_place.
CREATE OR REPLACE FUNCTION hooks_notice(most integer) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	place hook_place := (SELECT p FROM hook_place p);
	since bigint := coalesce((SELECT 0 FROM remote l WHERE l.mode = :REMOTE_PUSH LIMIT 1),
		(SELECT min(l.since) FROM hook l));
	here bigint := greatest(place.done, coalesce(since, 9223372036854775807));
	batch record := audit_cursor_next(place.done, here, most, place.upto, place.writers);
BEGIN
	UPDATE hook_place SET done = coalesce(batch.last, done), upto = batch.upto, writers = batch.writers
	WHERE batch.last IS NOT NULL OR upto < batch.upto;
	IF batch.last IS NULL THEN
		RETURN false;
	END IF;
	INSERT INTO hook_unread (namespace_id, audit_id) SELECT a.namespace_id, a.id FROM audit a
	WHERE a.id > here AND a.id <= batch.last AND a.namespace_id IS NOT NULL AND a.action NOT LIKE 'hook.%'
	AND (a.package_id IS NOT NULL OR a.action LIKE '%.quota_warned')
	AND EXISTS (SELECT FROM hook l WHERE l.account_id = a.namespace_id OR l.account_id IS NULL);
	IF since = 0 THEN
		PERFORM rules_notice(here, batch.last);
	END IF;
	RETURN batch.last < batch.upto;
END $$;

-- Creates one owner's messages for up to 20 events or 100 ms. Suspended accounts get no messages.
CREATE OR REPLACE FUNCTION hooks_tell(home bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	u hook_unread;
	r audit;
	h hook;
	began timestamptz := clock_timestamp();
BEGIN
	FOR u IN SELECT * FROM hook_unread l WHERE l.namespace_id = home ORDER BY l.audit_id LIMIT 20 LOOP
		SELECT * INTO r FROM audit a WHERE a.id = u.audit_id;
		FOR h IN SELECT * FROM hook l WHERE l.id > u.hook AND l.since < r.id
			AND (l.account_id = home OR l.account_id IS NULL)
			AND (l.package_id = r.package_id OR l.package_id IS NULL) ORDER BY l.id LOOP
			CONTINUE WHEN NOT hook_listens(h);
			PERFORM hook_hears(h, r);
			IF clock_timestamp() > began + interval '100 milliseconds' THEN
				UPDATE hook_unread l SET hook = h.id
				WHERE l.namespace_id = home AND l.audit_id = u.audit_id;
				RETURN;
			END IF;
		END LOOP;
		DELETE FROM hook_unread l WHERE l.namespace_id = home AND l.audit_id = u.audit_id;
	END LOOP;
END $$;

-- Moves all webhooks to a new gateway.public_url, once every running gateway has it. A URL with a path is ignored,
-- because the gateways report it masked.
CREATE OR REPLACE FUNCTION hooks_follow_public_url() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	known text := (SELECT p.public_url FROM hook_place p);
	current_url text := (SELECT min(g.url) FROM (SELECT DISTINCT ON (p.label, p.host)
			rtrim(s.settings ->> 'gateway.public_url', '/') AS url
		FROM process_reports() p JOIN process_settings s USING (instance)
		WHERE NOT p.keeper AND NOT p.stopping AND p.seen_at > now() - interval '15 seconds'
		ORDER BY p.label, p.host, p.since DESC) g HAVING min(g.url) = max(g.url));
BEGIN
	IF current_url IS DISTINCT FROM known AND current_url NOT LIKE '%***%' THEN
		UPDATE hook_place SET public_url = current_url;
		UPDATE hook h SET origin = current_url
		WHERE known IS NOT NULL AND current_url <> '' AND h.origin <> current_url;
	END IF;
END $$;

-- Runs one round for the keeper, of at most about three seconds. It reads the audit log, `most` rows at a time, and
-- then creates messages for each owner in turn. Returns true if more work is waiting. An idle round writes nothing.
CREATE OR REPLACE FUNCTION hooks_read(most integer) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	turn bigint;	-- the owner that was processed last
	home bigint;
	more boolean;
	began timestamptz := clock_timestamp();
BEGIN
	IF NOT EXISTS (SELECT FROM hook_unread) AND NOT EXISTS (SELECT FROM hook_backlog)
	   AND EXISTS (SELECT FROM hook_place p
			WHERE p.done = p.upto AND p.upto >= coalesce((SELECT max(a.id) FROM audit a), 0)) THEN
		RETURN false;
	END IF;
	SELECT p.owner INTO turn FROM hook_place p FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN false;	-- another keeper is running this
	END IF;
	PERFORM hooks_follow_public_url();
	LOOP
		more := hooks_notice(most);
		EXIT WHEN NOT more OR clock_timestamp() > began + interval '1 second';
	END LOOP;
	began := clock_timestamp();
	LOOP
		home := coalesce((SELECT l.namespace_id FROM hook_unread l WHERE l.namespace_id > turn
				ORDER BY l.namespace_id LIMIT 1),
			(SELECT l.namespace_id FROM hook_unread l ORDER BY l.namespace_id LIMIT 1));
		EXIT WHEN home IS NULL OR clock_timestamp() > began + interval '1 second';
		PERFORM hooks_tell(home);
		PERFORM hook_log_trim(home), hook_log_trim(0);
		turn := home;
	END LOOP;
	PERFORM hooks_backlog();
	UPDATE hook_place SET owner = turn WHERE owner <> turn;
	RETURN more OR home IS NOT NULL;
END $$;

-- One part of hooks_read(), which keepers run separately after it has failed: the audit log (-2), the backlogs (-1) or
-- the events of an account. Returns true if more may be waiting.
CREATE OR REPLACE FUNCTION hooks_read_part(p_part bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM hook_place FOR UPDATE;
	CASE p_part
	WHEN -2 THEN RETURN hooks_notice(1000);
	WHEN -1 THEN PERFORM hooks_backlog();
	ELSE PERFORM hooks_tell(p_part), hook_log_trim(p_part), hook_log_trim(0);
	END CASE;
	RETURN p_part >= 0;
END $$;
