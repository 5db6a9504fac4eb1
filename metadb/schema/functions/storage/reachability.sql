-- Combines the keepers' pings of the storage daemons. See "Reachability" in metadb/keeper/README.md.

-- The nodes whose heartbeats do not count, because no keeper on another host reaches them. Keepers on a node's own host
-- decide only if there is no other report. The failed pings of a keeper that is cut off are ignored.
CREATE OR REPLACE FUNCTION nodes_blocked() RETURNS integer[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT n.id FROM (SELECT DISTINCT unnest(unreached) AS id FROM keeper WHERE NOT cut_off) n
		WHERE (SELECT n.id = ANY (k.unreached) AS failed FROM keeper k
			WHERE k.unreached IS NOT NULL AND NOT (k.cut_off AND n.id = ANY (k.unreached))
			ORDER BY n.id = ANY (k.local_nodes), failed LIMIT 1));
END $$;

-- Records a keeper's report. `details` has a line for each node that is reachable, but not from this keeper. `yields`:
-- another keeper reaches some of those, and every reachable node that this one does.
CREATE OR REPLACE FUNCTION keeper_report_reach(p_heartbeat interval, p_keeper bigint, p_host text,
	p_unreached integer[], p_local integer[], p_cut_off boolean, OUT details text, OUT yields boolean)
LANGUAGE plpgsql AS $$
DECLARE
	missed integer[];
	reached integer[];
BEGIN
	UPDATE keeper SET unreached = p_unreached, local_nodes = p_local, cut_off = p_cut_off
	WHERE incarnation = p_keeper
	AND (unreached, local_nodes, cut_off) IS DISTINCT FROM (p_unreached, p_local, p_cut_off);
	SELECT array_agg(id) FILTER (WHERE failed), coalesce(array_agg(id) FILTER (WHERE NOT failed), '{}'),
		coalesce(string_agg(format('%s is unreachable from the keeper on %s', name, p_host), E'\n'
			ORDER BY name) FILTER (WHERE failed), '')
	INTO missed, reached, details
	FROM node, LATERAL (SELECT id = ANY (p_unreached)) ping (failed)
	WHERE p_unreached <> '{}' AND retired_at IS NULL AND seen_at > now() - p_heartbeat
	AND id NOT IN (SELECT unnest(nodes_blocked()));
	yields := missed IS NOT NULL
		AND EXISTS (SELECT FROM keeper k WHERE NOT k.unreached @> missed AND NOT k.unreached && reached);
END $$;
