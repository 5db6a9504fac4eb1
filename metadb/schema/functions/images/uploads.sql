-- Upload sessions, and the links between packages and blobs. These rows are written only after the data is durable.
--
-- All writers lock in this order: upload, blob, package_blob, manifest, tag, package, partition_owes; and within a
-- table, in key order. The custom SQLSTATEs are PH404 (not found), PH409 (concurrent change) and PH500 (inconsistent
-- rows, which indicates a bug).
--
-- Retention guarantee: after a 201 or 200 response for a blob, its link is not collected for `protection`. The row
-- records twice that period, so that one write covers the HEAD requests that follow. It is renewed when less than 1.25
-- times the period remains; the extra quarter covers the time that the response and the manifest's push are in flight.
-- Only a deletion by a user ends the guarantee early (link_delete()).
--
-- The main cost is starting a statement, which grows with its plan nodes and its projected columns. The code therefore
-- reads whole rows of one table instead of joins, and functions return one composite value and are called as `SELECT
-- f(…)`.

-- An upload expires `life` after its last progress, or up to a quarter later. Most appends then leave expires_at
-- unchanged and write no index.
CREATE OR REPLACE FUNCTION upload_start(who actor, in_namespace bigint, its_name text, known bigint,
	was_published boolean, alg smallint, life interval, OUT upload_id text, OUT package_id bigint, OUT gen bigint)
LANGUAGE plpgsql AS $$
DECLARE
	p package;
	its_id uuid := gen_random_uuid();
BEGIN
	IF NOT adopted() THEN
		PERFORM deletion_check();	-- which raises the error
	END IF;
	IF current_setting('packhouse.gens', true) IS DISTINCT FROM 'begun' THEN
		PERFORM gens_begin();
	END IF;
	-- Usually the package exists and is unchanged. Otherwise package_target() handles the case.
	SELECT * INTO p FROM package l WHERE l.id = known;
	IF (p.deleted_at IS NULL AND (p.published_at IS NULL OR was_published
				      OR p.publisher_id = who.account_id)) IS NOT TRUE
	   OR p.id IS NULL THEN
		p := package_target(who, in_namespace, its_name, known, was_published);
		IF p.id IS NULL THEN
			p := package_make(who, in_namespace, its_name);
		END IF;
	END IF;
	INSERT INTO instance DEFAULT VALUES RETURNING instance.gen INTO gen;
	INSERT INTO upload (id, package_id, account_id, token_id, gen, algorithm, expires_at, quota_home)
	VALUES (its_id, p.id, who.account_id, who.token_id, upload_start.gen, alg,
		now() + life * 1.25, CASE WHEN EXISTS (SELECT FROM quota) THEN quota_home(p.id) END);
	upload_id := its_id::text;
	package_id := p.id;
END $$;

-- Creates the blob from gen `ours`, or finds the existing one, and returns the gen that serves it. If two commits race,
-- one inserts the row. The other locks it, so that it is not collected before the link exists. A lost or cold blob gets
-- our gen. It is locked exclusively at once, because two commits that upgrade their locks would deadlock.
CREATE OR REPLACE FUNCTION blob_adopt(alg smallint, dig bytea, ours bigint, its_size bigint)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	there blob;
BEGIN
	LOOP
		INSERT INTO blob (algorithm, digest, gen, size) VALUES (alg, dig, ours, its_size)
		ON CONFLICT (algorithm, digest) DO NOTHING;
		IF FOUND THEN
			RETURN ours;
		END IF;
		SELECT * INTO there FROM blob WHERE algorithm = alg AND digest = dig AND lost_at IS NULL AND NOT cold
		FOR KEY SHARE;
		IF NOT FOUND THEN
			SELECT * INTO there FROM blob WHERE algorithm = alg AND digest = dig FOR UPDATE;
			CONTINUE WHEN NOT FOUND;	-- collected concurrently
		END IF;
		IF there.lost_at IS NULL AND NOT there.cold THEN
			UPDATE instance SET dead_at = CASE WHEN there.object IS NULL THEN now()
				ELSE instance_dead_at(NULL, there.object) END WHERE gen = ours;
			RETURN there.gen;
		END IF;
		-- The pushed bytes replace another registry's file whose digest was never checked.
		PERFORM blob_give_chunks(there, ours, there.lost_at IS NULL AND EXISTS (SELECT FROM object o
			WHERE o.id = there.object AND (o.verified_at IS NOT NULL OR NOT starts_with(o.key, '/'))));
		UPDATE blob SET size = its_size WHERE gen = ours AND size <> its_size;	-- that file's was wrong
		-- The client may be repairing the blob, so the object is read back before these bytes are evicted.
		UPDATE object SET verified_at = NULL WHERE id = there.object;
		RETURN ours;
	END LOOP;
END $$;

CREATE OR REPLACE FUNCTION link_referenced(l package_blob) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM manifest_blob r
		WHERE r.package_id = l.package_id AND r.algorithm = l.algorithm AND r.digest = l.digest);
END $$;

-- Must a push record that it uses an existing link? The interval keeps pushes from all writing their base layers' rows.
CREATE OR REPLACE FUNCTION reuse_due(reused_at timestamptz) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT reused_at IS NULL OR reused_at < now() - interval '10 minutes'
$$;

-- Creates or renews the link for a client that has pushed the bytes, even known ones. Restores a deleted link.
CREATE OR REPLACE FUNCTION link_protect(into_package bigint, alg smallint, dig bytea, protection interval)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO package_blob AS l (package_id, algorithm, digest, protect_until, review_at)
	VALUES (into_package, alg, dig, now() + protection * 2, now() + protection * 2)
	ON CONFLICT (package_id, algorithm, digest)
	DO UPDATE SET protect_until = excluded.protect_until, reused_at = now(),
		review_at = coalesce(l.review_at, excluded.review_at), deleted_at = NULL,
		withdrawn = CASE WHEN l.withdrawn IS NOT NULL THEN false END
	WHERE l.deleted_at IS NOT NULL OR l.withdrawn OR promise_due(l.protect_until, protection)
		OR reuse_due(l.reused_at);
END $$;

-- Commits an upload. The statement that deletes its row is the compare-and-set. A sealed upload takes no chunks.
-- status: 0 done, 1 already done (the response was lost), 2 a concurrent request changed the upload, 3 no such upload.
CREATE OR REPLACE FUNCTION upload_commit(its_id uuid, its_version bigint, into_package bigint, parts smallint[],
	digests bytea[], lens integer[], epochs bigint[], owing_parts smallint[], owing_nodes integer[], alg smallint,
	dig bytea, protection interval, OUT status smallint, OUT gen bigint, OUT existed boolean)
LANGUAGE plpgsql AS $$
DECLARE
	n integer := cardinality(digests);
	u record;
	seen record;
	newest bigint;
	compared smallint[];	-- partitions to compare in full
	noted bigint := 0;
	fresh boolean := true;	-- the blob is new
BEGIN
	existed := false;
	DELETE FROM upload l WHERE l.id = its_id AND l.version = its_version AND (n = 0 OR NOT l.sealed)
	RETURNING l.gen, l.package_id, l.chunks, l.size, l.quota_home, l.unrecorded INTO u;
	IF NOT FOUND THEN
		PERFORM 1 FROM upload WHERE id = its_id AND package_id = into_package;
		IF FOUND THEN
			status := 2;
			RETURN;
		END IF;
		SELECT b.gen INTO gen FROM package_blob l JOIN blob b USING (algorithm, digest)
		WHERE l.package_id = into_package AND l.algorithm = alg AND l.digest = dig;
		status := CASE WHEN FOUND THEN 1 ELSE 3 END;
		existed := FOUND;
		RETURN;
	END IF;
	IF u.package_id <> into_package THEN
		RAISE EXCEPTION 'upload % belongs to another package', its_id USING ERRCODE = 'PH404';
	END IF;
	IF u.quota_home IS NOT NULL THEN
		noted := u.size;
	END IF;
	IF n > 0 THEN
		n := chunks_add(u.gen, u.chunks, parts, digests, lens, epochs);
		u.chunks := u.chunks + n;
		u.size := u.size + lens_sum(lens);
	END IF;
	IF u.chunks = 1 THEN	-- if there were several, the last one's index would not be 0
		SELECT 1::bigint AS n, idx AS low, idx AS high, len::bigint AS bytes, epoch AS first,
			epoch AS last
		INTO seen FROM chunk c WHERE c.gen = u.gen ORDER BY idx DESC LIMIT 1;
	ELSE
		SELECT count(*) AS n, min(idx) AS low, max(idx) AS high,
			coalesce(sum(len), 0) AS bytes, min(epoch) AS first, max(epoch) AS last
		INTO seen FROM chunk c WHERE c.gen = u.gen;
	END IF;
	IF seen.n IS DISTINCT FROM u.chunks OR seen.bytes <> u.size
	   OR (u.chunks > 0 AND (seen.low <> 0 OR seen.high <> u.chunks - 1)) THEN
		RAISE EXCEPTION 'upload %: found % chunks (% to %) with % bytes, expected % chunks with % bytes',
			its_id, seen.n, seen.low, seen.high, seen.bytes, u.chunks, u.size
			USING ERRCODE = 'PH500';
	END IF;
	IF length(dig) IS DISTINCT FROM (CASE alg WHEN 1 THEN 32 WHEN 2 THEN 64 END) THEN
		RAISE EXCEPTION 'upload %: invalid digest', its_id USING ERRCODE = 'PH500';
	END IF;
	-- Usually the blob and the link are new. blob_adopt() and link_protect() handle the other cases.
	gen := u.gen;
	INSERT INTO blob (algorithm, digest, gen, size) VALUES (alg, dig, u.gen, u.size)
	ON CONFLICT (algorithm, digest) DO NOTHING;
	IF NOT FOUND THEN
		gen := blob_adopt(alg, dig, u.gen, u.size);
		existed := gen <> u.gen;
		fresh := false;
	END IF;
	INSERT INTO package_blob (package_id, algorithm, digest, protect_until, review_at)
	VALUES (into_package, alg, dig, now() + protection * 2, now() + protection * 2)
	ON CONFLICT (package_id, algorithm, digest) DO NOTHING;
	IF NOT FOUND THEN
		PERFORM link_protect(into_package, alg, dig, protection);
	END IF;
	IF u.quota_home IS NOT NULL AND fresh THEN	-- usually all its bytes are already recorded
		INSERT INTO quota_begun (namespace_id, algorithm, digest, package_id, size)
		VALUES (u.quota_home, alg, dig, into_package, u.size)
		ON CONFLICT (namespace_id, algorithm, digest, package_id) DO NOTHING;
		IF u.size <> noted THEN
			PERFORM quota_add(u.quota_home, u.size - noted, into_package, u.size - noted);
		END IF;
	ELSIF EXISTS (SELECT FROM quota) THEN
		PERFORM quota_blob(into_package, alg, dig, noted);
	END IF;
	compared := coalesce(u.unrecorded, '{}');
	IF existed THEN
		owing_parts := '{}';
		owing_nodes := '{}';
	ELSE
		-- Compare the partitions of chunks that were written under an older map.
		SELECT epoch INTO newest FROM cluster_map ORDER BY epoch DESC LIMIT 1;
		IF seen.first <> newest OR seen.last <> newest THEN
			compared := compared || ARRAY(SELECT DISTINCT c.part FROM chunk c
				WHERE c.gen = u.gen AND c.epoch <> newest);
		END IF;
	END IF;
	IF cardinality(owing_parts) + cardinality(compared) > 0 THEN
		PERFORM owes_add(owing_parts || compared,
				 owing_nodes || array_fill(0, ARRAY[cardinality(compared)]));
	END IF;
	status := 0;
END $$;

-- Returns false if there is no such upload.
CREATE OR REPLACE FUNCTION upload_cancel(its_id uuid, in_package bigint, of_account bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	u upload;
BEGIN
	DELETE FROM upload WHERE id = its_id AND package_id = in_package AND account_id = of_account
	RETURNING * INTO u;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM objects_end(ARRAY[u.gen]);
	UPDATE instance SET dead_at = now() WHERE gen = u.gen;
	IF u.unrecorded IS NOT NULL THEN
		PERFORM partitions_due(u.unrecorded, 0, false);
	END IF;
	IF u.quota_home IS NOT NULL THEN
		PERFORM quota_add(u.quota_home, -u.size, in_package, -u.size);
	END IF;
	RETURN true;
END $$;

-- Records partitions that may have chunks of this upload without rows. While the upload is open, these cannot be
-- distinguished from chunks that will get a row. A comparison finds them after it has ended.
CREATE OR REPLACE FUNCTION upload_leaves(its_id uuid, parts smallint[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE upload SET unrecorded = ARRAY(SELECT DISTINCT unnest(unrecorded || parts)) WHERE id = its_id;
	IF NOT FOUND THEN
		PERFORM partitions_due(parts, 0, false);
	END IF;
END $$;

-- Deletes a package's link to a blob and ends its retention guarantee. The blob is collected after its last link.
-- status: 0 done, 1 no such link, 2 a live manifest references it (needed_by)
CREATE OR REPLACE FUNCTION link_delete(who actor, in_package bigint, alg smallint, dig bytea,
	OUT status smallint, OUT needed_by_algorithm smallint, OUT needed_by_digest bytea)
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletion_check();
	PERFORM FROM package_blob WHERE package_id = in_package AND algorithm = alg AND digest = dig
	AND deleted_at IS NULL FOR UPDATE;
	IF NOT FOUND THEN
		status := 1;
		RETURN;
	END IF;
	SELECT m.algorithm, m.digest INTO needed_by_algorithm, needed_by_digest
	FROM manifest_blob b JOIN manifest m ON m.id = b.manifest_id
	WHERE b.package_id = in_package AND b.algorithm = alg AND b.digest = dig
	AND m.deleted_at IS NULL ORDER BY m.id LIMIT 1;
	IF FOUND THEN
		status := 2;
		RETURN;
	END IF;
	UPDATE package_blob SET deleted_at = now(), protect_until = now(), review_at = now()
	WHERE package_id = in_package AND algorithm = alg AND digest = dig;
	PERFORM quota_release(in_package, alg, dig);
	PERFORM rights_change_add(:SUBJECT_PACKAGE, in_package);
	PERFORM record(who, 'blob.delete', (SELECT namespace_id FROM package WHERE id = in_package),
		       in_package, jsonb_build_object('digest', digest_text(alg, dig)));
	status := 0;
END $$;

-- Must a link's retention guarantee be renewed?
CREATE OR REPLACE FUNCTION promise_due(protect_until timestamptz, protection interval)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT protect_until < now() + protection * 1.25
$$;

-- Looks up a blob for a client that may push, and renews its guarantee. Returns NULLs if the link is absent or
-- withdrawn. The second statement takes a new snapshot, so it omits a link that was collected while the renewal waited.
CREATE OR REPLACE FUNCTION blob_promise(in_package bigint, alg smallint, dig bytea, protection interval,
	OUT gen bigint, OUT size bigint, OUT lost boolean)
LANGUAGE plpgsql AS $$
BEGIN
	-- Clients also look up the blob that they have just uploaded, which is no reuse.
	UPDATE package_blob l SET protect_until = now() + protection * 2, reused_at = now()
	WHERE l.package_id = in_package AND l.algorithm = alg AND l.digest = dig
	AND l.deleted_at IS NULL AND (promise_due(l.protect_until, protection) OR reuse_due(l.reused_at)
		AND (l.created_at < now() - interval '10 seconds' OR l.released_at IS NOT NULL OR link_referenced(l)))
	AND NOT link_withdrawn(l);
	SELECT b.gen, b.size, b.lost_at IS NOT NULL INTO gen, size, lost
	FROM package_blob l JOIN blob b USING (algorithm, digest)
	WHERE l.package_id = in_package AND l.algorithm = alg AND l.digest = dig
	AND l.deleted_at IS NULL AND NOT link_withdrawn(l);
END $$;

-- Mounts a blob and returns the target package's ID, creating the package if necessary. Returns NULL if the source
-- does not serve the blob or it is lost. The blob's row is locked against collection until the new link exists.
CREATE OR REPLACE FUNCTION blob_mount(who actor, in_namespace bigint, its_name text, known bigint,
	was_published boolean, from_package bigint, alg smallint, dig bytea, protection interval)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	p package;
BEGIN
	PERFORM FROM blob WHERE algorithm = alg AND digest = dig AND lost_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	PERFORM FROM package_blob l WHERE l.package_id = from_package AND l.algorithm = alg
	AND l.digest = dig AND link_served(l);
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	p := package_target(who, in_namespace, its_name, known, was_published);
	IF p.id IS NULL THEN
		p := package_make(who, in_namespace, its_name);
	END IF;
	PERFORM link_protect(p.id, alg, dig, protection);
	IF EXISTS (SELECT FROM quota) THEN
		PERFORM quota_admit_push(p.id, 0, ARRAY[alg], ARRAY[dig]);
	END IF;
	RETURN p.id;
END $$;

-- Inserts the next chunks of a gen, starting at index `first`, and returns their number. Usually there is one.
CREATE OR REPLACE FUNCTION chunks_add(of_gen bigint, first integer, parts smallint[], digests bytea[],
	lens integer[], epochs bigint[])
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	fine boolean;
BEGIN
	IF cardinality(digests) = 1 THEN
		fine := lens[1] > 0 AND length(digests[1]) = 32 AND parts[1] BETWEEN 0 AND 16383;
	ELSE
		SELECT bool_and(len > 0 AND length(digest) = 32 AND part BETWEEN 0 AND 16383) INTO fine
		FROM unnest(parts, digests, lens) AS c(part, digest, len);
	END IF;
	IF fine IS NOT TRUE THEN
		RAISE EXCEPTION 'gen %: invalid chunk', of_gen USING ERRCODE = 'PH500';
	END IF;
	IF cardinality(digests) = 1 THEN
		INSERT INTO chunk (gen, idx, part, len, epoch, digest)
		VALUES (of_gen, first, parts[1], lens[1], epochs[1], digests[1]);
	ELSE
		INSERT INTO chunk (gen, idx, part, len, epoch, digest)
		SELECT of_gen, first + c.ord - 1, c.part, c.len, c.epoch, c.digest
		FROM unnest(parts, digests, lens, epochs) WITH ORDINALITY
			AS c(part, digest, len, epoch, ord);
	END IF;
	RETURN cardinality(digests);
END $$;

CREATE OR REPLACE FUNCTION lens_sum(lens integer[]) RETURNS bigint LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF cardinality(lens) > 1 THEN
		RETURN (SELECT sum(l) FROM unnest(lens) AS l);
	END IF;
	RETURN coalesce(lens[1], 0);
END $$;

-- Appends chunks. A compare-and-set on the version, in the transaction that inserts them, decides between concurrent
-- requests. Returns false if the upload no longer exists, is sealed, or another request won.
CREATE OR REPLACE FUNCTION upload_record(its_id uuid, its_version bigint, new_state bytea, life interval,
	parts smallint[], digests bytea[], lens integer[], epochs bigint[], owing_parts smallint[],
	owing_nodes integer[])
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	n integer := cardinality(digests);
	bytes bigint := lens_sum(lens);
	lives timestamptz := now() + life;
	its_gen bigint;
	count_now integer;
	home bigint;
	in_package bigint;
BEGIN
	UPDATE upload SET version = version + 1, state = new_state, chunks = chunks + n,
		expires_at = CASE WHEN expires_at < lives THEN now() + life * 1.25 ELSE expires_at END,
		size = size + bytes
	WHERE id = its_id AND version = its_version AND NOT sealed
	RETURNING gen, chunks, quota_home, package_id INTO its_gen, count_now, home, in_package;
	IF its_gen IS NULL THEN
		RETURN false;
	END IF;
	IF n > 0 THEN
		n := chunks_add(its_gen, count_now - n, parts, digests, lens, epochs);
	END IF;
	IF cardinality(owing_parts) > 0 THEN
		PERFORM owes_add(owing_parts, owing_nodes);
	END IF;
	IF home IS NOT NULL THEN
		PERFORM quota_add(home, bytes, in_package, bytes);
	END IF;
	RETURN true;
END $$;

-- upload_record() for one fully replicated chunk, such as that of a small blob.
CREATE OR REPLACE FUNCTION upload_record_one(its_id uuid, its_version bigint, new_state bytea, life interval,
	its_part smallint, its_digest bytea, its_len integer, its_epoch bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	lives timestamptz := now() + life;
	u upload;
BEGIN
	UPDATE upload SET version = version + 1, state = new_state, chunks = chunks + 1,
		expires_at = CASE WHEN expires_at < lives THEN now() + life * 1.25 ELSE expires_at END,
		size = size + its_len
	WHERE id = its_id AND version = its_version AND NOT sealed
	RETURNING * INTO u;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	IF (its_len > 0 AND length(its_digest) = 32 AND its_part BETWEEN 0 AND 16383) IS NOT TRUE THEN
		RAISE EXCEPTION 'gen %: invalid chunk', u.gen USING ERRCODE = 'PH500';
	END IF;
	INSERT INTO chunk (gen, idx, part, len, epoch, digest)
	VALUES (u.gen, u.chunks - 1, its_part, its_len, its_epoch, its_digest);
	IF u.quota_home IS NOT NULL THEN
		PERFORM quota_add(u.quota_home, its_len, u.package_id, its_len);
	END IF;
	RETURN true;
END $$;

-- upload_start() for a caller whose cached authorization is valid. That also proves that the package is unchanged and
-- that the server is adopted.
CREATE OR REPLACE FUNCTION upload_start_known(into_package bigint, its_account bigint, its_token bigint,
	alg smallint, life interval, OUT upload_id text, OUT package_id bigint, OUT gen bigint)
LANGUAGE plpgsql AS $$
DECLARE
	its_id uuid := gen_random_uuid();
BEGIN
	IF current_setting('packhouse.gens', true) IS DISTINCT FROM 'begun' THEN
		PERFORM gens_begin();
	END IF;
	INSERT INTO instance DEFAULT VALUES RETURNING instance.gen INTO gen;
	INSERT INTO upload (id, package_id, account_id, token_id, gen, algorithm, expires_at, quota_home)
	VALUES (its_id, into_package, its_account, its_token, upload_start_known.gen, alg, now() + life * 1.25,
		CASE WHEN EXISTS (SELECT FROM quota) THEN quota_home(into_package) END);
	upload_id := its_id::text;
	package_id := into_package;
END $$;
