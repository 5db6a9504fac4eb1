-- The initial rows of a new database.

INSERT INTO cluster (adopted_system, adopted_timeline, adopted_table)
VALUES (server_system(), server_timeline(), 'cluster'::regclass);
INSERT INTO partition_check (part) SELECT generate_series(0, 16383);
INSERT INTO downtime_clock DEFAULT VALUES;
INSERT INTO clock DEFAULT VALUES;
INSERT INTO pull_state (adoption) SELECT adoption FROM cluster;
INSERT INTO registry_mode DEFAULT VALUES;
INSERT INTO version_count_place (id, reclassify_upto) VALUES (0, 0);
INSERT INTO usage_place (last, manifests_upto) VALUES (0, 9223372036854775807);
INSERT INTO retention_place DEFAULT VALUES;
INSERT INTO hook_place DEFAULT VALUES;
INSERT INTO trust_place DEFAULT VALUES;
INSERT INTO secret_state DEFAULT VALUES;
INSERT INTO bucket_state DEFAULT VALUES;
INSERT INTO sign_in_policy DEFAULT VALUES;
