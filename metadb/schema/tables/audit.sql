-- The audit log. Each row is written in the transaction of the change that it records. Rows are kept indefinitely, or
-- for keeper.audit_days.
CREATE TABLE audit (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	at timestamptz NOT NULL DEFAULT now(),
	action text COLLATE "C" NOT NULL,
	actor_id bigint,	-- NULL: the program itself
	token_id bigint,
	namespace_id bigint,
	package_id bigint,
	request_id text,
	remote text,
	detail jsonb NOT NULL DEFAULT '{}'
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX audit_namespace ON audit (namespace_id, id);
CREATE INDEX audit_package ON audit (package_id, id);
CREATE INDEX audit_actor ON audit (actor_id, id);
-- Pushes are most of the log and are rarely searched for. These indexes omit them, so pushes do not write them.
CREATE INDEX audit_quiet ON audit (id) WHERE action <> 'manifest.push';
CREATE INDEX audit_namespace_quiet ON audit (namespace_id, id) WHERE action <> 'manifest.push';
CREATE INDEX audit_adoptions ON audit (id) WHERE action = 'cluster.adopt';
CREATE INDEX audit_members ON audit (namespace_id, (detail ->> 'account'), id)
	WHERE action = 'org.member_set';
CREATE INDEX audit_visibility ON audit (package_id) WHERE action = 'package.visibility_set';
CREATE INDEX audit_former_names ON audit (namespace_id, coalesce(detail ->> 'before', detail ->> 'name'))
	WHERE action IN ('package.rename', 'package.transfer');
-- Deletions by their tags, digest and package: reference_deletion().
CREATE INDEX audit_removals ON audit USING gin ((coalesce(detail -> 'tags', detail -> 'tag', '[]')
	|| (detail -> 'digest') || package_id::text::jsonb) jsonb_path_ops) WITH (fastupdate = off)
	WHERE action IN ('manifest.delete', 'manifest.defer', 'tag.delete');

-- The former names of the objects to which events refer by ID. A rename, transfer or deletion writes one row, so events
-- need no copies of names. A robot's login follows from that of its organization.
CREATE TABLE name_history (
	kind text COLLATE "C" NOT NULL,	-- the object's table: account, package, repository, team or issuer
	object_id bigint NOT NULL,
	until_id bigint NOT NULL,	-- the name applies to the events below this ID
	owner_id bigint NOT NULL,	-- 0 for accounts and issuers
	name text COLLATE "C" NOT NULL,
	PRIMARY KEY (kind, object_id, until_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX name_history_name ON name_history (owner_id, lower(name));

-- Holds the rows that release 0.1.0 wrote. Never read.
CREATE TABLE event (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	at timestamptz NOT NULL DEFAULT now(),
	action text COLLATE "C" NOT NULL,
	actor_id bigint,
	namespace_id bigint,
	package_id bigint,
	detail jsonb NOT NULL DEFAULT '{}'
);
