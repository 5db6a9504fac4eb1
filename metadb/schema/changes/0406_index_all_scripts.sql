-- after the functions
-- in batches
-- Indexes the words that earlier releases omitted: those outside ASCII, and those after the 64th.
SELECT format('SELECT index_package(s.p) FROM (SELECT p FROM package p WHERE id = ANY (%L) FOR SHARE) s', array_agg(id))
FROM package WHERE deleted_at IS NULL AND (octet_length(description) > length(description)
	OR cardinality(regexp_split_to_array(concat(name, ' ', description), '[^A-Za-z0-9]+')) > 64)
GROUP BY id / 50
