-- Prepares text for searches. These functions use code points instead of character classes and lower(), so their
-- results are the same in every database locale. A change to them needs a script that rebuilds package_word.

-- Bracket expression: scripts without spaces between words, and Hangul, whose words include their particles.
CREATE OR REPLACE FUNCTION unspaced_letters() RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT '\u0e00-\u109f\u1780-\u17ff\u3005-\u3007\u3040-\u30fa\u30fc-\u31ff\u3400-\ua4cf\uac00-\ud7a3'
		'\uf900-\ufaff\U00020000-\U0003ffff'
$$;

-- Bracket expression: the punctuation, symbols and emoji outside ASCII.
CREATE OR REPLACE FUNCTION word_separators() RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT '\u0080-\u00bf\u00d7\u00f7\u0589\u05be\u060c\u061b\u061f\u06d4\u0964\u0965\u1361-\u1368\u2000-\u2bff'
		'\u2e00-\u2e7f\u3000-\u3004\u3008-\u3020\u30fb\ufe00-\ufe6f\ufeff\U0001f000-\U0001faff'
$$;

CREATE OR REPLACE FUNCTION fold_unicode(p_text text) RETURNS text LANGUAGE plpgsql IMMUTABLE STRICT AS $$
DECLARE
	-- The Latin, Greek, Cyrillic, Armenian and Georgian letters that decomposition does not simplify.
	letters CONSTANT text :=
		'ÆÐØÞĐĦŁŊŒŦƁƂƄƆƇƉƊƋƎƏƐƑƓƔƖƗƘƜƝƟƢƤƦƧƩƬƮƱƲƳƵƷƸƼǤǶǷȜȠȢȤȺȻȽȾɁɃɄɅɆɈɊɌɎͰͲͶͿΑΒΓΔΕΖΗΘΙΚΛΜ'
		'ΝΞΟΠΡΣΤΥΦΧΨΩϏϘϚϜϞϠϢϤϦϨϪϬϮϷϺϽϾϿЂЄЅІЈЉЊЋЏАБВГДЕЖЗИКЛМНОПРСТУФХЦЧШЩЪЫЬЭЮЯѠѢѤѦѨѪѬѮѰѲ'
		'ѴѸѺѼѾҀҊҌҎҐҒҔҖҘҚҜҞҠҢҤҦҨҪҬҮҰҲҴҶҸҺҼҾӀӃӅӇӉӋӍӔӘӠӨӶӺӼӾԀԂԄԆԈԊԌԎԐԒԔԖԘԚԜԞԠԢԤԦԨԪԬԮԱԲԳԴԵԶԷԸ'
		'ԹԺԻԼԽԾԿՀՁՂՃՄՅՆՇՈՉՊՋՌՍՎՏՐՑՒՓՔՕՖᲐᲑᲒᲓᲔᲕᲖᲗᲘᲙᲚᲛᲜᲝᲞᲟᲠᲡᲢᲣᲤᲥᲦᲧᲨᲩᲪᲫᲬᲭᲮᲯᲰᲱᲲᲳᲴᲵᲶᲷᲸᲹᲺᲽᲾᲿςıøđ'
		'ł';
	replacements CONSTANT text :=
		'æðoþdħlŋœŧɓƃƅɔƈɖɗƌǝəɛƒɠɣɩɨƙɯɲɵƣƥʀƨʃƭʈʊʋƴƶʒƹƽǥƕƿȝƞȣȥⱥȼƚⱦɂƀʉʌɇɉɋɍɏͱͳͷϳαβγδεζηθικλμ'
		'νξοπρστυφχψωϗϙϛϝϟϡϣϥϧϩϫϭϯϸϻͻͼͽђєѕіјљњћџабвгдежзиклмнопрстуфхцчшщъыьэюяѡѣѥѧѩѫѭѯѱѳ'
		'ѵѹѻѽѿҁҋҍҏґғҕҗҙқҝҟҡңҥҧҩҫҭүұҳҵҷҹһҽҿӏӄӆӈӊӌӎӕәӡөӷӻӽӿԁԃԅԇԉԋԍԏԑԓԕԗԙԛԝԟԡԣԥԧԩԫԭԯաբգդեզէը'
		'թժիլխծկհձղճմյնշոչպջռսվտրցւփքօֆაბგდევზთიკლმნოპჟრსტუფქღყშჩცძწჭხჯჰჱჲჳჴჵჶჷჸჹჺჽჾჿσiod'
		'l';
	folded text COLLATE "C" := normalize(p_text, NFKD);
	letter text;
BEGIN
	-- Soft hyphens, accents, and the vowel marks of Hebrew and Arabic.
	folded := lower(regexp_replace(folded, '[\u00ad\u0300-\u036f\u0591-\u05bd\u064b-\u0652]+', '', 'g'));
	-- translate() would compare every character with every letter.
	LOOP
		letter := substring(folded FROM '[' || letters || ']');
		EXIT WHEN letter IS NULL;
		folded := replace(folded, letter, substr(replacements, strpos(letters, letter), 1));
	END LOOP;
	RETURN normalize(replace(replace(folded, 'ß', 'ss'), 'ẞ', 'ss'), NFC);
END $$;

-- Removes differences of case, accents and width. The planner inlines it.
CREATE OR REPLACE FUNCTION fold_text(p_text text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN octet_length(p_text) = length(p_text) THEN lower(p_text COLLATE "C")
		ELSE fold_unicode(p_text) END
$$;

-- The words of a search. A package matches if each of them is a prefix of one of its indexed_words(). Text without
-- spaces is divided into pieces of eight characters.
CREATE OR REPLACE FUNCTION words_of(its_text text) RETURNS SETOF text LANGUAGE sql IMMUTABLE AS $$
	SELECT DISTINCT left(m[1], 40) FROM regexp_matches(fold_text(its_text) COLLATE "C", '[' || unspaced_letters()
		|| ']{1,8}|[^\x01-/:-`{-\x7f' || word_separators() || unspaced_letters() || ']+', 'g') m
$$;

-- In text without spaces, a word can begin at any character.
CREATE OR REPLACE FUNCTION indexed_words(p_text text) RETURNS SETOF text LANGUAGE sql IMMUTABLE AS $$
	SELECT w FROM words_of(p_text) w
	UNION SELECT substr(m[1], i, 8)
	FROM regexp_matches(fold_text(p_text) COLLATE "C", '[' || unspaced_letters() || ']+', 'g') m,
		generate_series(1, length(m[1])) i
$$;

-- The planner expects a million words, and a hash table for them would fill work_mem in every call.
CREATE OR REPLACE FUNCTION index_package(p package) RETURNS void LANGUAGE plpgsql SET enable_hashagg = off AS $$
BEGIN
	-- The order selects the primary key. In a table that was analyzed while empty, all indexes look equally cheap.
	DELETE FROM package_word WHERE ctid = ANY (ARRAY(SELECT w.ctid FROM package_word w
		WHERE w.package_id BETWEEN p.id AND p.id ORDER BY w.package_id, w.word));
	IF p.deleted_at IS NULL AND p.published_at IS NOT NULL THEN
		INSERT INTO package_word (package_id, word, namespace_id, visibility)
		SELECT p.id, w, p.namespace_id, p.visibility
		FROM ((SELECT indexed_words(p.name || ' ' || coalesce(p.description, '')) LIMIT 1024)
			-- In a name, a search can begin at any character but a word's last.
			UNION SELECT substr(n, i, 40) FROM regexp_split_to_table(p.name, '[^a-z0-9]+') n,
				generate_series(2, length(n) - 1) i) u(w);
	END IF;
END $$;

CREATE OR REPLACE FUNCTION package_words() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM index_package(NEW);
	RETURN NULL;
END $$;
