-- Webhooks and their deliveries. Keepers read the audit log, create a row for each message, and retry it for up to a
-- day until it is delivered.
CREATE TABLE hook (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	account_id bigint REFERENCES account,	-- NULL: of the registry
	package_id bigint REFERENCES package,	-- NULL: all packages of the account
	url text NOT NULL,
	secret text NOT NULL,			-- signs messages, so it cannot be stored as a hash; '': none
	events text[] COLLATE "C" NOT NULL,
	format smallint NOT NULL,		-- 1 GitHub's, 2 Harbor's
	form boolean NOT NULL,			-- form-encoded instead of JSON
	insecure boolean NOT NULL,		-- skip certificate verification
	active boolean NOT NULL,
	origin text NOT NULL,			-- the registry's URL, for image names and links in messages
	since bigint NOT NULL,			-- it receives the audit events after this ID
	created_at timestamptz NOT NULL DEFAULT now(),
	updated_at timestamptz NOT NULL DEFAULT now(),
	rests_until timestamptz NOT NULL DEFAULT '-infinity',	-- backs off until then
	claimed_until timestamptz NOT NULL DEFAULT '-infinity',	-- a keeper is sending to it
	answers boolean NOT NULL DEFAULT false,	-- its receiver responded quickly last time
	failures integer NOT NULL DEFAULT 0,	-- since the last delivery
	-- when it may have a message to send (operations/hook_sending.sql); -infinity: now, it is queued
	look_at timestamptz NOT NULL DEFAULT '-infinity',
	-- host and port
	receiver text COLLATE "C" GENERATED ALWAYS AS (lower(substring(url FROM '^[a-z]+://([^/?#]*)'))) STORED,
	creator_id bigint,			-- who set the URL or took it over (hook_enabled()); NULL: the owners
	limited boolean NOT NULL DEFAULT false,	-- the URL was set with a token that is limited to single packages
	url_name text,				-- stands for a secret URL in plans and exports
	service text,				-- a chat service or 'heartbeat'; `format` is then GitHub's
	secret_url text NOT NULL DEFAULT '',	-- a service's URL, whose path is masked in `url`
	language text,				-- of chat messages; NULL: English
	database_identity text			-- the only database that sends this heartbeat
);
CREATE INDEX hook_account ON hook (account_id, id);
CREATE INDEX hook_package ON hook (package_id) WHERE package_id IS NOT NULL;
CREATE INDEX hook_claimed ON hook (claimed_until) WHERE claimed_until > '-infinity';
CREATE INDEX hook_queue ON hook (answers, rests_until) WHERE look_at = '-infinity';
CREATE INDEX hook_queue_receiver ON hook (answers, receiver) WHERE look_at = '-infinity';
CREATE INDEX hook_look ON hook (look_at) WHERE look_at > '-infinity';
CREATE INDEX hook_for_problems ON hook (coalesce(account_id, 0)) WHERE events @> '{problem}';

CREATE TABLE hook_delivery (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	hook_id bigint NOT NULL REFERENCES hook ON DELETE CASCADE,
	guid uuid NOT NULL DEFAULT gen_random_uuid(),
	package_id bigint,			-- its messages arrive in order; 0: about the account
	event text COLLATE "C" NOT NULL,
	action text COLLATE "C",
	payload text NOT NULL,
	redelivery boolean NOT NULL DEFAULT false,
	created_at timestamptz NOT NULL DEFAULT now(),
	next_at timestamptz DEFAULT now(),	-- the next attempt; NULL: delivered or abandoned
	tries integer NOT NULL DEFAULT 0,
	-- of the last attempt; status 0: there was no response, and `answer` has the reason
	sent_at timestamptz,
	duration_ms integer,
	status integer,
	answer_headers text,
	answer text,
	attempt_id bigint			-- the last attempt's ID in the log; NULL: `id`, as for the first
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX hook_delivery_log ON hook_delivery (hook_id, id);
CREATE INDEX hook_delivery_due ON hook_delivery (hook_id, package_id, id) WHERE next_at IS NOT NULL;
CREATE INDEX hook_delivery_next ON hook_delivery (hook_id, id) WHERE next_at IS NOT NULL;
CREATE INDEX hook_delivery_old ON hook_delivery (created_at);
CREATE INDEX hook_delivery_attempt ON hook_delivery (hook_id, (coalesce(attempt_id, id)));

-- The attempts before a message's last one, with the columns of hook_delivery. hook_archive_attempt() limits them.
CREATE TABLE hook_attempt (
	hook_id bigint,
	id bigint,				-- in the log; from the sequence of hook_delivery
	delivery_id bigint NOT NULL REFERENCES hook_delivery ON DELETE CASCADE,
	tries integer NOT NULL,
	sent_at timestamptz NOT NULL,
	duration_ms integer,
	status integer,
	answer_headers text,
	answer text,
	PRIMARY KEY (hook_id, id)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX hook_attempt_delivery ON hook_attempt (delivery_id);

-- Payload bytes in hook_delivery for each owner (0: the registry). Deleted messages stay counted until hook_log_trim().
CREATE TABLE hook_log_size (
	account_id bigint PRIMARY KEY,
	bytes bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- The read position in the audit log. Only the transactions in `writers` may still add rows before `upto`.
CREATE TABLE hook_place (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	done bigint NOT NULL DEFAULT 0,
	upto bigint NOT NULL DEFAULT 0,
	writers text[] NOT NULL DEFAULT '{}',
	owner bigint NOT NULL DEFAULT 0,	-- whose messages were written last
	public_url text DEFAULT ''	-- the last gateway.public_url of all gateways; NULL: unknown
);

-- Audit events that still have to be turned into messages, for the webhooks of the account and of the registry.
CREATE TABLE hook_unread (
	namespace_id bigint NOT NULL,
	audit_id bigint NOT NULL,
	hook bigint NOT NULL DEFAULT 0,	-- webhooks up to this ID have their messages
	PRIMARY KEY (namespace_id, audit_id)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- Deleted and restored packages whose events are still to be queued for a webhook, one for each version or tag.
CREATE TABLE hook_backlog (
	hook_id bigint NOT NULL,		-- no foreign key: hooks_backlog() deletes the rows of deleted webhooks
	package_id bigint NOT NULL,
	audit_id bigint NOT NULL,
	manifest_id bigint NOT NULL DEFAULT 0,	-- with `tag`: the last event that was queued
	tag text COLLATE "C" NOT NULL DEFAULT '',
	PRIMARY KEY (hook_id, package_id)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- Webhooks that have a new message. Writers append a row, so that their transaction does not lock the webhook.
CREATE TABLE hook_told (
	hook_id bigint NOT NULL REFERENCES hook ON DELETE CASCADE
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
ALTER TABLE hook_told REPLICA IDENTITY FULL;
