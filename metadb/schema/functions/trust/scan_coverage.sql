-- What a scan could not check, and the violations that follow from it.
--
-- A scan that is `done` can still be partial. Its system packages may belong to a distribution without vulnerability
-- data, files may be unreadable, and an index may list images that are not stored.

-- Whether the vulnerability database has data for a distribution. Until a scanner has reported that, it is assumed for
-- the names that grype recognizes.
CREATE OR REPLACE FUNCTION distro_covered(d distro) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(d.covered, (jsonb_build_array(d.record -> 'id', d.record -> 'name')
		|| coalesce(d.record -> 'idLike', '[]')) ?| ARRAY['almalinux', 'alpine', 'Alpine Linux', 'amzn', 'arch',
		'azurelinux', 'centos', 'chainguard', 'debian', 'echo', 'fedora', 'gentoo', 'mariner', 'minimos', 'ol',
		'opensuse-leap', 'photon', 'postmarketos', 'raspbian', 'rhel', 'rocky', 'scientific',
		'scientific linux', 'secureos', 'sles', 'ubuntu', 'wolfi'])
$$;

-- Stores the coverage that the result of a read or match job reports. That of the distribution is shared by all its
-- images, and a scanner with an older database does not change it.
CREATE OR REPLACE FUNCTION scan_coverage_store(p_job scan_job, p_result jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	files integer := p_result ->> 'unreadable_files';
	first_paths text[] := ARRAY(SELECT jsonb_array_elements_text(p_result -> 'unreadable_paths'));
	is_covered boolean := p_result ->> 'distro_covered';
	in_package bigint;
	d distro;
BEGIN
	UPDATE version_scan SET unreadable_files = files, unreadable_paths = first_paths
	WHERE manifest_id = p_job.manifest_id AND files IS NOT NULL
	AND (unreadable_files, unreadable_paths) IS DISTINCT FROM (files, first_paths)
	RETURNING package_id INTO in_package;
	PERFORM trust_mark(in_package, p_job.manifest_id) WHERE FOUND;
	IF is_covered IS NULL THEN
		RETURN;
	END IF;
	PERFORM scan_components_lock();
	SELECT * INTO d FROM distro l WHERE l.checked_with <= p_job.database_built_at AND l.id = (SELECT c.distro_id
		FROM scan_part p, component c WHERE p.job_id = p_job.id AND c.id = p.components[1] LIMIT 1);
	UPDATE distro SET covered = is_covered, checked_with = p_job.database_built_at
	WHERE id = d.id AND (covered, checked_with) IS DISTINCT FROM (is_covered, p_job.database_built_at);
	IF FOUND AND is_covered <> distro_covered(d) THEN
		INSERT INTO component_change (component_id)
		SELECT m.component_id FROM component_match m WHERE m.distro_id = d.id;
	END IF;
END $$;

-- The coverage of each of these images whose scan is done. `distribution` is NULL if none was detected. `unmatched`
-- counts the system packages, if the database does not cover the distribution.
CREATE OR REPLACE FUNCTION images_coverage(p_images bigint[])
RETURNS TABLE (id bigint, distribution text, unmatched integer, unreadable_files integer, unreadable_paths text[],
	partial boolean)
LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY SELECT q.id, CASE WHEN d.record ->> 'id' <> '' THEN message_part(concat_ws(' ', d.record ->> 'id',
			coalesce(d.record ->> 'versionID', d.record ->> 'versionCodename')), 50) END,
		u.count, s.unreadable_files, s.unreadable_paths, u.count > 0 OR coalesce(s.unreadable_files, 0) > 0
	FROM unnest(p_images) AS q(id)
	CROSS JOIN LATERAL (SELECT * FROM version_scan l WHERE l.manifest_id = q.id AND l.state = 'done' LIMIT 1) s
	LEFT JOIN LATERAL (SELECT l.record, distro_covered(l) AS covered FROM distro l
		WHERE l.id = (SELECT c.distro_id FROM component c WHERE c.id = s.components[1]) LIMIT 1) d ON true
	CROSS JOIN LATERAL (SELECT CASE WHEN NOT d.covered THEN (SELECT count(*)::integer FROM component c
		WHERE c.id = ANY (s.components) AND c.type IN ('deb', 'rpm', 'apk', 'alpm', 'portage'))
		ELSE 0 END OFFSET 0) AS u(count);
END $$;

-- Up to 100 images that an index lists, at any depth, but that are not stored: the platform, or else the digest.
CREATE OR REPLACE FUNCTION version_missing_platforms(p_manifest_id bigint) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF (SELECT m.kind <> :MANIFEST_INDEX OR NOT EXISTS (SELECT FROM manifest_absent a
		WHERE a.package_id = m.package_id OFFSET 0)
		FROM manifest m WHERE m.id = p_manifest_id) THEN
		RETURN '{}';
	END IF;
	RETURN ARRAY(SELECT DISTINCT coalesce(version_platform(e.entry -> 'platform'), e.entry ->> 'digest')
		FROM (SELECT q.id, (SELECT jsonb_object_agg(digest_text(a.algorithm, a.digest), true)
				FROM manifest_absent a WHERE a.manifest_id = q.id) AS absent
			FROM unnest(version_tree(p_manifest_id)) AS q(id) OFFSET 0) i
		CROSS JOIN LATERAL jsonb_path_query((SELECT manifest_json(m.bytes) FROM manifest m
			WHERE m.id = i.id AND i.absent IS NOT NULL), '$.manifests[*]') AS e(entry)
		WHERE i.absent ? (e.entry ->> 'digest') AND NOT says_attestation(e.entry) ORDER BY 1 LIMIT 100);
END $$;

-- Whether the scans of a version's images (p_images, from version_images()) leave a part of it unchecked.
CREATE OR REPLACE FUNCTION version_partial(p_manifest_id bigint, p_images bigint[])
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM images_coverage(p_images) c WHERE c.partial)
		OR version_missing_platforms(p_manifest_id) <> '{}';
END $$;

-- The members of a report's `scan` that describe its coverage.
CREATE OR REPLACE FUNCTION coverage_report(p_manifest_id bigint, p_images bigint[])
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (WITH c AS MATERIALIZED (SELECT * FROM images_coverage(p_images))
		SELECT jsonb_build_object('partial', version_partial(p_manifest_id, p_images),
			'distributions', ARRAY(SELECT DISTINCT l.distribution FROM c l WHERE l.distribution IS NOT NULL
				ORDER BY 1 LIMIT 100),
			'unmatched_packages', sum(c.unmatched), 'unreadable_files', sum(c.unreadable_files),
			'unreadable_paths', ARRAY(SELECT DISTINCT unnest(l.unreadable_paths) FROM c l
				ORDER BY 1 LIMIT 20),
			'missing_platforms', version_missing_platforms(p_manifest_id))
		FROM c);
END $$;

-- The build time of the oldest vulnerability database behind the findings of these images.
CREATE OR REPLACE FUNCTION images_matched_with(p_images bigint[]) RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
DECLARE
	ids integer[] := report_component_ids(p_images);
BEGIN
	RETURN (SELECT min(c.matched_with) FROM component_match c WHERE c.component_id = ANY (ids));
END $$;

-- How a version's images violate `unscanned` and `max_database_age`, as rule_violations() returns it. An image that is
-- not stored violates nothing: a cache could otherwise serve no index, and the image is checked when it is requested.
--
-- The violation `outdated` exists from the scan on, and usually begins in the future. Pulls are therefore refused on
-- time even if the scanners and the keeper have stopped.
CREATE OR REPLACE FUNCTION coverage_violations(p_manifest_id bigint, p_images bigint[], p_document jsonb, p_name text)
RETURNS TABLE (rule text, begins timestamptz, message text) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	wanted jsonb := p_document -> 'vulnerabilities';
BEGIN
	IF wanted ->> 'unscanned' IS DISTINCT FROM 'allow' THEN
		RETURN QUERY SELECT DISTINCT ON (1) v.rule,
			greatest(v.begins, digest_excepted_until(v.id, p_document, p_name), '-infinity'), v.message
		FROM (SELECT q.id, CASE WHEN s.state IS NULL THEN 'waiting' ELSE 'unscanned' END AS rule,
				NULL::timestamptz AS begins,
				'could not be scanned: ' || message_part(s.error, 130) AS message
			FROM unnest(p_images) AS q(id) LEFT JOIN LATERAL (SELECT l.state, l.error FROM version_scan l
				WHERE l.manifest_id = q.id LIMIT 1) s ON true
			WHERE s.state IS DISTINCT FROM 'done'
			UNION ALL
			SELECT c.id, 'unscanned', NULL,
				format('%s system package%s could not be checked: %s', c.unmatched,
					CASE WHEN c.unmatched > 1 THEN 's' END,
					coalesce('the vulnerability database does not cover ' || c.distribution,
						'no /etc/os-release names the distribution'))
			FROM images_coverage(p_images) c WHERE c.unmatched > 0) v
		ORDER BY 1, 2, 3;
	END IF;
	IF wanted ? 'max_database_age' THEN
		RETURN QUERY SELECT 'outdated', greatest(digest_excepted_until(q.id, p_document, p_name),
				q.built_at + (wanted ->> 'max_database_age_seconds')::bigint * interval '1 second'),
			format('checked with a vulnerability database of %s, which is older than %s',
				to_char(q.built_at AT TIME ZONE 'UTC', 'YYYY-MM-DD'), wanted ->> 'max_database_age')
		FROM (SELECT l.id, images_matched_with(ARRAY[l.id]) AS built_at
			FROM unnest(p_images) AS l(id) OFFSET 0) q
		WHERE q.built_at IS NOT NULL ORDER BY 2 LIMIT 1;
	END IF;
END $$;

-- Whether users see a stored violation. `outdated` is only a deadline until it begins.
CREATE OR REPLACE FUNCTION violation_shown(p_rule text, p_from timestamptz) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT p_rule <> 'outdated' OR p_from <= now()
$$;

-- Whether `outdated` violations should be moved: components have been matched again, and either the other match jobs
-- have finished too, or ten minutes have passed.
CREATE OR REPLACE FUNCTION scan_rematch_due() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	r record;
BEGIN
	SELECT max(l.built_at) AS built_at, min(l.at) AS at INTO r FROM scan_rematch l;
	IF r.at IS NULL THEN
		RETURN false;
	END IF;
	RETURN r.at < now() - interval '10 minutes'
		OR (SELECT min(c.tried_with) FROM component_match c) >= r.built_at
		AND NOT EXISTS (SELECT FROM scan_job j WHERE j.manifest_id IS NULL);
END $$;

-- Queues the packages under a policy with `max_database_age` if that is due. Returns 1 if it was, and otherwise 0.
CREATE OR REPLACE FUNCTION scan_rematch_spread() RETURNS integer LANGUAGE plpgsql AS $$
BEGIN
	IF scan_rematch_due() IS NOT TRUE THEN
		RETURN 0;
	END IF;
	DELETE FROM scan_rematch;
	WITH y AS MATERIALIZED (SELECT * FROM policy l WHERE l.document -> 'vulnerabilities' ? 'max_database_age')
	INSERT INTO trust_due (package_id, account_id)
	SELECT p.id, p.namespace_id FROM y JOIN package p ON p.id = y.package_id WHERE p.deleted_at IS NULL
	UNION SELECT p.id, p.namespace_id FROM y JOIN package p ON p.namespace_id = y.account_id
	WHERE p.deleted_at IS NULL AND p.guarded;
	RETURN 1;
END $$;
