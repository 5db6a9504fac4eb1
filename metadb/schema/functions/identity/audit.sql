-- Paginated queries of the audit log. Each page examines a bounded number of rows, whatever the filter.
--
-- A query scans one index (by package, by namespace, by actor, or the whole log) in ID order from the start of the
-- page. It skips rows that fail the other conditions, but at most `within` rows per page. The page is then short or
-- empty, and returns the position at which to continue.

-- Masks the tokens in the user text of an event's detail. Requiring a capital letter spares names such as ph_ followed
-- by a commit hash.
CREATE OR REPLACE FUNCTION audit_masked(p_detail jsonb) RETURNS jsonb LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	IF p_detail::text ~ 'ph_|eyJ' THEN
		RETURN regexp_replace(p_detail::text, '(ph_)(?=[0-9a-z]{0,39}[A-Z])[0-9A-Za-z]{32}(?=[0-9A-Za-z]{8})'
			'|(eyJ)[\w-]+\.[\w-]+\.[\w-]{20,}', '\1\2***', 'g')::jsonb;
	END IF;
	RETURN p_detail;
END $$;

-- Writes an audit event in the transaction of the change itself.
CREATE OR REPLACE FUNCTION record(who actor, what text, in_namespace bigint, in_package bigint, how jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO audit (action, actor_id, token_id, namespace_id, package_id, request_id,
			   remote, detail)
	VALUES (what, who.account_id, who.token_id, in_namespace, in_package, who.request_id,
		who.remote, audit_masked(how));
END $$;

-- Deletes events that are older than `kept` days, among the first `most` rows with IDs above `past`. A pass starts at 0
-- and continues at `upto`, which avoids rereading deleted rows that are not vacuumed yet. The next pass deletes any row
-- that this one missed because its transaction was slow.
CREATE OR REPLACE FUNCTION audit_expire(kept integer, past bigint, most integer, OUT gone bigint, OUT upto bigint)
LANGUAGE plpgsql AS $$
DECLARE
	tokens bigint[];
BEGIN
	gone := 0;
	upto := past;
	IF NOT adopted() THEN
		RETURN;
	END IF;
	WITH old AS (
		DELETE FROM audit a WHERE a.at < deletion_time() - kept * interval '24 hours'
		AND a.id = ANY (ARRAY(SELECT f.id FROM audit f WHERE f.id > past ORDER BY f.id LIMIT most))
		RETURNING a.id, a.action, a.detail
	)
	SELECT count(*), coalesce(max(o.id), past),
		array_agg((o.detail ->> 'token')::bigint) FILTER (WHERE o.action = 'token.create')
	INTO gone, upto, tokens FROM old o;
	DELETE FROM token_made WHERE token_id = ANY (tokens);
END $$;

-- Finds the first ID at or after this time by binary search. IDs are in time order except among concurrent
-- transactions, so the caller adds a margin of two minutes on either side.
CREATE OR REPLACE FUNCTION audit_edge(moment timestamptz)
RETURNS bigint LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
DECLARE
	low bigint := (SELECT a.id FROM audit a ORDER BY a.id LIMIT 1);
	high bigint := (SELECT a.id + 1 FROM audit a ORDER BY a.id DESC LIMIT 1);
	middle bigint;
	seen record;
BEGIN
	WHILE low < high LOOP
		middle := low + (high - low) / 2;
		SELECT a.id, a.at INTO seen FROM audit a WHERE a.id >= middle ORDER BY a.id LIMIT 1;
		IF seen.at < moment THEN
			low := seen.id + 1;
		ELSE
			high := middle;
		END IF;
	END LOOP;
	RETURN coalesce(low, 1);
END $$;

-- Resolves the names in a search phrase to the newest package and repository with that name, including deleted ones.
CREATE OR REPLACE FUNCTION audit_named(in_namespace bigint, its_package text, its_repository text,
	OUT package_id bigint, OUT repository_id bigint)
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	package_id := (SELECT p.id FROM package p
		WHERE p.namespace_id = in_namespace AND p.name = its_package ORDER BY p.id DESC LIMIT 1);
	repository_id := (SELECT r.id FROM repository r WHERE r.owner_id = in_namespace
		AND r.key = lower(its_repository COLLATE "C") ORDER BY r.id DESC LIMIT 1);
END $$;

-- Builds a query's conditions on audit `a` as SQL text: `walk` for the index scan, and `also` for the filter.
CREATE OR REPLACE FUNCTION audit_wanted(q audit_wish, OUT walk text, OUT also text) LANGUAGE plpgsql STABLE AS $$
DECLARE
	low bigint := CASE WHEN q.since IS NOT NULL THEN audit_edge(q.since - interval '2 minutes') - 1 END;
	high bigint := CASE WHEN q.until IS NOT NULL THEN audit_edge(q.until + interval '2 minutes') END;
BEGIN
	IF q.ascending THEN
		low := greatest(low, q.past);
	ELSE
		high := least(high, q.past);
	END IF;
	-- One account has fewer events than a large namespace.
	walk := concat_ws(' AND ', 'a.id > ' || coalesce(low, 0),
		'a.id < ' || coalesce(high, 9223372036854775807),
		CASE WHEN q.package_id IS NOT NULL THEN 'a.package_id = ' || q.package_id
		WHEN q.tokens IS NOT NULL AND q.actor_id IS NOT NULL THEN 'a.actor_id = ' || q.actor_id
		WHEN q.namespace_id IS NOT NULL THEN 'a.namespace_id = ' || q.namespace_id
		WHEN q.actor_id IS NOT NULL THEN 'a.actor_id = ' || q.actor_id END,
		CASE WHEN q.package_id IS NULL AND (q.namespace_id IS NOT NULL OR q.actor_id IS NULL)
			AND q.action NOT IN ('manifest.', 'manifest.push')
		THEN 'a.action <> ''manifest.push''' END);
	-- A condition with a NULL value is itself NULL, so concat_ws() omits it.
	also := concat_ws(' AND ', 'true', 'a.namespace_id = ' || q.namespace_id,
		'a.actor_id = ' || q.actor_id,
		'a.detail ->> ''repository'' = ' || quote_literal(q.repository_id::text),
		CASE WHEN q.action LIKE '%.' THEN 'starts_with(a.action, ' || quote_literal(q.action) || ')'
		ELSE 'a.action = ' || quote_literal(q.action) END,
		'a.at >= ' || quote_literal(q.since), 'a.at < ' || quote_literal(q.until),
		'a.token_id = ANY (' || quote_literal(q.tokens) || '::bigint[])',
		CASE WHEN q.tag IS NOT NULL THEN
			format('(a.detail -> ''tags'' ? %1$L OR a.detail ->> ''tag'' = %1$L)', q.tag) END);
END $$;

-- The name of a package in the log of a namespace (NULL: of the site). A former owner sees the name that the package
-- had when it was transferred, because later names may be private.
CREATE OR REPLACE FUNCTION audit_package_name(p_package bigint, p_namespace bigint)
RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT CASE WHEN p.namespace_id <> p_namespace THEN (SELECT a.detail ->> 'name' FROM audit a
			WHERE a.package_id = p_package AND a.namespace_id = p_namespace
			AND a.action = 'package.transfer' ORDER BY a.id DESC LIMIT 1) ELSE p.name END
		FROM package p WHERE p.id = p_package);
END $$;

-- The names for the IDs in an entry's details, as they appear in the log of a namespace (NULL: of the site). Any
-- signed-in user can look up users and organizations. Non-public repositories are named only to their owner.
CREATE OR REPLACE FUNCTION audit_detail_names(p_detail jsonb, p_namespace bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	names jsonb := '{}';
	field text;
	wanted bigint;
BEGIN
	FOREACH field IN ARRAY '{account,robot,from,to,repository,issuer,team}'::text[] LOOP
		CONTINUE WHEN jsonb_typeof(p_detail -> field) IS DISTINCT FROM 'number';
		wanted := p_detail ->> field;
		names := names || jsonb_build_object(field, CASE field
			WHEN 'repository' THEN (SELECT o.login || '/' || r.name FROM repository r
				JOIN account o ON o.id = r.owner_id WHERE r.id = wanted
				AND (r.owner_id = coalesce(p_namespace, r.owner_id)
				     OR r.visibility = :VISIBILITY_PUBLIC AND r.deleted_at IS NULL))
			WHEN 'team' THEN (SELECT t.name FROM team t WHERE t.id = wanted
				AND t.organization_id = coalesce(p_namespace, t.organization_id))
			WHEN 'issuer' THEN (SELECT i.url FROM issuer i WHERE i.id = wanted AND p_namespace IS NULL)
			ELSE (SELECT a.login FROM account a WHERE a.id = wanted AND a.deleted_at IS NULL) END);
	END LOOP;
	RETURN jsonb_strip_nulls(names);
END $$;

-- Folds a text and starts each of its words with a space, so that strpos() finds prefixes of words. In a script
-- without spaces, each character is a word.
CREATE OR REPLACE FUNCTION audit_words(p_text text) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
	words text COLLATE "C" := ' ' || translate(fold_text(p_text), '"/:._-+@,(', '          ');
	single text;
BEGIN
	IF octet_length(words) = length(words) THEN
		RETURN words;
	END IF;
	single := '([' || unspaced_letters() || word_separators() || '])';
	RETURN regexp_replace(regexp_replace(words, ' ?' || single, ' \1', 'g'), single || '([^ ])', '\1 \2', 'g');
END $$;

-- The words of an event: its action, names and string values, as far as the log of p_namespace shows them.
CREATE OR REPLACE FUNCTION audit_event_words(a audit, p_namespace bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN audit_words(concat_ws(' ', a.action, (SELECT l.login FROM account l WHERE l.id = a.actor_id),
		(SELECT l.login FROM account l WHERE l.id = a.namespace_id),
		CASE WHEN a.package_id IS NOT NULL THEN audit_package_name(a.package_id, p_namespace) END,
		jsonb_path_query_array(jsonb_build_array(a.detail,
			CASE WHEN a.action <> 'manifest.push' THEN audit_detail_names(a.detail, p_namespace) END),
			'strict $.** ? (@.type() == "string")')) COLLATE "default");
END $$;

-- Adds words and exclusions (see gateway/api/site/audit_phrase.h) to the conditions of audit_wanted(). Words are
-- expensive to match, so `slow` asks the caller to examine fewer rows.
CREATE OR REPLACE FUNCTION audit_conditions(q audit_wish, p_terms text[], OUT walk text, OUT also text,
	OUT slow boolean) LANGUAGE plpgsql STABLE AS $$
DECLARE
	t record;
	wanted text[] := '{}';
	excluded text[] := '{}';
BEGIN
	SELECT * INTO walk, also FROM audit_wanted(q);
	FOR t IN SELECT split_part(x, ':', 1) AS key, substr(x, strpos(x, ':') + 1) AS value FROM unnest(p_terms) x LOOP
		CASE t.key
		WHEN 'word' THEN
			wanted := wanted || audit_words(t.value);
		WHEN '-word' THEN
			excluded := excluded || audit_words(t.value);
		WHEN '-actor' THEN
			also := concat_ws(' AND ', also,
				'a.actor_id IS DISTINCT FROM ' || (namespace_find(lower(t.value))).id);
		WHEN '-action' THEN
			also := also || format(CASE WHEN t.value LIKE '%.' THEN ' AND NOT starts_with(a.action, %L)'
				ELSE ' AND a.action <> %L' END, t.value);
			-- The log and each namespace have an index without pushes.
			IF t.value IN ('manifest.', 'manifest.push') AND q.package_id IS NULL
				AND (q.actor_id IS NULL OR q.namespace_id IS NOT NULL AND q.tokens IS NULL)
			THEN
				walk := walk || format(' AND a.action <> %L', 'manifest.push');
			END IF;
		END CASE;
	END LOOP;
	slow := wanted || excluded <> '{}';
	IF slow THEN
		also := also || format(' AND (SELECT bool_and((strpos(e.words, w) > 0) = (n <= %s))'
			' FROM audit_event_words(ROW(a.*)::audit, %L) e (words),'
			' unnest(%L::text[]) WITH ORDINALITY u (w, n))',
			cardinality(wanted), q.namespace_id, wanted || excluded);
	END IF;
END $$;

-- Returns a page of events, with the last eight characters of each token. For a repository token it adds the repository
-- (OWNER/NAME) and the issuer's claims about the job.
CREATE OR REPLACE FUNCTION audit_search(q audit_wish, p_terms text[], most integer, room bigint, within integer)
RETURNS TABLE (id bigint, at_ms bigint, action text, actor_id bigint, actor text, token_id bigint, remote text,
request_id text, namespace_id bigint, namespace text, namespace_kind smallint, package_id bigint, package text, detail
text, go_on bigint, hint text, repository text, claims text) LANGUAGE plpgsql STABLE SET enable_sort = off SET
enable_bitmapscan = off AS $$
DECLARE
	c record := audit_conditions(q, p_terms);
	way text := CASE WHEN q.ascending THEN 'ASC' ELSE 'DESC' END;
	found integer := 0;
	bytes bigint := 0;
	made jsonb;
	r audit;
BEGIN
	IF c.slow THEN
		within := greatest(within / 5, most + 1);
	END IF;
	FOR r IN EXECUTE format('SELECT a.* FROM (SELECT * FROM audit a WHERE %s ORDER BY a.id %s LIMIT %s) a'
			' WHERE %s LIMIT %s', c.walk, way, within, c.also, most + 1) LOOP
		IF found = most OR (found > 0 AND bytes > room) THEN
			go_on := id;
			EXIT;
		END IF;
		IF r.token_id IS DISTINCT FROM token_id THEN	-- usually the same as in the previous row
			made := (SELECT a.detail FROM token_made m JOIN audit a ON a.id = m.audit_id
				WHERE m.token_id = r.token_id);
			hint := coalesce((SELECT t.hint FROM token t WHERE t.id = r.token_id AND t.hint <> ''),
				made ->> 'token_last_eight');
			repository := (SELECT o.login || '/' || l.name FROM repository l
				JOIN account o ON o.id = l.owner_id
				WHERE l.id = (made ->> 'repository')::bigint);
			claims := made ->> 'claims';
		END IF;
		id := r.id;
		at_ms := extract(epoch FROM r.at) * 1000;
		action := r.action;
		actor_id := r.actor_id;
		actor := (SELECT l.login FROM account l WHERE l.id = r.actor_id);
		token_id := r.token_id;
		remote := r.remote;
		request_id := r.request_id;
		namespace_id := r.namespace_id;
		SELECT l.login, l.kind INTO namespace, namespace_kind FROM account l WHERE l.id = r.namespace_id;
		IF r.package_id IS DISTINCT FROM package_id THEN
			package := audit_package_name(r.package_id, q.namespace_id);
		END IF;
		package_id := r.package_id;
		detail := r.detail::text;
		found := found + 1;
		bytes := bytes + length(detail);
		RETURN NEXT;
	END LOOP;
	IF go_on IS NULL THEN	-- the scan may have stopped before the end of the log
		EXECUTE format('SELECT a.id FROM audit a WHERE %s ORDER BY a.id %s LIMIT 1 OFFSET %s',
			c.walk, way, within - 1) INTO go_on;
	END IF;
	id := NULL;
	RETURN NEXT;
END $$;

-- Finds tokens by their last characters or their hash. Deleted tokens are found through their creation events. account:
-- their owner, if they all have the same one; since: when the first was created. ids is NULL if none matches.
CREATE OR REPLACE FUNCTION audit_tokens(its_hint text, its_hash bytea, OUT ids bigint[], OUT account bigint,
	OUT since timestamptz)
LANGUAGE plpgsql STABLE SET enable_seqscan = off AS $$
BEGIN
	SELECT array_agg(DISTINCT f.id), CASE WHEN min(f.owner) = max(f.owner) THEN min(f.owner) END, min(f.at)
	INTO ids, account, since
	FROM ((SELECT t.id, t.account_id AS owner, t.created_at AS at FROM token t
			WHERE t.hint <> '' AND t.hint = its_hint LIMIT 100)
		UNION ALL
		(SELECT t.id, t.account_id, t.created_at FROM token t WHERE t.hash = its_hash)
		UNION ALL
		(SELECT m.token_id, (a.detail ->> 'account')::bigint, a.at FROM token_made m
			JOIN audit a ON a.id = m.audit_id WHERE m.hint = its_hint LIMIT 100)) f;
END $$;

-- Lists the transactions that are writing to the audit log; each has this lock before it gets a row ID. Other
-- transactions are ignored, because one may run for hours, even in another database.
CREATE OR REPLACE FUNCTION audit_writers() RETURNS text[] LANGUAGE plpgsql AS $$
BEGIN
	RETURN ARRAY(SELECT l.virtualtransaction FROM pg_locks l WHERE l.relation = 'audit'::regclass
		AND l.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database())
		AND l.mode = 'RowExclusiveLock');
END $$;

-- The cursor for readers that must see every event. IDs are assigned before commit, so the log is complete up to `upto`
-- only when the transactions in `writers` have ended. A reader that has processed the events up to p_done stores both
-- values and passes them again. `last` is the ID of the p_most-th event after p_done and p_skip, at most `upto`, or
-- NULL if nothing can be read now.
CREATE OR REPLACE FUNCTION audit_cursor_next(p_done bigint, p_skip bigint, p_most integer, INOUT upto bigint,
	INOUT writers text[], OUT last bigint) LANGUAGE plpgsql AS $$
BEGIN
	IF p_done = upto THEN
		upto := greatest(upto, (SELECT max(a.id) FROM audit a));
		IF p_done = upto THEN
			RETURN;
		END IF;
		writers := audit_writers();
	END IF;
	IF writers = '{}' OR NOT writers && audit_writers() THEN
		last := least(upto, (SELECT a.id FROM audit a WHERE a.id > greatest(p_done, p_skip) ORDER BY a.id
			OFFSET p_most - 1 LIMIT 1));
	END IF;
END $$;
