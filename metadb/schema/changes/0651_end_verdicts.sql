-- after the functions
-- Ends the verdicts that gateways have remembered while nothing renewed graph_stamp.
UPDATE block_stamp SET stamp = uuid_hash_extended(gen_random_uuid(), 0) WHERE EXISTS (SELECT FROM digest_block);
