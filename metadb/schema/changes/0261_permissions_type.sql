-- The result of an authorization, including the permissions on a cache.
CREATE TYPE permissions AS (ord bigint, state smallint, token_id bigint, account_id bigint, login text,
	kind smallint, scopes integer, site_admin boolean, expires_at bigint, unused boolean, account_kind smallint,
	repository_id bigint, limited boolean, namespace_id bigint, package_id bigint, published boolean,
	visibility smallint, role smallint, may_create boolean, upload_gen bigint, upload_version bigint,
	upload_size bigint, upload_chunks integer, upload_algorithm smallint, upload_state bytea,
	namespace_kind smallint, outside smallint, moved_to text, remote_id bigint, remote_version bigint,
	cache_role smallint, cache_visibility smallint);
