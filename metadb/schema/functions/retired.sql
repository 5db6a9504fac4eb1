-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

-- The table backup_failure goes with it.
CREATE OR REPLACE FUNCTION backup_record_failure(p_lacks_layers boolean) RETURNS void LANGUAGE sql AS $$
$$;
