-- The state of the webhook event `problem`, and dismissed problems.
CREATE TABLE problem_object (
	account_id bigint,
	code text COLLATE "C",
	object text COLLATE "C",
	id uuid NOT NULL DEFAULT gen_random_uuid(),
	since timestamptz NOT NULL DEFAULT now(),
	absent_since timestamptz,
	confirmed boolean NOT NULL DEFAULT false,
	dismissed boolean NOT NULL DEFAULT false,
	PRIMARY KEY (account_id, code, object)
);
CREATE TABLE hook_problem (
	hook_id bigint REFERENCES hook ON DELETE CASCADE,
	code text COLLATE "C",
	objects uuid[],
	problem jsonb NOT NULL,
	messages integer NOT NULL,
	delivery_id bigint NOT NULL,
	sent_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (hook_id, code)
);
CREATE INDEX hook_for_problems ON hook (coalesce(account_id, 0)) WHERE events @> '{problem}';
