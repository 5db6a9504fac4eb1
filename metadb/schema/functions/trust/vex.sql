-- Stores verified OpenVEX statements, and decides which findings they and a policy's exceptions except.
--
-- A writer can copy a signed document any number of times, and can detach it by moving a tag. vex_document therefore
-- identifies a document by a hash, and readers skip from one hash to the next. An exception counts while it is attached
-- in the image's package. A retraction belongs to its signer and the image's digest: it counts in all packages of the
-- signer's owner, and outlives its attachment unless vex_withdraw() removes it.

-- Queues the scanned images with these digests in all packages of the signers' owner that have a policy.
CREATE OR REPLACE FUNCTION vex_mark_images(p_signer_ids bigint[], p_subjects text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	owners bigint[] := ARRAY(SELECT s.account_id FROM signer s WHERE s.id = ANY (p_signer_ids));
BEGIN
	PERFORM trust_mark(s.package_id, s.manifest_id) FROM version_scan s
	WHERE s.digest = ANY (ARRAY(SELECT decode(substr(d, 8), 'hex') FROM unnest(p_subjects) d))
	AND (SELECT p.guarded AND p.namespace_id = ANY (owners) FROM package p WHERE p.id = s.package_id);
END $$;

-- Keeps vex_document in step with version_attachment.vex.
--
-- A retraction on an index is also recorded for the versions below it, which can be copied without the index. A
-- postdated exception keeps its row when it is detached, so that a later copy cannot get a later pushed_at.
CREATE OR REPLACE FUNCTION vex_record() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	pushed timestamptz;
	below text[];
BEGIN
	DELETE FROM vex_document d WHERE d.manifest_id = OLD.manifest_id AND NOT d.retracts
	AND NOT d.statements @? format('$[*] ? (@.time > %s)', extract(epoch FROM d.pushed_at) + 3600)::jsonpath;
	UPDATE vex_document d SET package_id = NULL WHERE d.manifest_id = OLD.manifest_id AND d.package_id IS NOT NULL;
	pushed := (SELECT m.created_at FROM manifest m WHERE m.id = NEW.manifest_id AND m.deleted_at IS NULL);
	IF pushed IS NULL OR NEW.vex IS NULL THEN
		RETURN NULL;
	END IF;
	below := ARRAY(SELECT digest_text(l.algorithm, l.digest) FROM manifest l
		WHERE l.id = ANY ((versions_below(ARRAY[attachment_subject(NEW.package_id, NEW.subject)], 1000))[2:]));
	PERFORM vex_document_add(NEW, pushed, g.signer_id, g.retracts, g.statements,
		CASE WHEN g.retracts THEN g.document END, CASE WHEN g.retracts THEN below END)
	FROM (SELECT i.id AS signer_id, s.status NOT IN ('not_affected', 'fixed') AS retracts, s.document,
			jsonb_agg(DISTINCT jsonb_strip_nulls(jsonb_build_object('names', lower(s.names::text)::text[],
				'time', s.time, 'purls', s.purls))) AS statements
		FROM jsonb_to_recordset(NEW.vex)
			AS s(names text[], status text, time numeric, purls text[], signers bigint[], document text)
		CROSS JOIN LATERAL unnest(s.signers) AS i(id) GROUP BY 1, 2, 3) g;
	RETURN NULL;
END $$;

-- Records the exceptions or the retractions of one document for an attachment's subject, and for p_below.
-- p_document distinguishes undated retractions that have the same statements.
CREATE OR REPLACE FUNCTION vex_document_add(p_attachment version_attachment, p_pushed timestamptz, p_signer_id bigint,
	p_retracts boolean, p_statements jsonb, p_document text, p_below text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	its_hash bytea := sha256(convert_to(concat(p_retracts, p_document, p_statements), 'UTF8'));
	digest text;
	first_pushed timestamptz;
BEGIN
	FOREACH digest IN ARRAY p_attachment.subject::text || p_below LOOP
		first_pushed := (SELECT d.pushed_at FROM vex_document d WHERE d.signer_id = p_signer_id
			AND d.subject = digest AND d.retracts = p_retracts AND d.hash = its_hash LIMIT 1);
		INSERT INTO vex_document (manifest_id, hash, signer_id, subject, retracts, package_id, pushed_at, size)
		VALUES (p_attachment.manifest_id, its_hash, p_signer_id, digest, p_retracts,
			CASE WHEN NOT p_retracts THEN p_attachment.package_id END, coalesce(first_pushed, p_pushed),
			jsonb_array_length(p_statements))
		ON CONFLICT (manifest_id, hash, signer_id, subject) DO UPDATE SET package_id = excluded.package_id;
		IF p_retracts AND first_pushed IS NULL THEN
			PERFORM vex_mark_images(ARRAY[p_signer_id], ARRAY[digest]);
		END IF;
	END LOOP;
	UPDATE vex_document d SET statements = p_statements, (names, places) = (
		SELECT array_agg(n.name), array_agg(s.place - 1)
		FROM jsonb_array_elements(p_statements) WITH ORDINALITY AS s(one, place)
		CROSS JOIN LATERAL jsonb_array_elements_text(s.one -> 'names') AS n(name))
	WHERE d.manifest_id = p_attachment.manifest_id AND d.hash = its_hash AND d.signer_id = p_signer_id
	AND d.subject = p_attachment.subject AND d.statements IS NULL;
END $$;

-- Removes the retractions of a version that an admin has deleted individually. They remain if their subject is already
-- deleted, because that is cleanup, and the image may have copies.
CREATE OR REPLACE FUNCTION vex_withdraw(p_package_id bigint, p_manifest_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	signers bigint[];
	subjects text[];
BEGIN
	IF NOT EXISTS (SELECT FROM vex_document d WHERE d.manifest_id = p_manifest_id AND d.retracts
		AND d.statements IS NOT NULL AND attachment_subject(p_package_id, d.subject) IS NOT NULL) THEN
		RETURN;
	END IF;
	-- If the version is restored before the keeper arrives, it must still be verified again.
	DELETE FROM version_attachment a WHERE a.manifest_id = p_manifest_id;
	WITH gone AS (DELETE FROM vex_document d WHERE d.manifest_id = p_manifest_id AND d.retracts RETURNING d.*)
	SELECT array_agg(DISTINCT g.signer_id), array_agg(DISTINCT g.subject) INTO signers, subjects FROM gone g;
	PERFORM vex_mark_images(signers, subjects);
END $$;

-- One copy of each document that counts for an image under a policy: the retractions, and then the newest
-- exceptions, up to 200,000 statements. A document counts as at least 100.
CREATE OR REPLACE FUNCTION version_vex_documents(p_image_id bigint, p_document jsonb)
RETURNS SETOF vex_copy LANGUAGE plpgsql STABLE ROWS 2 SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
	most CONSTANT integer := 2000;
	signers bigint[];
	documents vex_document[] := '{}';
	d vex_document;
	v record;
BEGIN
	IF p_document #> '{vulnerabilities,vex_ids,0}' IS NULL THEN
		RETURN;
	END IF;
	signers := attachment_signers((SELECT m.package_id FROM manifest m WHERE m.id = p_image_id),
		p_document #> '{vulnerabilities,vex_ids}');
	FOR v IN SELECT l.package_id, digest_text(l.algorithm, l.digest) AS subject, s.id AS signer_id, r.retracts
		FROM unnest('{true,false}'::boolean[]) AS r(retracts), version_lineage(p_image_id) l,
			unnest(signers) AS s(id) ORDER BY r.retracts DESC
	LOOP
		d.hash := '';
		WHILE cardinality(documents) < most LOOP
			IF v.retracts THEN
				SELECT l.manifest_id, l.hash, l.signer_id, l.subject, l.retracts, l.pushed_at, l.size
				INTO d FROM vex_document l WHERE l.signer_id = v.signer_id AND l.subject = v.subject
				AND l.retracts AND l.hash > d.hash ORDER BY l.hash LIMIT 1;
			ELSE
				SELECT l.manifest_id, l.hash, l.signer_id, l.subject, l.retracts, l.pushed_at, l.size
				INTO d FROM vex_document l WHERE l.package_id = v.package_id AND l.subject = v.subject
				AND l.signer_id = v.signer_id AND l.hash > d.hash
				AND (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = l.manifest_id)
				ORDER BY l.hash LIMIT 1;
			END IF;
			EXIT WHEN NOT FOUND;
			documents := documents || d;
		END LOOP;
	END LOOP;
	RETURN QUERY SELECT x.manifest_id, x.hash, x.retracts, x.pushed_at FROM (
		SELECT k.*, sum(greatest(k.size, 100))
			OVER (ORDER BY k.retracts DESC, k.pushed_at DESC, k.hash ROWS UNBOUNDED PRECEDING) AS total
		FROM (SELECT DISTINCT ON (l.hash) * FROM unnest(documents) l ORDER BY l.hash, l.pushed_at) k) x
	WHERE x.total <= most * 100;
END $$;

-- The exceptions or the retractions of these documents that have one of p_names.
--
-- An undated retraction has the time of its first push. An exception that is dated over an hour after its first push
-- counts as the oldest, so that a wrong clock cannot prevent its retraction.
CREATE OR REPLACE FUNCTION vex_statements(p_vex vex_copy[], p_retracts boolean, p_names text[])
RETURNS TABLE (names text[], dated numeric, purls text[]) LANGUAGE plpgsql STABLE ROWS 10 AS $$
BEGIN
	RETURN QUERY SELECT s.names, CASE WHEN p_retracts THEN coalesce(nullif(s.time, 0), d.pushed)
		WHEN s.time > d.pushed + 3600 THEN 0 ELSE s.time END, s.purls
	FROM unnest(p_vex) v
	-- The empty path decompresses the statements once.
	CROSS JOIN LATERAL (SELECT l.statements #> '{}' AS statements, l.names, l.places,
			extract(epoch FROM v.pushed_at) AS pushed
		FROM vex_document l WHERE l.manifest_id = v.manifest_id AND l.hash = v.hash
		AND l.statements IS NOT NULL LIMIT 1) d
	CROSS JOIN LATERAL (SELECT DISTINCT n.place FROM (SELECT unnest(d.names) AS name, unnest(d.places) AS place) n
		WHERE (n.name IN (SELECT unnest(p_names))) IS TRUE) p
	CROSS JOIN LATERAL jsonb_to_record(d.statements -> p.place) AS s(names text[], time numeric, purls text[])
	WHERE v.retracts = p_retracts;
END $$;

-- Until when a policy's exceptions and these VEX documents except each finding; no row if they do not.
--
-- A finding has one part for each CVE that it covers, and all parts must be excepted. A part's names are its CVE,
-- the finding's ID and, if it is the only part, the aliases that are not CVEs.
--
-- A retraction cancels the statements of the same age or older that share a name with it, or whose part does, as far as
-- their components overlap. A statement for all components overlaps with every retraction.
--
-- There may be thousands of findings, exceptions and statements, so they must be joined by hash.
CREATE OR REPLACE FUNCTION findings_excepted(p_findings finding[], p_document jsonb, p_name text, p_vex vex_copy[])
RETURNS TABLE (component_id integer, vulnerability_id integer, until timestamptz)
LANGUAGE plpgsql STABLE ROWS 10 SET enable_nestloop = off AS $$
BEGIN
	IF p_document #> '{exceptions,0}' IS NULL AND p_vex = '{}' THEN
		RETURN;
	END IF;
	RETURN QUERY WITH named AS MATERIALIZED (
		SELECT f.component_id, f.vulnerability_id,
			(SELECT lower((v.name || v.aliases)::text)::text[] COLLATE "default" FROM vulnerability v
				WHERE v.id = f.vulnerability_id) AS names,
			(SELECT split_part(c.purl, '?', 1) COLLATE "default" FROM component c
				WHERE c.id = f.component_id AND p_vex <> '{}') AS purl
		FROM unnest(p_findings) f),
	part AS MATERIALIZED (
		SELECT row_number() OVER () AS id, f.component_id, f.vulnerability_id, f.purl,
			cardinality(f.cves) AS cves,
			CASE WHEN cardinality(f.cves) > 1 THEN ARRAY[f.names[1], f.cve] ELSE ARRAY(
				SELECT n FROM unnest(f.names) n WHERE n = f.cve OR n NOT LIKE 'cve-%') END AS names
		FROM (SELECT l.*, unnest(coalesce(nullif(l.cves, '{}'), '{NULL}')) AS cve
			FROM (SELECT k.*, CASE WHEN k.names[1] LIKE 'cve-%' THEN k.names[:1]
				ELSE ARRAY(SELECT DISTINCT n FROM unnest(k.names) n WHERE n LIKE 'cve-%') END AS cves
				FROM named k OFFSET 0) l) f),
	part_name AS MATERIALIZED (SELECT p.*, unnest(p.names) AS name FROM part p),
	-- A statement's aliases are other names of one vulnerability, so they must not extend it to further CVEs.
	claim AS MATERIALIZED (
		SELECT row_number() OVER () AS id, p.id AS part_id, p.names || s.names AS names, s.dated,
			CASE WHEN s.purls IS NULL THEN '{*}'
				ELSE ARRAY['', split_part(p.purl, '@', 1)] END AS components
		FROM (SELECT l.*, unnest(l.names) AS name
			FROM vex_statements(p_vex, false, ARRAY(SELECT n.name FROM part_name n)) l) s
		JOIN part_name p ON p.name = s.name
		WHERE (s.purls IS NULL OR s.purls && ARRAY[p.purl, split_part(p.purl, '@', 1)])
		AND CASE WHEN s.name = s.names[1] OR p.cves = 0 THEN true
			WHEN s.name LIKE 'cve-%' THEN s.names[1] NOT LIKE 'cve-%'
			ELSE p.cves = 1 AND NOT EXISTS (SELECT FROM unnest(s.names) n WHERE n LIKE 'cve-%') END),
	-- component: '' for all components. Each retraction also has a row with '*', for the statements that cover all.
	retraction AS (
		SELECT s.name, s.component, max(s.dated) AS dated FROM (SELECT l.name, l.dated,
				split_part(unnest(coalesce(l.purls, '{""}') || '{*}'), '@', 1) AS component
			FROM (SELECT k.*, unnest(k.names) AS name
				FROM vex_statements(p_vex, true, ARRAY(SELECT unnest(c.names) FROM claim c)) k) l) s
		GROUP BY 1, 2),
	listed AS MATERIALIZED (
		SELECT p.id AS part_id, e.entry ->> 'until' AS until, e.entry -> 'packages' AS packages
		FROM (SELECT jsonb_array_elements(p_document -> 'exceptions') AS entry) e
		JOIN part_name p ON p.name = lower(e.entry ->> 'vulnerability')),
	excepted AS (
		SELECT c.part_id, 'infinity'::timestamptz AS until FROM (SELECT l.*, unnest(l.components) AS component
			FROM (SELECT k.*, unnest(k.names) AS name FROM claim k) l) c
		LEFT JOIN retraction r ON r.name = c.name AND r.component = c.component AND r.dated >= c.dated
		GROUP BY c.id, c.part_id HAVING count(r.name) = 0
		UNION ALL SELECT e.part_id, coalesce(e.until::timestamptz, 'infinity') FROM listed e
		WHERE e.packages IS NULL OR e.packages ?| ARRAY(SELECT jsonb_array_elements_text(
			policy_patterns_matching(to_jsonb(ARRAY(SELECT DISTINCT jsonb_array_elements(l.packages)
				FROM listed l)), ARRAY[p_name]))))
	SELECT p.component_id, p.vulnerability_id, min(e.until) FROM part p
	LEFT JOIN (SELECT l.part_id, max(l.until) AS until FROM excepted l GROUP BY 1) e ON e.part_id = p.id
	GROUP BY 1, 2 HAVING count(e.until) = count(*);
END $$;

-- Those of the findings that are excepted now, in each of the images that has them and by every policy that has a rule
-- on vulnerabilities. Images with the same VEX documents are evaluated together.
CREATE OR REPLACE FUNCTION images_findings_excepted(p_package_id bigint, p_images bigint[], p_findings finding[])
RETURNS TABLE (component_id integer, vulnerability_id integer) LANGUAGE plpgsql STABLE ROWS 10 AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = p_package_id);
	policies jsonb[] := ARRAY(SELECT y.document FROM policies_for(p) y WHERE y.document ? 'vulnerabilities');
	document jsonb;
	g record;
	present finding[];
BEGIN
	IF policies = '{}' THEN
		RETURN;
	END IF;
	FOREACH document IN ARRAY policies LOOP
		FOR g IN SELECT ARRAY(SELECT d FROM version_vex_documents(q.id, document) d) AS vex,
				array_agg(q.id) AS images
			FROM unnest(p_images) AS q(id)
			WHERE (digest_excepted_until(q.id, document, p.name) > now()) IS NOT TRUE GROUP BY 1
		LOOP
			present := ARRAY(SELECT f FROM unnest(p_findings) f WHERE (f.component_id IN (
				SELECT unnest(s.components) FROM version_scan s
				WHERE s.manifest_id = ANY (g.images))) IS TRUE);
			p_findings := ARRAY(SELECT f FROM unnest(p_findings) f
				WHERE f.component_id NOT IN (SELECT l.component_id FROM unnest(present) l)
				OR (f.component_id, f.vulnerability_id) IN (SELECT e.component_id, e.vulnerability_id
					FROM findings_excepted(present, document, p.name, g.vex) e
					WHERE e.until > now()));
		END LOOP;
	END LOOP;
	RETURN QUERY SELECT f.component_id, f.vulnerability_id FROM unnest(p_findings) f;
END $$;
