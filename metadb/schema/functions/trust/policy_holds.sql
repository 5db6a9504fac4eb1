-- Decides when a violation begins, and whether a hold spares the version (`spare_running`).
--
-- Any writer can place a hold, so a hold proves nothing by itself. It spares a version only if it began before the
-- violation, and two rules ensure that the version was accepted in between:
--   - A violation that the keeper finds late begins at its cause: the push, the move or the change of the policy.
--   - A hold counts only from the time at which the version came under the policy.

-- The policy of a package's owner (p_scope `owner`), or its own.
CREATE OR REPLACE FUNCTION policy_in_scope(p_package package, p_scope text) RETURNS policy LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT y FROM policy y WHERE y.account_id = CASE p_scope WHEN 'owner' THEN p_package.namespace_id END
		OR y.package_id = CASE p_scope WHEN 'package' THEN p_package.id END);
END $$;

-- When a rename, transfer, restore or new link last brought the package under this rule of the policy, or NULL.
CREATE OR REPLACE FUNCTION policy_entered_at(p_package package, p_policy policy, p_rule text)
RETURNS timestamptz LANGUAGE sql IMMUTABLE AS $$
	SELECT greatest(CASE WHEN p_policy.account_id IS NOT NULL THEN p_package.covered_at END,
		CASE WHEN p_rule = 'workflows' AND p_policy.document -> 'workflows' @> '[{"repository": "linked"}]'
			THEN p_package.linked_at END)
$$;

-- A pull-through cache stores the images of an index when clients request them, so its indexes grow all the time.
CREATE OR REPLACE FUNCTION index_cached(p_package package, p_manifest_id bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT m.kind = :MANIFEST_INDEX FROM manifest m WHERE m.id = p_manifest_id)
		AND (SELECT a.cache_id IS NOT NULL FROM account a WHERE a.id = p_package.namespace_id);
END $$;

-- Whether one of a policy's exceptions ends at this time.
CREATE OR REPLACE FUNCTION exception_ends_at(p_policy policy, p_time timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN isfinite(p_time) AND EXISTS (SELECT FROM jsonb_array_elements(p_policy.document -> 'exceptions') e
		WHERE (e ->> 'until')::timestamptz = p_time);
END $$;

-- The number of a policy's exceptions that apply to the package and end at this time.
CREATE OR REPLACE FUNCTION exceptions_ending(p_package package, p_policy policy, p_time timestamptz)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT count(*) FROM jsonb_array_elements(p_policy.document -> 'exceptions') e
		WHERE CASE WHEN (e ->> 'until')::timestamptz = p_time THEN policy_covers(e, p_package.name) END);
END $$;

-- Whether the exception that postponed a stored violation was deleted or shortened, given that the version violates
-- the rule now. Other exceptions may end at the same time. The rules on scans can also have a new cause, such as
-- another vulnerability, from which a hold must still spare the version.
CREATE OR REPLACE FUNCTION exception_withdrawn(p_package package, p_policy policy, p_violation jsonb)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	ends timestamptz := p_violation ->> 'from';
BEGIN
	RETURN p_violation ? 'excepted' AND (ends > now()
		AND p_violation ->> 'rule' IN ('workflows', 'signers', 'provenance')
		OR exceptions_ending(p_package, p_policy, ends) < coalesce((p_violation ->> 'ending')::bigint, 1));
END $$;

-- `from` and `entered` of a violation in version_trust.violations. p_earliest: the end of its grace period or
-- exception. `entered` lets the next evaluation see that the package has come under another policy. `excepted`
-- marks a time that ends an exception, and `ending` is exceptions_ending() for it: withdrawing the exception, before
-- or after it expires, must not let the holds from its term count, except those of `hold_accounts`.
--
-- A violation that lasts keeps its time. So does one that replaces `waiting` or `unscanned`, or is replaced by them:
-- the version was refused throughout, so a hold that began in between must not spare it.
CREATE OR REPLACE FUNCTION violation_times(p_package package, p_manifest_id bigint, p_scope text, p_rule text,
	p_earliest timestamptz)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	y policy := policy_in_scope(p_package, p_scope);
	t version_trust := (SELECT l FROM version_trust l WHERE l.manifest_id = p_manifest_id);
	entered timestamptz := policy_entered_at(p_package, y, p_rule);
	superseded boolean := t.stamp IS DISTINCT FROM policy_stamp_of(p_package.id);
	begins timestamptz := greatest(now(), y.changed_at);	-- the change can be newer than this transaction
	previous record;
	ending bigint;
BEGIN
	IF superseded OR p_rule IN ('vulnerabilities', 'outdated') AND t.scan_state = 'waiting'
		AND NOT index_cached(p_package, p_manifest_id)
	THEN
		-- A change of the policy is not the cause if the version was already refused or awaiting evaluation.
		SELECT greatest(m.created_at, y.created_at, least(y.changed_at, m.refused_from), entered,
			CASE p_rule WHEN 'workflows' THEN p_package.unlinked_at END,
			CASE p_scope WHEN 'package' THEN p_package.moved_at END)
		INTO begins FROM manifest m WHERE m.id = p_manifest_id;
	END IF;
	SELECT CASE WHEN s.begins <= now() THEN s.begins END AS begins, v.entered, s.withdrawn INTO previous
	FROM jsonb_array_elements(t.violations) e
	CROSS JOIN LATERAL jsonb_to_record(e) AS v(policy text, rule text, "from" timestamptz, entered timestamptz)
	CROSS JOIN LATERAL (SELECT v."from" AS begins,
		p_earliest <= now() AND exception_withdrawn(p_package, y, e) AS withdrawn) s
	WHERE v.policy = p_scope AND (s.begins <= now() OR s.withdrawn)
	AND (v.rule = p_rule OR ARRAY[v.rule, p_rule] && '{waiting,unscanned}' AND 'workflows' NOT IN (v.rule, p_rule))
	ORDER BY s.begins > now(), v.rule <> p_rule, v."from" LIMIT 1;
	begins := CASE WHEN p_earliest > now() THEN p_earliest
		WHEN previous.withdrawn AND NOT y.document ? 'hold_account_ids'
			THEN (SELECT m.created_at FROM manifest m WHERE m.id = p_manifest_id)
		WHEN superseded AND previous.entered IS DISTINCT FROM entered
			THEN least(previous.begins, greatest(p_earliest, begins))
		ELSE coalesce(previous.begins, greatest(p_earliest, begins)) END;
	ending := nullif(exceptions_ending(p_package, y, begins), 0);
	RETURN jsonb_strip_nulls(jsonb_build_object('ending', ending,
		'excepted', CASE WHEN ending > 0 OR previous.withdrawn THEN true END,
		'from', to_char(begins AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'),
		'entered', to_char(entered AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"')));
END $$;

-- When a cluster first ran the version, or an index that contains it, among the holds in force. NULL: none runs it.
-- Some runtimes report the platform's digest instead of the index's, so an index also counts as running through an
-- image that it lists, unless that image was running before the index was pushed.
-- p_creators: only the holds of these account IDs count; NULL: all do.
CREATE OR REPLACE FUNCTION version_held_since(p_package_id bigint, p_manifest_id bigint, p_creators jsonb)
RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
DECLARE
	most CONSTANT integer := 5000;
	tree bigint[] := ARRAY[p_manifest_id];
	level bigint[] := tree;
BEGIN
	IF NOT EXISTS (SELECT FROM retention_hold h WHERE h.package_id = p_package_id) THEN
		RETURN NULL;
	END IF;
	WHILE level <> '{}' AND cardinality(tree) < most LOOP
		level := ARRAY(SELECT version_parents(level, 'infinity', most - cardinality(tree))
			EXCEPT SELECT unnest(tree));
		tree := tree || level;
	END LOOP;
	RETURN (SELECT min(h.since) FROM (
			SELECT m.algorithm, m.digest, '-infinity'::timestamptz AS after FROM unnest(tree) AS v(id)
			CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest l WHERE l.id = v.id LIMIT 1) m
			UNION ALL (SELECT l.algorithm, l.digest,
					(SELECT m.created_at FROM manifest m WHERE m.id = p_manifest_id)
				FROM manifest_child l WHERE l.manifest_id = p_manifest_id LIMIT most)) d
		CROSS JOIN LATERAL (SELECT l.since FROM retention_hold l WHERE l.package_id = p_package_id
			AND l.algorithm = d.algorithm AND l.digest = d.digest AND l.until > now() AND l.since > d.after
			AND l.cluster <> 'restored'
			AND (p_creators IS NULL OR p_creators @> to_jsonb(l.creator_id)) OFFSET 0) h);
END $$;

-- Whether a hold that began at p_held spares a version from a violation that began at p_begins.
CREATE OR REPLACE FUNCTION hold_spares(p_package package, p_policy policy, p_manifest_id bigint, p_rule text,
	p_begins timestamptz, p_held timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	deadline timestamptz := greatest(p_begins, p_policy.created_at);
BEGIN
	IF p_policy.document ? 'hold_account_ids' THEN	-- these accounts are trusted in audit mode too
		deadline := greatest(deadline, coalesce(p_policy.enforced_since, now()));
	ELSIF exception_ends_at(p_policy, p_begins) THEN	-- a writer must not outlast the owner's deadline
		deadline := p_policy.created_at;
	END IF;
	IF greatest(p_held, policy_entered_at(p_package, p_policy, p_rule),
		(SELECT m.created_at FROM manifest m WHERE m.id = p_manifest_id)) >= deadline THEN
		RETURN false;
	END IF;
	-- The hold does not cover an index that has gained a refused image since.
	RETURN index_cached(p_package, p_manifest_id) OR NOT EXISTS (
		SELECT FROM unnest(version_tree(p_manifest_id)) AS q(id)
		WHERE q.id <> p_manifest_id AND (SELECT m.created_at > greatest(p_held, p_policy.created_at)
			AND m.refused_from <= now() FROM manifest m WHERE m.id = q.id));
END $$;

-- What a violation means for a caller who is not exempt: grace, spared, audit or refused. A policy in audit mode spares
-- what it would spare if it were enforced from now on.
CREATE OR REPLACE FUNCTION effect_of_violation(p_package package, p_policy policy, p_manifest_id bigint, p_rule text,
	p_begins timestamptz)
RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	held timestamptz;
BEGIN
	IF p_begins > now() THEN
		RETURN 'grace';
	ELSIF p_policy.document -> 'spare_running' = 'true' THEN
		held := version_held_since(p_package.id, p_manifest_id, p_policy.document -> 'hold_account_ids');
	END IF;
	IF held IS NOT NULL AND hold_spares(p_package, p_policy, p_manifest_id, p_rule, p_begins, held) THEN
		RETURN 'spared';
	END IF;
	RETURN CASE WHEN p_policy.enforced_since IS NULL THEN 'audit' ELSE 'refused' END;
END $$;

-- Restarts the holds that could spare a restored version, if a policy changed while nobody could review the version.
CREATE OR REPLACE FUNCTION holds_restart(p_deleted manifest) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF EXISTS (SELECT FROM package p CROSS JOIN LATERAL policies_for(p) y WHERE p.id = p_deleted.package_id
		AND (policy_in_scope(p, y.scope)).changed_at > p_deleted.deleted_at)
	THEN
		UPDATE retention_hold h SET since = now() WHERE h.package_id = p_deleted.package_id
		AND h.since IS NOT NULL AND (h.algorithm, h.digest) IN (SELECT m.algorithm, m.digest FROM manifest m
			WHERE m.id = ANY (versions_above(ARRAY[p_deleted.id])));
	END IF;
END $$;
