-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

CREATE OR REPLACE FUNCTION two_factor_available() RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT true
$$;
