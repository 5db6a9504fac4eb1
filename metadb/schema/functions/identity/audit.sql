-- Paginated queries of the audit log. Each page examines a bounded number of rows, whatever the filter.
--
-- A query scans one index (by package, by namespace, by actor, or the whole log) in ID order from the start of the
-- page. It skips rows that fail the other conditions, but at most `within` rows per page. The page is then short or
-- empty, and returns the position at which to continue.
--
-- Events store IDs. They are shown and searched with the names that applied at the time, which name_history keeps.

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

-- Keeps the name that a row had until now. The arguments are the columns of its name and of its owner.
CREATE OR REPLACE FUNCTION name_ends() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	was jsonb := to_jsonb(OLD);
BEGIN
	INSERT INTO name_history (kind, object_id, until_id, owner_id, name)
	VALUES (TG_TABLE_NAME, OLD.id, nextval('audit_id_seq'), coalesce((was ->> TG_ARGV[1])::bigint, 0),
		was ->> TG_ARGV[0]);
	RETURN NULL;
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
	DELETE FROM name_history WHERE until_id <= upto AND gone < most AND upto > 0;	-- at the end of a pass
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

-- The accounts that have or had a login, including deleted ones.
CREATE OR REPLACE FUNCTION audit_accounts(p_login text) RETURNS bigint[] LANGUAGE sql STABLE AS $$
	SELECT ARRAY(SELECT unnest(accounts_ever_named(p_login))
		UNION SELECT a.id FROM name_history h JOIN account a ON h.object_id IN (a.id, a.organization_id)
		WHERE h.kind = 'account' AND h.owner_id = 0 AND lower(h.name) = split_part(p_login, '+', 1)
		AND h.name || substr(a.login, strpos(a.login || '+', '+')) = p_login)
$$;

-- The account that has a login, or else the newest one that had it.
CREATE OR REPLACE FUNCTION audit_account(p_login text) RETURNS bigint LANGUAGE sql STABLE AS $$
	SELECT coalesce((namespace_find(p_login)).id, (SELECT max(id) FROM unnest(audit_accounts(p_login)) id))
$$;

-- Resolves the names in a search phrase to the newest package and repository with that name, including deleted ones,
-- or else to the last that had it.
CREATE OR REPLACE FUNCTION audit_named(in_namespace bigint, its_package text, its_repository text,
	OUT package_id bigint, OUT repository_id bigint)
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	SELECT (max(ARRAY[h.until_id, h.object_id]) FILTER (WHERE h.kind = 'package' AND h.name = its_package))[2],
		(max(ARRAY[h.until_id, h.object_id]) FILTER (WHERE h.kind = 'repository'
			AND lower(h.name) = lower(its_repository)))[2]
	INTO package_id, repository_id FROM name_history h
	WHERE h.owner_id = in_namespace AND lower(h.name) IN (its_package, lower(its_repository));
	package_id := coalesce((SELECT p.id FROM package p
		WHERE p.namespace_id = in_namespace AND p.name = its_package ORDER BY p.id DESC LIMIT 1), package_id);
	repository_id := coalesce((SELECT r.id FROM repository r WHERE r.owner_id = in_namespace
		AND r.key = lower(its_repository COLLATE "C") ORDER BY r.id DESC LIMIT 1), repository_id);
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

-- The login that an account had at an event.
CREATE OR REPLACE FUNCTION audit_login(p_id bigint, p_event bigint) RETURNS text LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
	RETURN (SELECT coalesce((SELECT h.name || substr(a.login, strpos(a.login || '+', '+')) FROM name_history h
			WHERE h.kind = 'account' AND h.object_id = coalesce(a.organization_id, a.id)
			AND h.until_id > p_event ORDER BY h.until_id LIMIT 1), a.login)
		FROM account a WHERE a.id = p_id);
END $$;

-- The name that a package, repository (OWNER/NAME), team or issuer had at an event. If p_owner is given and did not own
-- it then, this is the last name that it had there, because later names may be private.
CREATE OR REPLACE FUNCTION audit_name(p_kind text, p_id bigint, p_event bigint, p_owner bigint)
RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint;
	result text;
BEGIN
	SELECT h.owner_id, h.name INTO owner, result FROM name_history h
	WHERE h.kind = p_kind AND h.object_id = p_id AND h.until_id > p_event ORDER BY h.until_id LIMIT 1;
	IF NOT FOUND THEN
		CASE p_kind
		WHEN 'package' THEN SELECT p.namespace_id, p.name INTO owner, result FROM package p WHERE p.id = p_id;
		WHEN 'repository' THEN SELECT r.owner_id, r.name INTO owner, result FROM repository r WHERE r.id = p_id;
		WHEN 'team' THEN SELECT t.organization_id, t.name INTO owner, result FROM team t WHERE t.id = p_id;
		ELSE SELECT 0, i.url INTO owner, result FROM issuer i WHERE i.id = p_id;
		END CASE;
	END IF;
	IF result IS NULL OR owner <> p_owner THEN
		SELECT h.owner_id, h.name INTO owner, result FROM name_history h
		WHERE h.kind = p_kind AND h.object_id = p_id AND h.until_id <= p_event
		AND h.owner_id = coalesce(p_owner, h.owner_id) ORDER BY h.until_id DESC LIMIT 1;
	END IF;
	RETURN CASE p_kind WHEN 'repository' THEN audit_login(owner, p_event) || '/' ELSE '' END || result;
END $$;

-- The names for the IDs in an event's details, as they appear in the log of a namespace (NULL: of the site). Any
-- signed-in user can look up users and organizations. Another owner's repository is named only while it is public, and
-- by its present name.
CREATE OR REPLACE FUNCTION audit_detail_names(p_detail jsonb, p_event bigint, p_namespace bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	names jsonb := '{}';
	field text;
	wanted bigint;
BEGIN
	FOREACH field IN ARRAY '{account,robot,from,to,repository,issuer,team}'::text[] LOOP
		CONTINUE WHEN jsonb_typeof(p_detail -> field) IS DISTINCT FROM 'number';
		wanted := p_detail ->> field;
		names := names || jsonb_build_object(field, CASE
			WHEN field = 'repository' THEN coalesce(audit_name(field, wanted, p_event, p_namespace),
				(SELECT o.login || '/' || r.name FROM repository r JOIN account o ON o.id = r.owner_id
				WHERE r.id = wanted AND (r.owner_id = p_namespace
					OR r.visibility = :VISIBILITY_PUBLIC AND r.deleted_at IS NULL)))
			WHEN field IN ('team', 'issuer') THEN audit_name(field, wanted, p_event, p_namespace)
			ELSE audit_login(wanted, p_event) END);
	END LOOP;
	RETURN jsonb_strip_nulls(names);
END $$;

-- Distinguishes events that share an action. 'off' means removed or turned off.
CREATE OR REPLACE FUNCTION audit_variant(p_action text, p_detail jsonb, p_actor bigint, p_namespace bigint)
RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN p_action = 'user.sign_in_failed' AND p_namespace IS NULL THEN 'anonymous'
		WHEN p_action LIKE 'remote.%' THEN p_detail ->> 'mode'
		WHEN p_action = 'group_mapping.set' AND p_detail ->> 'team' IS NOT NULL THEN 'team'
		WHEN p_action LIKE 'token.%' AND p_detail -> 'kind' = (:TOKEN_CODESPACE)::text::jsonb THEN 'codespace'
		WHEN p_detail ->> 'rule' IS NOT NULL THEN 'rule'
		WHEN p_detail ? 'remote_id' THEN 'remote'
		WHEN p_detail -> 'retagged' = 'true' THEN 'retag'
		WHEN p_detail -> 'known' = 'true' THEN 'known'
		WHEN p_action = 'org.member_set' AND p_detail ->> 'role' = 'none'
			AND p_detail ->> 'account' = p_actor::text THEN 'left'
		WHEN p_detail ->> 'role' = 'none' OR p_detail ->> 'mode' = 'off'
			OR 'false' IN (p_detail -> 'inherits', p_detail -> 'enabled') THEN 'off' END
$$;

-- An event as the web UI displays it. p_texts is a file gateway/web/text/audit.LANGUAGE.json, and p_values has the
-- event's details and names. See sentence() in gateway/web/site/audit.js.
CREATE OR REPLACE FUNCTION audit_sentence(a audit, p_values jsonb, p_texts jsonb)
RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
	variant text := ':' || audit_variant(a.action, a.detail, a.actor_id, a.namespace_id);
	verb text := split_part(a.action, '.', 2);
	sentences jsonb := p_texts -> 'sentences';
	template text := coalesce(sentences ->> (a.action || variant), sentences ->> a.action,
		sentences ->> (verb || variant), sentences ->> verb, '');
	parts text[] := string_to_array(replace(replace(template, '{grantee}',
		CASE WHEN a.detail ? 'slug' THEN p_texts ->> 'team' ELSE ' {account} ' END), '}', '{'), '{');
BEGIN
	FOR i IN 2 .. cardinality(parts) BY 2 LOOP
		parts[i] := coalesce(CASE WHEN parts[i] IN ('role', 'visibility')
			THEN p_texts -> 'values' ->> (p_values ->> parts[i]) END,
			translate(p_values ->> parts[i], '[]"', ''));
	END LOOP;
	RETURN coalesce(p_values ->> 'actor', p_texts ->> 'itself') || ' '
		|| replace(array_to_string(parts, ''), '  ', ' ');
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

-- The words of an event, as far as the log of p_namespace shows them: its action, names and string values, its sentence
-- in each language of the array p_texts, and with p_pairs its details as the client prints them.
CREATE OR REPLACE FUNCTION audit_event_words(a audit, p_namespace bigint, p_texts jsonb, p_pairs boolean)
RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	actor text := audit_login(a.actor_id, a.id);
	owner text := audit_login(a.namespace_id, a.id);
	package text := CASE WHEN a.package_id IS NOT NULL
		THEN owner || '/' || audit_name('package', a.package_id, a.id, a.namespace_id) END;
	names jsonb := CASE a.action WHEN 'manifest.push' THEN '{}'
		ELSE audit_detail_names(a.detail, a.id, p_namespace) END;
	shown jsonb := a.detail || names || jsonb_strip_nulls(jsonb_build_object('team', a.detail -> 'slug'));
	words text := audit_words(concat_ws(' ', a.action, actor, coalesce(package, owner), jsonb_path_query_array(
		jsonb_build_array(a.detail, names), 'strict $.** ? (@.type() == "string")')) COLLATE "default");
BEGIN
	IF p_pairs THEN
		words := words || audit_words((SELECT concat(string_agg(d.key || '=' || translate(d.value, '[]" ', ''),
			' ')) FROM jsonb_each_text(shown) d));
	END IF;
	shown := shown || jsonb_build_object('actor', actor, 'owner', owner, 'package', package,
		'target', coalesce(package, owner), 'digest', left(a.detail ->> 'digest', 19),
		'holder', coalesce(names ->> 'repository', names ->> 'account', owner),
		'version', coalesce(nullif(a.detail ->> 'tags', '[]'), left(a.detail ->> 'digest', 19)));
	FOR i IN 0 .. jsonb_array_length(p_texts) - 1 LOOP
		words := words || audit_words(audit_sentence(a, shown, p_texts -> i) COLLATE "default");
	END LOOP;
	RETURN words;
END $$;

-- Adds terms (see gateway/api/site/audit_phrase.h) to the conditions of audit_wanted(). `actor:` matches the account of
-- audit_account(), and others while they had that login. `texts:` adds a language for audit_sentence(). Words are
-- expensive to match, so `slow` asks the caller to examine fewer rows.
CREATE OR REPLACE FUNCTION audit_conditions(q audit_wish, p_terms text[], OUT walk text, OUT also text,
	OUT slow boolean) LANGUAGE plpgsql STABLE AS $$
DECLARE
	t record;
	wanted text[] := '{}';
	excluded text[] := '{}';
	texts jsonb := '[]';
	accounts bigint[];
	filters text := '';
	without_pushes boolean := false;
BEGIN
	FOR t IN SELECT split_part(x, ':', 1) AS key, substr(x, strpos(x, ':') + 1) AS value FROM unnest(p_terms) x LOOP
		CASE t.key
		WHEN 'word' THEN
			wanted := wanted || audit_words(t.value);
		WHEN '-word' THEN
			excluded := excluded || audit_words(t.value);
		WHEN 'texts' THEN
			texts := texts || t.value::jsonb;
		WHEN 'actor', '-actor' THEN
			accounts := audit_accounts(lower(t.value));
			filters := filters || format(' AND (a.actor_id = %L OR a.actor_id = ANY (%L::bigint[])'
				' AND audit_login(a.actor_id, a.id) = %L) IS %s TRUE', audit_account(lower(t.value)),
				accounts, lower(t.value), CASE t.key WHEN '-actor' THEN 'NOT' END);
			IF t.key = 'actor' AND cardinality(accounts) <= 1 THEN
				q.actor_id := coalesce(accounts[1], -1);
			END IF;
		WHEN '-action' THEN
			filters := filters || format(CASE WHEN t.value LIKE '%.'
				THEN ' AND NOT starts_with(a.action, %L)' ELSE ' AND a.action <> %L' END, t.value);
			without_pushes := without_pushes OR t.value IN ('manifest.', 'manifest.push');
		END CASE;
	END LOOP;
	SELECT w.walk, w.also || filters INTO walk, also FROM audit_wanted(q) w;
	-- The log and each namespace have an index without pushes.
	IF without_pushes AND q.package_id IS NULL
		AND (q.actor_id IS NULL OR q.namespace_id IS NOT NULL AND q.tokens IS NULL)
	THEN
		walk := walk || format(' AND a.action <> %L', 'manifest.push');
	END IF;
	slow := wanted || excluded <> '{}';
	IF slow THEN
		also := also || format(' AND (SELECT bool_and((strpos(e.words, w) > 0) = (n <= %s))'
			' FROM audit_event_words(ROW(a.*)::audit, %L, %L, %L) e (words),'
			' unnest(%L::text[]) WITH ORDINALITY u (w, n))', cardinality(wanted), q.namespace_id, texts,
			(wanted || excluded)::text LIKE '%=%', wanted || excluded);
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
			claims := made ->> 'claims';
		END IF;
		repository := CASE WHEN made ->> 'repository' IS NOT NULL
			THEN audit_name('repository', (made ->> 'repository')::bigint, r.id, NULL) END;
		id := r.id;
		at_ms := extract(epoch FROM r.at) * 1000;
		action := r.action;
		actor_id := r.actor_id;
		actor := audit_login(r.actor_id, r.id);
		token_id := r.token_id;
		remote := r.remote;
		request_id := r.request_id;
		IF r.namespace_id IS DISTINCT FROM namespace_id THEN
			namespace_kind := (SELECT l.kind FROM account l WHERE l.id = r.namespace_id);
		END IF;
		namespace_id := r.namespace_id;
		namespace := audit_login(r.namespace_id, r.id);
		package := CASE WHEN r.package_id IS NOT NULL
			THEN audit_name('package', r.package_id, r.id, r.namespace_id) END;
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

-- Also works for a deleted token.
CREATE OR REPLACE FUNCTION token_of_codespace(p_token bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT (a.detail ->> 'kind')::integer = :TOKEN_CODESPACE FROM token_made m
		JOIN audit a ON a.id = m.audit_id WHERE m.token_id = p_token) IS TRUE;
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
