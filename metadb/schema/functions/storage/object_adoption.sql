-- Adoption: objects of another registry become cold blobs without being copied. Only their size is known to be right,
-- so an adopted object never replaces or joins a blob that exists.

-- Creates a cold blob from the object, unless the blob exists. Returns true if it was created, false if it can be used
-- as it is, and NULL if the caller must supply the bytes. The blob's row stays locked against collection.
CREATE OR REPLACE FUNCTION object_adopt_blob(p_algorithm smallint, p_digest bytea, p_size bigint, p_key text,
	p_needs_object boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	existing blob;
	new_gen bigint;
BEGIN
	LOOP
		SELECT * INTO existing FROM blob WHERE algorithm = p_algorithm AND digest = p_digest FOR KEY SHARE;
		IF FOUND THEN
			RETURN CASE WHEN existing.lost_at IS NULL AND existing.size = p_size AND (NOT p_needs_object
				OR EXISTS (SELECT FROM object WHERE id = existing.object AND stored_at IS NOT NULL))
				THEN false END;
		END IF;
		INSERT INTO instance DEFAULT VALUES RETURNING gen INTO new_gen;
		INSERT INTO blob (algorithm, digest, gen, size) VALUES (p_algorithm, p_digest, new_gen, p_size)
		ON CONFLICT (algorithm, digest) DO NOTHING;
		EXIT WHEN FOUND;
		DELETE FROM instance WHERE gen = new_gen;
	END LOOP;
	-- The key may be that of a deleted blob. If that object is owned, a keeper may be deleting it right now.
	DELETE FROM object WHERE key = p_key AND adopted AND dead_at IS NOT NULL;
	INSERT INTO object (id, key, algorithm, digest, size, adopted, cold, stored_at, used_at)
	VALUES (new_gen, p_key, p_algorithm, p_digest, p_size, true, true, now(), now()) ON CONFLICT DO NOTHING;
	IF NOT FOUND THEN
		DELETE FROM blob WHERE algorithm = p_algorithm AND digest = p_digest;
		DELETE FROM instance WHERE gen = new_gen;
		RETURN NULL;
	END IF;
	UPDATE blob SET object = new_gen, cold = true WHERE algorithm = p_algorithm AND digest = p_digest;
	RETURN true;
END $$;

-- Adopts an object and links its blob to a package, as blob_mount() does. Without p_package, it finds or creates the
-- package p_owner/p_name. Returns an enum adoption (metadb/objects/adoption.h).
CREATE OR REPLACE FUNCTION object_adopt(p_who actor, p_package bigint, p_owner text, p_name text, p_algorithm smallint,
	p_digest bytea, p_size bigint, p_key text, p_needs_object boolean, p_protection interval)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	home bigint;
	created boolean;
	p package;
BEGIN
	IF p_package = 0 THEN
		SELECT id INTO home FROM account
		WHERE login = p_owner AND deleted_at IS NULL AND kind <> :ACCOUNT_ROBOT AND cache_id IS NULL;
		IF NOT FOUND THEN
			RETURN :ADOPTION_NO_OWNER;
		END IF;
	END IF;
	PERFORM gens_begin();
	created := object_adopt_blob(p_algorithm, p_digest, p_size, p_key, p_needs_object);
	IF created IS NULL THEN
		RETURN :ADOPTION_REFUSED;
	END IF;
	p := package_target(p_who, home, p_name, p_package, true);
	IF p.id IS NULL THEN
		p := package_make(p_who, home, p_name);
	END IF;
	PERFORM link_protect(p.id, p_algorithm, p_digest, p_protection);
	PERFORM blob_reference_awaited(p.id, p_algorithm, p_digest);
	IF EXISTS (SELECT FROM quota) THEN
		PERFORM quota_admit_push(p.id, 0, ARRAY[p_algorithm], ARRAY[p_digest]);
	END IF;
	RETURN CASE WHEN created THEN :ADOPTION_CREATED ELSE :ADOPTION_LINKED END;
END $$;

-- Allows the keeper to delete the next p_limit adopted objects after the ID p_after, once they are dead.
CREATE OR REPLACE FUNCTION objects_own(p_after bigint, p_limit integer, OUT owned bigint, OUT last_id bigint)
LANGUAGE plpgsql AS $$
BEGIN
	WITH changed AS (
		UPDATE object SET adopted = false WHERE id = ANY (ARRAY(
			SELECT id FROM object WHERE id > p_after AND adopted
			ORDER BY id LIMIT p_limit FOR NO KEY UPDATE))
		RETURNING id)
	SELECT count(*), coalesce(max(id), p_after) INTO owned, last_id FROM changed;
END $$;
