-- What keepers have observed of this server's clock: see operations/clock.sql.
CREATE TABLE clock (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	seen_at timestamptz NOT NULL DEFAULT now(),	-- at most ten seconds before the last heartbeat
	tolerance interval NOT NULL DEFAULT '1 hour',	-- a longer time without a heartbeat is a gap
	gap_from timestamptz,		-- the gap that caused the last pause, less the part that was undone
	gap_to timestamptz,
	paused_until timestamptz NOT NULL DEFAULT 'epoch',
	back_from timestamptz,		-- the last step back, with earlier ones that were not yet repaired
	back_to timestamptz,
	accepted boolean NOT NULL DEFAULT false,	-- an operator has confirmed the time since that step
	repair integer,			-- the next row of clock_repairs(); NULL: none remains
	repair_page bigint NOT NULL DEFAULT 0,	-- the pages that remain in its table; 0: all
	latest_from timestamptz		-- back_from without the earlier steps whose immediate repairs are done
) WITH (fillfactor = 50, autovacuum_analyze_threshold = 1000);
