-- outside a transaction
-- Indexes release tags by version number, for default_tag().
DROP INDEX CONCURRENTLY IF EXISTS tag_release;
CREATE INDEX CONCURRENTLY tag_release
	ON tag (package_id, (string_to_array(ltrim(split_part(name, '_', 1), 'v'), '.')::integer[]), name)
	WHERE name ~ '^(v[0-9]{1,9}|v?[0-9]{1,9}(([.][0-9]{1,9}){1,3}|([.][0-9]{1,9}){2}_[^_]+))$';
