-- `packhouse refresh` restarts processes unattended. A lease admits one host at a time, so that two replicas are never
-- down together. The result stays in the list of problems until the next run, or until `up` deletes the host's row.

CREATE OR REPLACE FUNCTION host_refresh_running(r host_refresh) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT r.leased_at BETWEEN now() - interval '1 hour' AND now() + interval '1 hour'
$$;

-- Takes or renews the lease. Returns false if another host has it.
CREATE OR REPLACE FUNCTION host_refresh_begin(p_number integer, p_host text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_HOST_REFRESH);
	INSERT INTO host_refresh (number, host, leased_at) SELECT p_number, p_host, now()
	WHERE NOT EXISTS (SELECT FROM host_refresh r WHERE r.number <> p_number AND host_refresh_running(r))
	ON CONFLICT (number) DO UPDATE SET leased_at = now();
	RETURN FOUND;
END $$;

-- A failed run passes NULL for p_restarts, which keeps the earlier ones.
CREATE OR REPLACE FUNCTION host_refresh_end(p_number integer, p_host text, p_restarts text, p_error text)
RETURNS void LANGUAGE sql AS $$
	INSERT INTO host_refresh AS r (number, host, restarts, error) VALUES (p_number, p_host, p_restarts, p_error)
	ON CONFLICT (number) DO UPDATE
	SET host = p_host, leased_at = NULL, restarts = coalesce(p_restarts, r.restarts), error = p_error
$$;

CREATE OR REPLACE FUNCTION problems_of_refresh() RETURNS TABLE (code text, detail text) LANGUAGE sql STABLE AS $$
	SELECT 'restart_pending', unnest(string_to_array(restarts, E'\n')) FROM host_refresh
	UNION ALL
	SELECT 'refresh_failed', format('the refresh of %s failed: %s', host, coalesce(error, 'it did not finish'))
	FROM host_refresh r WHERE error IS NOT NULL OR NOT host_refresh_running(r)
$$;
