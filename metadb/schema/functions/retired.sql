-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

-- process_report() without a version.
CREATE OR REPLACE FUNCTION secret_report(p_instance bigint, p_key_ids text[], p_keeper boolean) RETURNS text
LANGUAGE sql AS $$
	SELECT process_report(p_instance, NULL, p_key_ids, p_keeper)
$$;
