-- Links packages to repositories, through a label, a workflow's push or an explicit request. The results are those of
-- package_access.sql.
--
-- Only tagged manifests create a link, because children are pushed first. The package's first tagged manifest links it
-- and turns inheritance on, if that is the organization's default. The repository's roles then apply, and the package's
-- grants are removed. A later manifest links without inheritance. A label never relinks a package that is linked or was
-- unlinked.
--
-- A label applies only for the account that first pushed the manifest to the package. A copy or a remote stores someone
-- else's content, and passes the source '', which manifest.source keeps so that no later tag applies the label either.

-- Checks that the linked repository exists and has the same owner. The row lock serializes this with a deletion or
-- transfer of the repository, which then sees the link.
CREATE OR REPLACE FUNCTION package_link_there() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM 1 FROM repository r WHERE r.id = NEW.repository_id AND r.deleted_at IS NULL
	AND r.owner_id = NEW.namespace_id FOR KEY SHARE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'cannot link repository %: it does not exist', NEW.repository_id
			USING ERRCODE = 'PH409';
	END IF;
	RETURN NEW;
END $$;

-- Removes a link and the access that came with it: inherited roles, and the repository's workflow access. Returns the
-- updated row.
CREATE OR REPLACE FUNCTION package_link_end(who actor, p package) RETURNS package LANGUAGE plpgsql AS $$
DECLARE
	was bigint := p.repository_id;
BEGIN
	IF p.inherits THEN
		PERFORM package_sole_admin(p.id, who.account_id);
	END IF;
	DELETE FROM package_actions WHERE package_id = p.id AND repository_id = was;
	UPDATE package SET repository_id = NULL, linked_by = NULL, linked_at = NULL, inherits = false
	WHERE id = p.id RETURNING * INTO p;
	PERFORM record(who, 'package.unlink', p.namespace_id, p.id, jsonb_build_object(
		'name', p.name, 'repository', was));
	RETURN p;
END $$;

-- Did the label of a copied image create the package's link, which no admin has confirmed since?
CREATE OR REPLACE FUNCTION link_unconfirmed(p package) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p.linked_by IS DISTINCT FROM :LINKED_BY_LABEL THEN
		RETURN false;
	END IF;
	RETURN EXISTS (SELECT FROM copied_link c WHERE c.package_id = p.id);
END $$;

-- Links a package on request. The actor must be an admin of the package and, as for a label, have the write role on the
-- repository. Its workflows get the admin role. Inheritance is turned on separately. An existing link is replaced, and
-- a package that inherited access inherits it from the new repository. Confirming a link that a copy created changes no
-- role.
CREATE OR REPLACE FUNCTION package_link(who actor, which bigint, its_owner text, its_name text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	repo bigint := repository_named(who.account_id, its_owner, its_name, false);
	inherited boolean := p.inherits;
BEGIN
	IF repo IS NULL OR NOT repository_visible(who.account_id, who.token_id, repo) THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF (SELECT r.owner_id <> p.namespace_id FROM repository r WHERE r.id = repo) THEN
		RETURN :SETTINGS_ELSEWHERE;
	ELSIF repository_role(who.account_id, repo) < :REPOSITORY_WRITE THEN
		RETURN :SETTINGS_NO_WRITER;
	ELSIF p.repository_id IS NOT NULL AND p.repository_id <> repo THEN
		p.inherits := false;	-- the actor gets no direct role
		p := package_link_end(who, p);
	END IF;
	IF p.linked_by IS DISTINCT FROM :LINKED_BY_WORD THEN
		UPDATE package SET repository_id = repo, linked_by = :LINKED_BY_WORD, linked_at = now(),
			inherits = inherited
		WHERE id = which;
		INSERT INTO package_actions (package_id, repository_id, role)
		SELECT which, repo, :ROLE_ADMIN WHERE NOT link_unconfirmed(p)
		ON CONFLICT (package_id, repository_id) DO UPDATE SET role = :ROLE_ADMIN;
		PERFORM record(who, 'package.link', p.namespace_id, which, jsonb_build_object(
			'name', p.name, 'repository', repo, 'by', 'word', 'inherits', inherited));
	END IF;
	RETURN 0;
END $$;

CREATE OR REPLACE FUNCTION package_unlink(who actor, which bigint) RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
BEGIN
	IF p.repository_id IS NULL THEN
		RETURN :SETTINGS_UNLINKED;
	END IF;
	PERFORM package_link_end(who, p);
	RETURN 0;
END $$;

-- Changes the visibility (unless negative) and the members `repository` and `inherits`, all or nothing. It takes back
-- the roles that the single steps give to an owner and to workflows, so that a caller can reproduce a state exactly.
CREATE OR REPLACE FUNCTION package_update(who actor, p_package bigint, p_visibility smallint, p_changes jsonb)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, p_package);
	owner text := (SELECT n.login FROM account n WHERE n.id = p.namespace_id);
	repo bigint := repository_named(who.account_id, owner, p_changes ->> 'repository', false);
	actions_role smallint := (SELECT l.role FROM package_actions l
		WHERE l.package_id = p.id AND l.repository_id = repo);
	refused smallint := 0;
BEGIN
	IF p_changes -> 'repository' = 'null' THEN
		PERFORM package_unlink(who, p.id);
	ELSIF p_changes ? 'repository' AND (repo = p.repository_id
			AND repository_visible(who.account_id, who.token_id, repo)) IS NOT TRUE THEN
		-- Inheritance resumes last: the next steps need the admin role, which the new link may not give.
		PERFORM package_inherit_set(who, p.id, false) WHERE NOT namespace_owned(p.namespace_id, who.account_id);
		p_changes := jsonb_build_object('inherits', p.inherits) || p_changes;
		refused := package_link(who, p.id, owner, p_changes ->> 'repository');
		PERFORM package_actions_set(who, p.id, owner, p_changes ->> 'repository',
			coalesce(actions_role, :ROLE_NONE::smallint));
	END IF;
	IF refused = 0 AND p_visibility >= 0 THEN
		refused := package_visibility_set(who, p.id, p_visibility);
	END IF;
	IF refused = 0 AND p_changes ? 'inherits' THEN
		refused := package_inherit_set(who, p.id, (p_changes -> 'inherits')::boolean);
	END IF;
	IF refused <> 0 THEN
		RAISE SQLSTATE 'PH422';	-- rolls back the earlier steps
	END IF;
	DELETE FROM package_grant WHERE package_id = p.id AND p.inherits
	AND namespace_owned(p.namespace_id, who.account_id);
	RETURN 0;
EXCEPTION WHEN SQLSTATE 'PH422' THEN
	RETURN refused;
END $$;

-- Records that a link was removed, so that the labels of later pushes do not restore it.
CREATE OR REPLACE FUNCTION package_unlinked() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	NEW.unlinked_at := now();
	RETURN NEW;
END $$;

-- Returns the labels and the source that all these versions share.
CREATE OR REPLACE FUNCTION labels_agreed(in_package bigint, algs smallint[], digs bytea[], OUT labels jsonb,
	OUT source text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	them bigint[];
BEGIN
	SELECT array_agg(m.id), CASE WHEN count(m.source) = cardinality(digs)
		AND min(m.source) = max(m.source) THEN min(m.source) END
	INTO them, source
	FROM unnest(algs, digs) AS c(alg, dig)
	CROSS JOIN LATERAL (SELECT l.id, l.source FROM manifest l
		WHERE l.package_id = in_package AND l.algorithm = c.alg AND l.digest = c.dig LIMIT 1) m;
	IF cardinality(them) = cardinality(digs) THEN
		SELECT jsonb_object_agg(a.key, a.value) INTO labels FROM (
			SELECT e.key, min(e.value) AS value
			FROM unnest(them) AS t(id)
			CROSS JOIN LATERAL (SELECT l.labels FROM manifest l WHERE l.id = t.id LIMIT 1) m
			CROSS JOIN LATERAL jsonb_each_text(m.labels) AS e
			GROUP BY e.key
			HAVING count(*) = cardinality(digs) AND min(e.value) = max(e.value)) a;
	END IF;
END $$;

-- Returns the repository to which this push would link the package, the reason (as package.linked_by) and the role for
-- its workflows. A workflow links only its own repository, and a user only one with the write role. A workflow's
-- copy links only a package that the same token has published.
CREATE OR REPLACE FUNCTION link_wanted(who actor, p package, source text, own text, pusher_role smallint,
	OUT repo bigint, OUT by_what smallint, OUT role smallint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	workflow bigint;
	there smallint;
BEGIN
	SELECT t.repository_id INTO workflow FROM token t WHERE t.id = who.token_id AND t.kind = :TOKEN_WORKFLOW;
	IF workflow IS NOT NULL AND p.tagged_at IS NULL THEN
		SELECT l.repository_id, 2, l.role INTO repo, by_what, role FROM package_actions l
		WHERE l.package_id = p.id AND l.repository_id = workflow AND l.role = :ROLE_ADMIN
		AND (source IS DISTINCT FROM '' OR who.token_id = (SELECT a.token_id FROM audit a
			WHERE a.package_id = p.id AND a.action = 'package.publish' LIMIT 1));
	END IF;
	IF repo IS NULL AND source <> '' THEN
		repo := repository_of_source(p.namespace_id, source, own);
		by_what := :LINKED_BY_LABEL;
		there := CASE WHEN repo = workflow THEN :REPOSITORY_WRITE WHEN workflow IS NULL AND repo IS NOT NULL
			THEN repository_role(who.account_id, repo) ELSE :REPOSITORY_NONE END;
		role := least(CASE WHEN there = :REPOSITORY_ADMIN OR workflow IS NOT NULL THEN 3 ELSE 2 END,
			pusher_role);
		IF there < :REPOSITORY_WRITE THEN
			repo := NULL;
		END IF;
	END IF;
END $$;

-- Links a package after the push of a tagged manifest. It locks nothing unless there is a change, which happens once
-- per package. Inheritance replaces all grants with the repository's roles, so a push turns it on only if the pusher
-- could do so directly. Any other pusher's first tag links without inheritance.
CREATE OR REPLACE FUNCTION package_settle(who actor, p package, source text, own text, pusher_role smallint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	w record;
	is_on boolean;
BEGIN
	SELECT * INTO w FROM link_wanted(who, p, source, own, pusher_role);
	IF w.repo IS NULL AND p.tagged_at IS NOT NULL THEN
		RETURN;
	END IF;
	SELECT * INTO p FROM package l WHERE l.id = p.id FOR NO KEY UPDATE;
	IF w.repo IS NULL OR p.repository_id IS NOT NULL OR p.unlinked_at IS NOT NULL OR w.role < :ROLE_READ THEN
		UPDATE package SET tagged_at = now() WHERE id = p.id AND tagged_at IS NULL;
		RETURN;
	END IF;
	is_on := p.tagged_at IS NULL AND pusher_role = :ROLE_ADMIN
		AND (SELECT n.default_inherits FROM account n WHERE n.id = p.namespace_id);
	UPDATE package SET tagged_at = coalesce(tagged_at, now()), repository_id = w.repo,
		linked_by = w.by_what, linked_at = now(), inherits = is_on
	WHERE id = p.id;
	IF is_on THEN
		DELETE FROM package_grant WHERE package_id = p.id;
		DELETE FROM package_team WHERE package_id = p.id;
	END IF;
	INSERT INTO package_actions (package_id, repository_id, role) VALUES (p.id, w.repo, w.role)
	ON CONFLICT (package_id, repository_id) DO NOTHING;
	PERFORM record(who, 'package.link', p.namespace_id, p.id, jsonb_build_object(
		'name', p.name, 'repository', w.repo,
		'by', CASE w.by_what WHEN :LINKED_BY_LABEL THEN 'label' ELSE 'workflow' END, 'inherits', is_on,
		'role', (ARRAY['read', 'write', 'admin'])[w.role]));
END $$;

-- A workflow that publishes a package in its repository's namespace becomes an admin of it.
CREATE OR REPLACE FUNCTION package_of_workflow(who actor, p package) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	repo bigint;
BEGIN
	SELECT r.id INTO repo FROM token t JOIN repository r ON r.id = t.repository_id
	WHERE t.id = who.token_id AND t.kind = :TOKEN_WORKFLOW AND r.owner_id = p.namespace_id
	AND r.deleted_at IS NULL;
	IF FOUND THEN
		INSERT INTO package_actions (package_id, repository_id, role) VALUES (p.id, repo, 3)
		ON CONFLICT (package_id, repository_id) DO UPDATE SET role = :ROLE_ADMIN;
		PERFORM record(who, 'package.actions_set', p.namespace_id, p.id, jsonb_build_object(
			'name', p.name, 'repository', repo, 'role', 'admin'));
	END IF;
END $$;
