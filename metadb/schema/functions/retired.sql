-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

CREATE OR REPLACE FUNCTION upgrade_grace(p_manifest_id bigint, p_document jsonb)
RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT upgrade_grace_of(:UPGRADE_FROM_0_3_0, p_manifest_id, p_document)
$$;
