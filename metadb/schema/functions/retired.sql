-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

-- process_report() without the identity of the process.
CREATE OR REPLACE FUNCTION secret_report(p_instance bigint, p_key_ids text[], p_keeper boolean) RETURNS text
LANGUAGE sql AS $$
	SELECT process_report(p_instance, NULL, p_key_ids, p_keeper, NULL, NULL, NULL)
$$;

-- audit_search() without words and exclusions.
CREATE OR REPLACE FUNCTION audit_rows(q audit_wish, most integer, room bigint, within integer)
RETURNS TABLE (id bigint, at_ms bigint, action text, actor_id bigint, actor text, token_id bigint, remote text,
	request_id text, namespace_id bigint, namespace text, namespace_kind smallint, package_id bigint, package text,
	detail text, go_on bigint, hint text, repository text, claims text) LANGUAGE sql STABLE AS $$
	SELECT * FROM audit_search(q, '{}', most, room, within)
$$;

-- manifest_refusal() for a gateway that does not tell whether the caller can push.
CREATE OR REPLACE FUNCTION pull_refusal(p_manifest_id bigint, p_account_id bigint, p_as_attachment boolean)
RETURNS TABLE (enforced boolean, scope text, rule text, message text, owner text, organization boolean, name text)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT r.enforced, r.scope, r.rule, r.message, r.owner, r.organization, r.name
	FROM manifest_refusal(p_manifest_id, p_account_id, p_as_attachment, false, NULL) r;
END $$;

-- robot_set() with one parameter per field.
CREATE OR REPLACE FUNCTION robot_create(who actor, organization bigint, its_name text, its_description text,
	may_create boolean)
RETURNS bigint LANGUAGE sql AS $$
	SELECT robot_set(who, organization, NULL, jsonb_build_object('name', its_name, 'description', its_description,
		'may_create_packages', may_create))
$$;

CREATE OR REPLACE FUNCTION robot_change(who actor, organization bigint, robot bigint, its_description text,
	may_create boolean)
RETURNS boolean LANGUAGE sql AS $$
	SELECT robot_set(who, organization, robot, jsonb_strip_nulls(jsonb_build_object('description', its_description,
		'may_create_packages', may_create))) IS NOT NULL
$$;

-- issuer_add() and issuer_update() with one parameter per column.
CREATE OR REPLACE FUNCTION issuer_create(who actor, its_url text, its_audience text, its_jwks_url text,
	its_jwks text, its_algorithms smallint, its_rules text, its_enabled boolean)
RETURNS bigint LANGUAGE sql AS $$
	SELECT issuer_add(who, jsonb_build_object('url', its_url, 'audience', its_audience, 'jwks_url', its_jwks_url,
		'jwks', its_jwks, 'algorithms', its_algorithms, 'rules', its_rules, 'enabled', its_enabled))
$$;

CREATE OR REPLACE FUNCTION issuer_change(who actor, which bigint, of_version bigint, its_audience text,
	its_jwks_url text, its_jwks text, its_algorithms smallint, its_rules text, its_enabled boolean)
RETURNS smallint LANGUAGE sql AS $$
	SELECT issuer_update(who, which, of_version, jsonb_build_object('audience', its_audience,
		'jwks_url', its_jwks_url, 'jwks', its_jwks, 'algorithms', its_algorithms, 'rules', its_rules,
		'enabled', its_enabled))
$$;

-- issuer_sign_in_store() in two steps.
-- Declares whether a provider verifies email addresses. Runs in the transaction that stores its other sign-in settings.
CREATE OR REPLACE FUNCTION issuer_verifies_email_set(who actor, p_issuer_id bigint, p_verifies boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE issuer_sign_in SET verifies_email = p_verifies
	WHERE issuer_id = p_issuer_id AND verifies_email <> p_verifies;
	IF FOUND THEN
		PERFORM record(who, 'issuer.verifies_email_set', NULL, NULL,
			jsonb_build_object('issuer', p_issuer_id, 'verifies_email', p_verifies));
	END IF;
END $$;

-- Stores an issuer's sign-in settings, including how its users are matched to existing accounts.
CREATE OR REPLACE FUNCTION issuer_sign_in_put(who actor, which bigint, its_client text, its_secret text,
	its_authorization_url text, its_token_url text, its_scopes text, its_subject_claim text, its_creates text,
	its_links text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM issuer WHERE id = which FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	INSERT INTO issuer_sign_in AS s (issuer_id, client_id, client_secret, authorization_url, token_url,
					 scopes, subject_claim, creates, links)
	VALUES (which, its_client, coalesce(its_secret, ''), its_authorization_url, its_token_url, its_scopes,
		its_subject_claim, its_creates, its_links)
	ON CONFLICT (issuer_id) DO UPDATE SET client_id = its_client,
		client_secret = coalesce(its_secret, s.client_secret),
		authorization_url = its_authorization_url, token_url = its_token_url, scopes = its_scopes,
		subject_claim = its_subject_claim, creates = its_creates, links = its_links, updated_at = now();
	PERFORM record(who, 'issuer.sign_in_set', NULL, NULL, jsonb_build_object('issuer', which, 'client_id',
		its_client, 'secret', its_secret IS NOT NULL, 'subject_claim', its_subject_claim,
		'creates', its_creates, 'links', its_links));
	RETURN true;
END $$;

-- hook_store() with one parameter per column.
CREATE OR REPLACE FUNCTION hook_set(who actor, its_id bigint, account bigint, package bigint, its_url text,
	its_secret text, its_events text[], its_format smallint, as_form boolean, is_insecure boolean,
	is_active boolean, its_origin text)
RETURNS bigint LANGUAGE sql AS $$
	SELECT hook_store(who, account, package, jsonb_build_object('id', its_id, 'events', its_events,
		'active', is_active, 'origin', its_origin, 'config', jsonb_build_object('url', its_url,
			'format', CASE its_format WHEN :HOOK_HARBOR THEN 'harbor' ELSE 'github' END,
			'content_type', CASE WHEN as_form THEN 'form' ELSE 'json' END,
			'insecure_ssl', is_insecure::integer::text)), its_secret)
$$;

-- images_findings_excepted() for one finding.
CREATE OR REPLACE FUNCTION finding_excepted(p_manifest_id bigint, p_component_id integer, p_vulnerability_id integer)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM images_findings_excepted(
		(SELECT m.package_id FROM manifest m WHERE m.id = p_manifest_id),
		ARRAY(SELECT version_images(p_manifest_id)),
		ARRAY(SELECT f FROM finding f WHERE f.component_id = p_component_id
			AND f.vulnerability_id = p_vulnerability_id)));
END $$;

-- Records a pulled referrer in rule_referrer when a gateway stores it in rule_tag, as SUBJECT/REFERRER. The next
-- release also deletes those rows.
CREATE OR REPLACE FUNCTION rule_referrer_adopt() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO rule_referrer (remote_id, name, digest, subject)
	VALUES (NEW.remote_id, NEW.name, split_part(NEW.reference, '/', 2), split_part(NEW.reference, '/', 1))
	ON CONFLICT (remote_id, name, digest) DO UPDATE SET pending = false;
	RETURN NULL;
END $$;

-- Merges `fields` into the `kept` column if the preceding change in this transaction returned `status` 0. kind: 1
-- account, 2 team, 3 repository.
CREATE OR REPLACE FUNCTION kept_set(status smallint, kind smallint, which bigint, fields jsonb)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	IF status <> 0 OR fields IS NULL THEN
		RETURN status;
	ELSIF kind = 1 THEN
		UPDATE account SET kept = coalesce(kept, '{}') || fields WHERE id = which;
	ELSIF kind = 2 THEN
		UPDATE team SET kept = coalesce(kept, '{}') || fields WHERE id = which;
	ELSE
		UPDATE repository SET kept = coalesce(kept, '{}') || fields WHERE id = which;
	END IF;
	RETURN status;
END $$;

-- profile_edit() and organization_edit() with a parameter for each field. NULL leaves a value unchanged.
CREATE OR REPLACE FUNCTION profile_change(who actor, which bigint, its_name text, its_email text, fields jsonb)
RETURNS smallint LANGUAGE sql AS $$
	SELECT kept_set(profile_edit(who, which, jsonb_strip_nulls(jsonb_build_object('name', its_name,
		'email', its_email))), 1::smallint, which, fields)
$$;

CREATE OR REPLACE FUNCTION profile_set(who actor, which bigint, its_name text, its_email text)
RETURNS boolean LANGUAGE sql AS $$
	SELECT profile_edit(who, which, jsonb_strip_nulls(jsonb_build_object('name', its_name, 'email', its_email))) = 0
$$;

CREATE OR REPLACE FUNCTION organization_set(who actor, which bigint, its_name text, its_description text,
	its_email text, its_base_role smallint, its_creators smallint, its_visibilities smallint,
	its_default_visibility smallint, its_default_inherits boolean, its_sso_required boolean)
RETURNS smallint LANGUAGE sql AS $$
	SELECT organization_edit(who, which, jsonb_strip_nulls(jsonb_build_object('name', its_name,
		'description', its_description, 'email', its_email, 'base_role', its_base_role,
		'creators', its_creators, 'visibilities', its_visibilities,
		'default_visibility', its_default_visibility, 'default_inherits', its_default_inherits,
		'sso_required', its_sso_required)))
$$;

-- Keepers of release 0.3.0 call this every second. They write markers without a token: see bucket_writer_check().
CREATE OR REPLACE FUNCTION bucket_marker_due(p_age interval) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE bucket_state SET old_keeper_at = now() WHERE old_keeper_at NOT BETWEEN now() - p_age AND now() + p_age;
	RETURN CASE WHEN registry_is_copy() THEN false ELSE bucket_write_due(p_age) END;
END $$;

-- team_add() and team_edit() with a parameter for each field.
CREATE OR REPLACE FUNCTION team_make(who actor, site boolean, organization bigint, its_name text,
	its_description text, its_privacy smallint, parent bigint, maintainers text[], most integer, fields jsonb,
	repositories bigint[], its_role smallint, OUT status smallint, OUT id bigint)
LANGUAGE sql AS $$
	SELECT * FROM team_add(who, site, organization, jsonb_strip_nulls(jsonb_build_object('name', its_name,
		'description', its_description, 'privacy', its_privacy, 'parent_id', parent, 'maintainers', maintainers,
		'repositories', repositories, 'role', its_role)) || jsonb_build_object('kept', coalesce(fields, '{}')),
		most)
$$;

CREATE OR REPLACE FUNCTION team_create(who actor, site boolean, organization bigint, its_name text,
	its_description text, its_privacy smallint, parent bigint, maintainers text[], most integer,
	OUT status smallint, OUT id bigint)
LANGUAGE sql AS $$
	SELECT * FROM team_add(who, site, organization, jsonb_strip_nulls(jsonb_build_object('name', its_name,
		'description', its_description, 'privacy', its_privacy, 'parent_id', parent,
		'maintainers', maintainers)), most)
$$;

CREATE OR REPLACE FUNCTION team_update(who actor, site boolean, which bigint, its_name text,
	its_description text, its_privacy smallint, moves boolean, parent bigint)
RETURNS smallint LANGUAGE sql AS $$
	SELECT team_edit(who, site, which, jsonb_strip_nulls(jsonb_build_object('name', its_name,
		'description', its_description, 'privacy', its_privacy))
		|| CASE WHEN moves THEN jsonb_build_object('parent_id', parent) ELSE '{}' END)
$$;

-- repository_add() and repository_edit() with a parameter for each field.
CREATE OR REPLACE FUNCTION repository_create(who actor, owner bigint, its_name text, its_visibility smallint,
	its_description text, its_homepage text, its_url text, its_source text, OUT status smallint, OUT id bigint)
LANGUAGE sql AS $$
	SELECT * FROM repository_add(who, owner, jsonb_strip_nulls(jsonb_build_object('name', its_name,
		'visibility', its_visibility, 'description', its_description, 'homepage', its_homepage, 'url', its_url,
		'source', its_source)))
$$;

CREATE OR REPLACE FUNCTION repository_make(who actor, owner bigint, its_name text, its_visibility smallint,
	its_description text, its_homepage text, its_url text, its_source text, fields jsonb, OUT status smallint,
	OUT id bigint)
LANGUAGE sql AS $$
	SELECT kept_set(c.status, 3::smallint, c.id, fields), c.id
	FROM repository_create(who, owner, its_name, its_visibility, its_description, its_homepage, its_url,
		its_source) c
$$;

CREATE OR REPLACE FUNCTION repository_update(who actor, which bigint, new_name text, new_visibility smallint,
	new_description text, new_homepage text, new_url text, new_source text, new_readme text)
RETURNS smallint LANGUAGE sql AS $$
	SELECT repository_edit(who, which, jsonb_strip_nulls(jsonb_build_object('name', new_name,
		'visibility', new_visibility, 'description', new_description, 'homepage', new_homepage, 'url', new_url,
		'source', new_source, 'readme', new_readme)))
$$;

CREATE OR REPLACE FUNCTION repository_change(who actor, which bigint, new_name text, new_visibility smallint,
	new_description text, new_homepage text, new_url text, new_source text, new_readme text, fields jsonb)
RETURNS smallint LANGUAGE sql AS $$
	SELECT kept_set(repository_update(who, which, new_name, new_visibility, new_description, new_homepage, new_url,
		new_source, new_readme), 3::smallint, which, fields)
$$;

CREATE OR REPLACE FUNCTION scanner_time(p_time timestamptz) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT rfc3339(p_time)
$$;

CREATE OR REPLACE FUNCTION hook_time(moment timestamptz) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT rfc3339(moment)
$$;

-- Keepers of release 0.3.0 call this instead of listing_check().
CREATE OR REPLACE FUNCTION listing_compare(p_after text, p_keys text[], p_sizes bigint[], p_last boolean)
RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
	RETURN listing_check(p_after, p_keys, p_sizes, '{}', p_last);
END $$;

-- role_reasons() without patterns.
CREATE OR REPLACE FUNCTION role_ways(person bigint, p package)
RETURNS TABLE (kind integer, role smallint, slug text, own text, given integer) LANGUAGE sql STABLE AS $$
	SELECT r.kind, r.role, r.slug, r.own, r.given FROM role_reasons(person, p) r
$$;

-- listed_packages() by name.
CREATE OR REPLACE FUNCTION limited_names(token bigint, person bigint, employer bigint, in_namespace bigint,
	after text, most bigint)
RETURNS SETOF text LANGUAGE sql STABLE AS $$
	SELECT l.name FROM listed_packages(person, token, in_namespace, :VIEW_LIMITED::smallint, :ROLE_READ) l
	WHERE l.name > after ORDER BY l.name LIMIT most
$$;

-- Replaced by package_pulls().
CREATE OR REPLACE FUNCTION package_downloads(which bigint) RETURNS bigint[] LANGUAGE sql STABLE AS $$
	SELECT (package_pulls(which))[1:2]
$$;
