-- Totals for lists with numbered pages. Clients read up to the last page and assume that there is nothing more, so a
-- total may be too high but never too low. Totals are exact unless a function states otherwise. A page past the end is
-- empty.
--
-- Counting is bounded. Beyond the bound, the total is estimated from IDs: the difference between two IDs is an upper
-- bound on the rows between them.

CREATE OR REPLACE FUNCTION version_comes_back() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO version_back (package_id, manifest_id) SELECT NEW.package_id, NEW.id
	WHERE EXISTS (SELECT FROM version_count c WHERE c.package_id = NEW.package_id AND c.upto >= NEW.id);
	RETURN NULL;
END $$;

-- Derives a list's total from a page for which `most` + 1 elements were requested. If it returns NULL, the caller
-- computes an upper bound and passes it to list_total().
CREATE OR REPLACE FUNCTION list_whole(found bigint, most bigint, skip bigint)
RETURNS bigint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN found <= most AND (found > 0 OR skip = 0) THEN skip + found END
$$;

CREATE OR REPLACE FUNCTION list_total(found bigint, most bigint, skip bigint, at_most bigint)
RETURNS bigint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN found > most THEN greatest(at_most, skip + found) ELSE least(at_most, skip) END
$$;

-- An upper bound on the versions in a list. It is exact while at most `reach` are deleted or newer than the keeper's
-- count.
CREATE OR REPLACE FUNCTION versions_at_most(in_package bigint, gone boolean, reach bigint)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan =
off AS $$
DECLARE
	known record;
	n bigint;
	last bigint;
BEGIN
	IF gone THEN
		SELECT count(*), max(s.id) INTO n, last FROM (SELECT m.id FROM manifest m
			WHERE m.package_id BETWEEN in_package AND in_package
			AND (m.deleted_at IS NOT NULL OR m.deferred_at IS NOT NULL)
			AND m.deleted_at IS DISTINCT FROM to_timestamp(0)
			ORDER BY m.package_id, m.id LIMIT reach) s;
		RETURN CASE WHEN n < reach THEN n ELSE n - last + (SELECT list_versions(in_package, true, 1, 0)) END;
	END IF;
	SELECT c.upto, c.versions + (SELECT count(*) FROM version_back b WHERE b.package_id = in_package) AS versions
	INTO known FROM version_count c WHERE c.package_id = in_package;
	SELECT count(*), max(s.id) INTO n, last FROM (SELECT m.id FROM manifest m
		WHERE (m.package_id, m.id) > (in_package, coalesce(known.upto, 0)) AND m.package_id <= in_package
		AND m.deleted_at IS NULL ORDER BY m.package_id, m.id LIMIT reach) s;
	IF n < reach THEN
		n := n - (SELECT count(*) FROM (SELECT FROM manifest m
			WHERE (m.package_id, m.id) > (in_package, coalesce(known.upto, 0))
			AND m.package_id <= in_package AND m.deferred_at IS NOT NULL AND m.deleted_at IS NULL
			ORDER BY m.package_id, m.id LIMIT n) s);
	ELSE
		n := n - last + (SELECT list_versions(in_package, false, 1, 0));
	END IF;
	RETURN coalesce(known.versions, 0) + n;
END $$;

-- An upper bound on a package's tags, exact up to `reach`. Beyond that, an existing tag counts twice if it was set
-- again since shortly before the keeper's count. In a package with few versions, all tags are counted.
CREATE OR REPLACE FUNCTION tags_at_most(in_package bigint, reach bigint)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	n bigint := (SELECT count(*) FROM (SELECT FROM tag t WHERE t.package_id = in_package LIMIT reach + 1) s);
	known record;
BEGIN
	IF n <= reach THEN
		RETURN n;
	END IF;
	SELECT c.tags, c.counted_at - interval '10 minutes' AS since INTO known FROM version_count c
	WHERE c.package_id = in_package AND c.tags IS NOT NULL AND c.counted_at > '-infinity';
	IF FOUND THEN
		n := (SELECT count(*) FROM (SELECT FROM tag t WHERE t.package_id = in_package AND NOT t.aside
				AND t.updated_at > known.since LIMIT reach) s)
			+ (SELECT count(*) FROM (SELECT FROM tag t WHERE t.package_id = in_package AND t.aside
				AND t.updated_at > known.since LIMIT reach) s);
		IF n < reach THEN
			RETURN greatest(known.tags + n, reach + 1);
		END IF;
	END IF;
	RETURN (SELECT count(*) FROM tag t WHERE t.package_id = in_package);
END $$;

-- How many packages of a visibility there are in a namespace: exact up to `reach`.
CREATE OR REPLACE FUNCTION packages_between(in_namespace bigint, of_visibility integer, reach bigint)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_incremental_sort = off SET enable_bitmapscan =
off AS $$
DECLARE
	n bigint;
	last bigint;
BEGIN
	SELECT count(*), min(s.id) INTO n, last FROM walk_namespace(in_namespace, of_visibility, 9223372036854775807,
		reach) AS s(id);
	RETURN CASE WHEN n < reach THEN n ELSE n + last - (SELECT p.id FROM package p
		WHERE p.namespace_id = ANY (ARRAY[in_namespace])
		AND p.visibility BETWEEN of_visibility::smallint AND of_visibility::smallint
		AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
		ORDER BY p.namespace_id, p.visibility, p.id LIMIT 1) END;
END $$;

-- How many packages of a namespace a caller can read: exact up to p_reach for each visibility. Packages that the caller
-- cannot read never enter the estimate.
CREATE OR REPLACE FUNCTION readable_at_most(p_account bigint, p_token bigint, p_namespace bigint,
	p_visibilities integer, p_reach bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	view smallint := token_view(p_token, p_namespace);
	-- the visibilities of which the caller reads every package
	whole integer := p_visibilities & CASE WHEN view IN (:VIEW_USER, :VIEW_GUEST) AND EXISTS (
			SELECT FROM held_roles(p_account) h WHERE h.organization_id = p_namespace AND h.pattern = '*')
		THEN 7 WHEN view <> :VIEW_USER THEN 4
		WHEN namespace_owned(p_namespace, p_account) THEN 7 ELSE 6 END;
BEGIN
	RETURN (SELECT count(*) + CASE WHEN count(*) < p_reach THEN 0 ELSE min(r) - 1 END
			FROM readable_packages(p_account, p_token, p_namespace, p_visibilities & ~whole, p_reach, 0) r)
		+ (SELECT coalesce(sum(packages_between(p_namespace, v, p_reach)), 0) FROM generate_series(0, 2) v
			WHERE (whole >> v) & 1 = 1);
END $$;

-- How many collaborators a repository has, whatever their role.
CREATE OR REPLACE FUNCTION collaborators_at_most(which bigint, among integer)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT count(*) FROM list_collaborators(which, among, :COLLABORATORS_ALL::smallint, NULL, 0));
END $$;
