-- Stores and reads pull policies. The gateway has already checked the form of a document.
--
-- A stored document has IDs beside the names of signers, accounts and repositories. Only the IDs take effect, so a
-- rename changes nothing and a reused name grants nothing.

-- May the caller see the repository's name? p_owned is an account that the caller owns, or NULL.
CREATE OR REPLACE FUNCTION policy_repository_visible(p_who actor, p_owned bigint, p_repository_id bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM repository r WHERE r.id = p_repository_id AND r.deleted_at IS NULL
		AND (r.owner_id = p_owned OR repository_visible(p_who.account_id, p_who.token_id, r.id)));
END $$;

-- Resolves a list of signer names. `unknown` is the first name that the account does not have. The row locks prevent
-- the deletion of a signer until the policy is stored.
CREATE OR REPLACE FUNCTION policy_signer_ids(p_account_id bigint, p_names jsonb, OUT ids jsonb, OUT unknown text)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT coalesce(jsonb_agg(s.id ORDER BY n.ord), '[]'), min(n.name) FILTER (WHERE s.id IS NULL) INTO ids, unknown
	FROM jsonb_array_elements_text(p_names) WITH ORDINALITY AS n(name, ord)
	LEFT JOIN LATERAL (SELECT l.id FROM signer l WHERE l.account_id = p_account_id AND l.name = n.name
		FOR KEY SHARE) s ON true;
END $$;

-- Adds the IDs to a document. If a name is unknown, returns the field, a message for the user, an enum
-- policy_fault_code and the name instead.
CREATE OR REPLACE FUNCTION policy_resolve_names(p_who actor, p_account_id bigint, p_owned bigint, p_document jsonb,
	OUT resolved jsonb, OUT field text, OUT message text, OUT code integer, OUT unknown text)
LANGUAGE plpgsql AS $$
DECLARE
	found_ids jsonb;
	item record;
	repository_id bigint;
BEGIN
	resolved := p_document;
	FOR item IN SELECT * FROM (VALUES ('exempt', 'exempt_ids'), ('hold_accounts', 'hold_account_ids'))
		AS v(names, ids) WHERE p_document ? v.names
	LOOP
		SELECT coalesce(jsonb_agg(a.id ORDER BY n.ord), '[]'), min(n.login) FILTER (WHERE a.id IS NULL)
		INTO found_ids, unknown
		FROM jsonb_array_elements_text(p_document -> item.names) WITH ORDINALITY AS n(login, ord)
		LEFT JOIN LATERAL (SELECT l.id FROM account l WHERE l.login = n.login AND l.deleted_at IS NULL
			AND (l.kind = :ACCOUNT_USER OR l.organization_id = p_account_id
				OR EXISTS (SELECT FROM held_patterns(l.id, p_account_id))) LIMIT 1) a ON true;
		IF unknown IS NOT NULL THEN
			field := item.names;
			code := :POLICY_UNKNOWN_ACCOUNT;
			message := unknown
				|| ' is neither a user nor a robot of this owner; check the login, or remove it';
			RETURN;
		END IF;
		resolved := resolved || jsonb_build_object(item.ids, found_ids);
	END LOOP;
	FOR item IN SELECT * FROM (VALUES ('{signers}'::text[], '{signer_ids}'::text[]),
		('{provenance}', '{provenance_ids}'),
		('{vulnerabilities,vex}', '{vulnerabilities,vex_ids}')) AS v(names, ids)
		WHERE p_document #> v.names IS NOT NULL
	LOOP
		SELECT * INTO found_ids, unknown FROM policy_signer_ids(p_account_id, p_document #> item.names);
		IF unknown IS NOT NULL THEN
			field := array_to_string(item.names, '.');
			code := :POLICY_UNKNOWN_SIGNER;
			message := format('the owner has no signer %s; create the signer first, or remove it', unknown);
			RETURN;
		END IF;
		resolved := jsonb_set(resolved, item.ids, found_ids);
	END LOOP;
	FOR item IN SELECT w.ord - 1 AS place, w.entry ->> 'repository' AS name
		FROM jsonb_array_elements(p_document -> 'workflows') WITH ORDINALITY AS w(entry, ord)
		WHERE w.entry ->> 'repository' <> 'linked'
	LOOP
		repository_id := coalesce(substring(item.name FROM '^deleted:(.*)')::bigint,
			repository_named(NULL, lower(split_part(item.name, '/', 1)),
				split_part(item.name, '/', 2), true));
		IF item.name LIKE '%/%' AND NOT policy_repository_visible(p_who, p_owned, repository_id) THEN
			field := format('workflows[%s].repository', item.place);
			code := :POLICY_UNKNOWN_REPOSITORY;
			message := format('the repository %s does not exist, or your token cannot read it', item.name);
			RETURN;
		END IF;
		resolved := jsonb_set(resolved, ARRAY['workflows', item.place::text, 'repository_id'],
			to_jsonb(repository_id));
	END LOOP;
END $$;

-- Replaces the policy of a package, or of the account if p_package_id is NULL. A NULL document deletes the policy. If
-- the document is rejected, returns the fault as the function above does. Storing the same document again does nothing.
-- Raises PH404 if the owner no longer exists, and PH409 if the actor is no longer an admin of the package.
CREATE OR REPLACE FUNCTION policy_put(p_who actor, p_account_id bigint, p_package_id bigint, p_document jsonb,
	OUT field text, OUT message text, OUT code integer, OUT unknown text)
LANGUAGE plpgsql AS $$
DECLARE
	owner_id bigint := CASE WHEN p_package_id IS NULL THEN p_account_id END;
	enforced boolean := p_document ->> 'mode' = 'enforce';
	detail jsonb := coalesce(p_document, '{"mode": "off"}');
	action text := 'package.policy_set';
	p package;
	stored jsonb;
	resolved jsonb;
BEGIN
	IF p_package_id IS NOT NULL THEN
		p := package_lock(p_who, p_package_id);
		p_account_id := p.namespace_id;
		detail := detail || jsonb_build_object('name', p.name);
	ELSE
		-- Concurrent writers take turns, also when there is no policy yet. A lock on the account's row would
		-- delay revocations until all packages are marked.
		PERFORM pg_advisory_xact_lock(:LOCK_CLASS_POLICY, hashint8(p_account_id));
		SELECT CASE a.kind WHEN :ACCOUNT_USER THEN 'user.policy_set' ELSE 'org.policy_set' END INTO action
		FROM account a WHERE a.id = p_account_id AND a.deleted_at IS NULL;
		IF NOT FOUND THEN
			RAISE EXCEPTION 'account % no longer exists', p_account_id USING ERRCODE = 'PH404';
		END IF;
	END IF;
	SELECT l.document INTO stored FROM policy l WHERE l.account_id = owner_id OR l.package_id = p_package_id;
	IF p_document IS NOT NULL THEN
		-- A rule that is already in force may stay, so that exceptions can be added without a scanner.
		SELECT r.name INTO field FROM unnest('{signers,provenance,vulnerabilities}'::text[]) AS r(name)
		WHERE p_document ? r.name AND (stored ? r.name) IS NOT TRUE AND NOT EXISTS (SELECT FROM scanner);
		IF field IS NOT NULL THEN
			code := :POLICY_NO_SCANNER;
			message := 'this rule needs a scanner, and none is registered; ask a site admin to add one';
			RETURN;
		END IF;
		SELECT * INTO resolved, field, message, code, unknown
		FROM policy_resolve_names(p_who, p_account_id, owner_id, p_document);
	END IF;
	IF field IS NOT NULL OR resolved IS NOT DISTINCT FROM stored THEN
		RETURN;
	ELSIF resolved IS NULL THEN
		DELETE FROM policy l WHERE l.account_id = owner_id OR l.package_id = p_package_id;
	ELSIF stored IS NULL THEN
		INSERT INTO policy (account_id, package_id, document, enforced_since)
		VALUES (owner_id, p_package_id, resolved, CASE WHEN enforced THEN now() END);
	ELSE
		UPDATE policy l SET document = resolved, stamp = DEFAULT, changed_at = now(),
			enforced_since = CASE WHEN enforced THEN coalesce(l.enforced_since, now()) END
		WHERE l.account_id = owner_id OR l.package_id = p_package_id;
	END IF;
	PERFORM policy_changed(p_account_id, p_package_id);
	PERFORM record(p_who, action, p_account_id, p_package_id, detail);
END $$;

-- The package patterns that match one of the names. Such a pattern reveals nothing but parts of that name.
CREATE OR REPLACE FUNCTION policy_patterns_matching(p_patterns jsonb, p_names text[])
RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(jsonb_agg(g.glob ORDER BY g.ord), '[]')
	FROM (SELECT e.glob, e.ord, glob_like(e.glob) AS pattern
		FROM jsonb_array_elements_text(p_patterns) WITH ORDINALITY AS e(glob, ord) OFFSET 0) g
	WHERE EXISTS (SELECT FROM unnest(p_names) AS n(name) WHERE n.name LIKE g.pattern)
$$;

-- Removes from an owner's policy whatever could name a repository, or a package other than p_names.
CREATE OR REPLACE FUNCTION policy_redact(p_document jsonb, p_names text[]) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT p_document || jsonb_build_object('redacted', true, 'exceptions', (
		SELECT coalesce(jsonb_agg(e.entry || '{"reason": null}' || CASE WHEN e.entry ? 'packages'
			THEN jsonb_build_object('packages', e.patterns) ELSE '{}' END ORDER BY e.ord), '[]')
		FROM (SELECT l.entry, l.ord, policy_patterns_matching(l.entry -> 'packages', p_names) AS patterns
			FROM jsonb_array_elements(p_document -> 'exceptions') WITH ORDINALITY AS l(entry, ord)
			WHERE l.entry ? 'vulnerability' OFFSET 0) e
		WHERE e.patterns <> '[]' OR NOT e.entry ? 'packages'))
	|| CASE WHEN p_document ? 'packages'
		THEN jsonb_build_object('packages', policy_patterns_matching(p_document -> 'packages', p_names))
		ELSE '{}' END
	|| CASE WHEN p_document ? 'workflows' THEN jsonb_build_object('workflows', (
		SELECT jsonb_agg(w.entry || CASE WHEN w.entry ? 'match' THEN jsonb_build_object('match', (
			SELECT jsonb_object_agg(c.key, CASE WHEN c.value #>> '{}' LIKE '*/.github/%' OR c.key IN
				('issuer', 'ref', 'ref_type', 'ref_protected', 'environment', 'event_name')
				THEN c.value END)
			FROM jsonb_each(w.entry -> 'match') c)) ELSE '{}' END ORDER BY w.ord)
		FROM jsonb_array_elements(p_document -> 'workflows') WITH ORDINALITY AS w(entry, ord)))
		ELSE '{}' END
$$;

-- A stored `workflows` list with the current names of the repositories. For a repository that the caller cannot see, an
-- owner gets the name as it was submitted, and other callers get null. A deleted repository is shown as deleted:ID, so
-- that the policy can be stored again without accepting a new repository of the same name.
CREATE OR REPLACE FUNCTION policy_workflows_shown(p_who actor, p_owned bigint, p_workflows jsonb)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT jsonb_agg(CASE
		WHEN policy_repository_visible(p_who, p_owned, (w.entry ->> 'repository_id')::bigint)
		THEN w.entry || (SELECT jsonb_build_object('repository', o.login || '/' || r.name)
			FROM repository r JOIN account o ON o.id = r.owner_id
			WHERE r.id = (w.entry ->> 'repository_id')::bigint)
		WHEN NOT w.entry ? 'repository_id' THEN w.entry
		WHEN NOT EXISTS (SELECT FROM repository r WHERE r.id = (w.entry ->> 'repository_id')::bigint
			AND r.deleted_at IS NULL)
		THEN w.entry || jsonb_build_object('repository', 'deleted:' || (w.entry ->> 'repository_id'))
		WHEN p_owned IS NOT NULL THEN w.entry
		ELSE '{"repository": null}' END - 'repository_id' ORDER BY w.ord)
		FROM jsonb_array_elements(p_workflows) WITH ORDINALITY AS w(entry, ord));
END $$;

-- The current logins of a list of account IDs, without deleted accounts.
CREATE OR REPLACE FUNCTION policy_logins(p_ids jsonb) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT a.login FROM jsonb_array_elements_text(p_ids) WITH ORDINALITY AS e(id, ord)
		JOIN account a ON a.id = e.id::bigint WHERE a.deleted_at IS NULL ORDER BY e.ord);
END $$;

-- The REST form of the policy of a package, or of the account if p_package_id is NULL. p_member: the caller is a member
-- of the organization but not an owner. p_reads_packages: the caller's token has the scope read:packages.
CREATE OR REPLACE FUNCTION policy_document(p_who actor, p_account_id bigint, p_package_id bigint, p_member boolean,
	p_reads_packages boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner_id bigint := CASE WHEN p_package_id IS NULL THEN p_account_id END;
	d jsonb := (SELECT l.document FROM policy l WHERE l.account_id = owner_id OR l.package_id = p_package_id);
	names text[];
	pending boolean;
BEGIN
	IF d IS NULL THEN
		RETURN '{"mode": "off"}';
	END IF;
	d := ((d - 'exempt_ids' - 'signer_ids' - 'provenance_ids') #- '{vulnerabilities,vex_ids}'
		#- '{vulnerabilities,grace_seconds}' #- '{vulnerabilities,max_database_age_seconds}')
		|| jsonb_build_object('exempt', policy_logins(d -> 'exempt_ids'));
	IF d ? 'hold_account_ids' THEN
		d := d - 'hold_account_ids'
			|| jsonb_build_object('hold_accounts', policy_logins(d -> 'hold_account_ids'));
	END IF;
	IF d ? 'workflows' THEN
		d := jsonb_set(d, '{workflows}',
			policy_workflows_shown(p_who, CASE WHEN NOT p_member THEN owner_id END, d -> 'workflows'));
	END IF;
	IF p_member THEN
		names := ARRAY(SELECT readable_names(CASE WHEN p_reads_packages THEN p_who.account_id ELSE 0 END,
			p_who.token_id, p_account_id, '', 1000));
		d := policy_redact(d, names);
	ELSIF d -> 'workflows' @> '[{"repository": null}]' THEN
		d := d || '{"redacted": true}';
	END IF;
	IF p_package_id IS NOT NULL THEN
		pending := EXISTS (SELECT FROM trust_due t WHERE t.package_id = p_package_id);
	ELSE
		pending := EXISTS (SELECT FROM package p
			CROSS JOIN LATERAL (SELECT FROM trust_due t WHERE t.package_id = p.id LIMIT 1) t
			WHERE p.namespace_id = p_account_id AND p.deleted_at IS NULL
			AND (names IS NULL OR p.name = ANY (names)));
	END IF;
	RETURN CASE WHEN pending THEN d || '{"pending": true}' ELSE d END;
END $$;

-- What a pull of a version would get under a policy that is not stored, the other policy and the blocks, as an element
-- of the preview; NULL if it passes. p_package has the name by which the policy covers it. A violation that the stored
-- policy has too keeps its start, which decides whether a hold spares the version.
CREATE OR REPLACE FUNCTION policy_preview_version(p_package package, p_manifest manifest, p_policy policy)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	actions CONSTANT text[] := '{spare,warn,wait,refuse}';
	severities CONSTANT text[] := '{critical,high,medium,low}';
	scope text := CASE WHEN p_policy.package_id IS NULL THEN 'owner' ELSE 'package' END;
	stored version_trust := (SELECT t FROM version_trust t WHERE t.manifest_id = p_manifest.id);
	worst integer := (SELECT min(i) FROM generate_series(1, 4) i WHERE stored.counts[i] > 0);
	v record;
	already boolean;
	running jsonb;
	pulled timestamptz;
BEGIN
	IF served_as_attachment(p_manifest) THEN
		RETURN NULL;
	END IF;
	SELECT c.*, bool_or(c.source IS NOT NULL AND c.action = 'refuse') OVER () AS refused_anyway INTO v FROM (
		SELECT NULL AS source, NULL AS whose, r.message,
			CASE WHEN e.effect = 'audit' THEN 'warn' WHEN e.effect = 'spared' THEN 'spare'
				WHEN r.rule = 'waiting' THEN 'wait' ELSE 'refuse' END AS action
		FROM rule_violations(p_package, p_manifest.id, p_policy.document) r
		CROSS JOIN LATERAL effect_of_violation(p_package, p_policy, p_manifest.id, r.rule, least(now(),
			(SELECT min(CASE WHEN exception_withdrawn(p_package, p_policy, s)
					AND NOT p_policy.document ? 'hold_account_ids'
					THEN p_manifest.created_at ELSE (s ->> 'from')::timestamptz END)
				FROM jsonb_array_elements(stored.violations) s
				WHERE s ->> 'policy' = scope AND s ->> 'rule' = r.rule))) AS e(effect)
		WHERE coalesce(r.begins <= now(), true) AND e.effect <> 'grace'
		AND (digest_excepted_until(p_manifest.id, p_policy.document, p_package.name) > now()) IS NOT TRUE
		UNION ALL SELECT r.source, r.whose, r.message,
			CASE r.rule WHEN 'waiting' THEN 'wait' ELSE 'refuse' END
		FROM pull_refusals_now(p_manifest.id, p_package.namespace_id,
			(SELECT l.name FROM package l WHERE l.id = p_package.id), scope) r) c
	ORDER BY array_position(actions, c.action) DESC, c.source NULLS FIRST, c.message IS NULL LIMIT 1;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	already := v.refused_anyway OR policy_state(p_manifest.id) = 'refused';
	running := to_jsonb(version_clusters(p_manifest.id));
	pulled := (versions_used(version_tree(p_manifest.id))).pulled;
	RETURN jsonb_build_object('package', p_package.name,
		'name', digest_text(p_manifest.algorithm, p_manifest.digest),
		'tags', ARRAY(SELECT t.name FROM tag t WHERE t.manifest_id = p_manifest.id ORDER BY t.name LIMIT 20),
		'action', v.action, 'reason', coalesce(v.message, 'not checked yet'),
		'refused_by', CASE WHEN v.source IS NOT NULL
			THEN jsonb_build_object('type', v.source, 'name', v.whose) END,
		'running', running, 'last_pulled_at', rfc3339(pulled), 'already_refused', already,
		'severity', severities[worst],
		-- Each criterion is one decimal digit.
		'priority', concat(array_position(actions, v.action), (NOT already)::integer,
			(running <> '[]')::integer, 5 - coalesce(worst, 5),
			((pulled > now() - interval '1 day') IS TRUE)::integer)::integer);
END $$;

-- The published package of a namespace with the next higher ID. The conditions select the index package_newest.
CREATE OR REPLACE FUNCTION package_after(p_namespace bigint, p_id bigint) RETURNS package LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN (SELECT p FROM package p WHERE p.id = (SELECT min(n.id) FROM unnest('{0,1,2}'::smallint[]) v
		CROSS JOIN LATERAL (SELECT l.id FROM package l WHERE l.namespace_id = ANY (ARRAY[p_namespace])
			AND (l.visibility, l.id) > (v, p_id) AND l.visibility <= v AND l.deleted_at IS NULL
			AND l.published_at IS NOT NULL ORDER BY l.namespace_id, l.visibility, l.id LIMIT 1) n));
END $$;

-- One page of policy_preview_version() for the packages that the policy covers, judged by the scans and signatures that
-- exist now. It reads p_most versions after p_cursor, which is PACKAGE_ID.VERSION_ID. An index stands for its parts.
CREATE OR REPLACE FUNCTION policy_preview(p_who actor, p_account_id bigint, p_package_id bigint, p_document jsonb,
	p_cursor text, p_most integer)
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	after bigint[] := string_to_array(coalesce(p_cursor, '0.0'), '.');
	images jsonb := '[]';
	trial record;
	y policy;
	p package;
	covered record;
	m manifest;
BEGIN
	p_account_id := coalesce((SELECT l.namespace_id FROM package l WHERE l.id = p_package_id), p_account_id);
	SELECT * INTO trial FROM policy_resolve_names(p_who, p_account_id,
		CASE WHEN p_package_id IS NULL THEN p_account_id END, p_document);
	IF p_document IS NULL OR trial.field IS NOT NULL THEN
		RETURN jsonb_build_object('images', images, 'cursor', NULL, 'incomplete',
			'no preview, because of ' || trial.field || ': ' || trial.message);
	END IF;
	SELECT * INTO y FROM policy l WHERE l.package_id = p_package_id
		OR l.account_id = CASE WHEN p_package_id IS NULL THEN p_account_id END;
	y.account_id := CASE WHEN p_package_id IS NULL THEN p_account_id END;
	y.package_id := p_package_id;
	y.document := trial.resolved;
	y.created_at := coalesce(y.created_at, now());
	y.enforced_since := CASE WHEN p_document ->> 'mode' = 'enforce' THEN coalesce(y.enforced_since, now()) END;
	p.id := greatest(after[1], p_package_id) - 1;
	FOR examined IN 1 .. 1000 LOOP
		p := package_after(p_account_id, p.id);
		IF p.id IS NULL OR p.id <> p_package_id THEN
			RETURN jsonb_build_object('images', images, 'cursor', NULL, 'incomplete', NULL);
		END IF;
		SELECT p AS package, y AS policy INTO covered WHERE policy_covers(p_document, p.name);
		IF NOT FOUND THEN
			SELECT alias_package(a) AS package, alias_policy(a, y) AS policy INTO covered
			FROM package_alias a WHERE a.package_id = p.id AND a.namespace_id + 0 = p_account_id
			AND NOT a.disabled AND policy_covers(p_document, a.name) LIMIT 1;
			CONTINUE WHEN NOT FOUND;
		END IF;
		FOR m IN SELECT * FROM manifest l WHERE l.package_id = p.id AND l.deleted_at IS NULL
			AND l.id > CASE WHEN p.id = after[1] THEN after[2] ELSE 0 END ORDER BY l.id LIMIT p_most
		LOOP
			IF inventory_listed(ARRAY[m.id]) <> '{}' THEN
				images := images
					|| coalesce(policy_preview_version(covered.package, m, covered.policy), '[]');
			END IF;
			p_most := p_most - 1;
			IF p_most = 0 THEN
				RETURN jsonb_build_object('images', images, 'cursor', p.id || '.' || m.id,
					'incomplete', NULL);
			END IF;
		END LOOP;
	END LOOP;
	RETURN jsonb_build_object('images', images, 'cursor', (p.id + 1) || '.0', 'incomplete', NULL);
END $$;
