-- What gateways read and write about objects while they serve pulls.

-- The object from which a blob can be read. If none was ever stored, this returns the key that it would have, because
-- a restored database does not know the objects that were completed after its backup. A damaged object has a used_at.
CREATE OR REPLACE FUNCTION find_object(p_algorithm smallint, p_digest bytea)
RETURNS TABLE (key text, stored boolean, reachable boolean) LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY
	SELECT coalesce(o.key, object_key(b.gen)), o.stored_at IS NOT NULL AND NOT o.suspect,
		coalesce((SELECT (s.figures ->> 'reachable')::boolean FROM bucket_state s), true)
	FROM (SELECT * FROM blob WHERE algorithm = p_algorithm AND digest = p_digest LIMIT 1) b
	LEFT JOIN LATERAL (SELECT * FROM object WHERE id = b.object LIMIT 1) o ON true
	WHERE o.stored_at IS NOT NULL OR o.used_at IS NULL;
END $$;

-- Records events of blobs: 0 is a pull, 1 a failed read of the object, 2 a missing or wrong object. It writes a row
-- only if something changes, so most pulls write nothing.
CREATE OR REPLACE FUNCTION objects_report(p_algorithms smallint[], p_digests bytea[], p_events smallint[],
	p_precision interval, p_warm_max bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	e record;
BEGIN
	FOR e IN SELECT o.id,
		bool_or(q.event = :OBJECT_PULLED AND coalesce(o.used_at < now() - p_precision, true)) AS used,
			bool_or((q.event > :OBJECT_PULLED OR (o.cold AND o.size <= p_warm_max))
				AND coalesce(o.due_at = '-infinity', true)) AS due,
			bool_or(q.event = :OBJECT_CORRUPT AND NOT o.suspect) AS corrupt
		FROM unnest(p_algorithms, p_digests, p_events) AS q(algorithm, digest, event)
		CROSS JOIN LATERAL (SELECT object FROM blob
			WHERE algorithm = q.algorithm AND digest = q.digest LIMIT 1) b
		CROSS JOIN LATERAL (SELECT * FROM object WHERE id = b.object LIMIT 1) o
		WHERE o.stored_at IS NOT NULL GROUP BY o.id ORDER BY o.id
	LOOP
		IF e.used OR e.corrupt THEN
			UPDATE object SET used_at = CASE WHEN e.used THEN now() ELSE used_at END,
				verified_at = CASE WHEN NOT e.corrupt THEN verified_at END,
				crc32c = CASE WHEN NOT e.corrupt THEN crc32c END,	-- so that the digest decides
				suspect = suspect OR e.corrupt
			WHERE id = e.id;
		END IF;
		IF e.due THEN
			PERFORM objects_make_due(ARRAY[e.id]);
		END IF;
	END LOOP;
END $$;
