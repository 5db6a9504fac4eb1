-- Composite types for function arguments and results. Named types are faster than OUT parameters, whose row type is
-- rebuilt on each call. Add fields only at the end, because rows are read by position.

-- Who makes a change, as the functions get it.
CREATE TYPE actor AS (account_id bigint, token_id bigint, request_id text, remote text);

-- Who a credential is of. account_kind: 1 a user, 3 a robot, or what owns the repository that the token acts for
-- (repository_id).
CREATE TYPE caller AS (ord bigint, state smallint, token_id bigint, account_id bigint, login text,
	kind smallint, scopes integer, site_admin boolean, expires_at bigint, unused boolean, account_kind smallint,
	repository_id bigint, limited boolean);

-- Who is this, what may he do here, and where does his upload stand? Namespace and package are NULL when there are
-- none; what stands behind upload_gen is NULL unless that upload is open, the caller's, and of this package. outside:
-- token_outside(); moved_to: the full name that the package has now, when it was asked for by one that it had before.
CREATE TYPE rights AS (ord bigint, state smallint, token_id bigint, account_id bigint, login text,
	kind smallint, scopes integer, site_admin boolean, expires_at bigint, unused boolean, account_kind smallint,
	repository_id bigint, limited boolean, namespace_id bigint, package_id bigint, published boolean,
	visibility smallint, role smallint, may_create boolean, upload_gen bigint, upload_version bigint,
	upload_size bigint, upload_chunks integer, upload_algorithm smallint, upload_state bytea,
	namespace_kind smallint, outside smallint, moved_to text);

-- What is looked at of an upload's row.
CREATE TYPE upload_place AS (package_id bigint, account_id bigint, expires_at timestamptz, gen bigint,
	version bigint, size bigint, chunks integer, algorithm smallint, state bytea);

-- Within what a token stays that is made with another one: its scopes with all that they imply (-1: any), its limits,
-- its end.
CREATE TYPE token_bounds AS (scopes integer, limits boolean, lifetime boolean);

-- What has to hold of the manifest that a request names: If-Match and If-None-Match as lists of digests, '*' for any.
-- named: by a tag. A guard that is NULL asks for nothing.
CREATE TYPE push_guard AS (named boolean, only_if text[], unless text[]);

-- What came of a push, as positions in the arrays that were given. status: 0 done, 1 something is missing; odd_…: each
-- position before the true size.
CREATE TYPE manifest_pushed AS (status smallint, manifest_id bigint, package_id bigint, created boolean,
	published boolean, absent_blobs bigint[], absent_children bigint[], odd_blobs bigint[],
	odd_children bigint[]);

-- Only retired.sql uses it.
-- A deletion of many, and how far it has come. before: versions with this id and higher ones were looked at; kept_from:
-- the last one that was kept of those that are meant (NULL: none was); stayed: one that is the last with a tag, for
-- which something was refused (NULL: nothing was); spares: what is popular stays. The others as in versions_meant() and
-- version_plan().
CREATE TYPE deletion_course AS (package_id bigint, before bigint, older timestamptz, untagged boolean,
	patterns text[], kinds integer, unpulled timestamptz, mode smallint, kept_from bigint, stayed bigint,
	spares boolean);

-- Whose list of packages it is, and what is wanted of it; NULL: all. whole: whoever asks may see everything. words:
-- beginnings of words, the most telling one first.
CREATE TYPE package_query AS (whose bigint, token bigint, whole boolean, namespace_id bigint,
	visibilities integer, repository_id bigint, creator_id bigint, since timestamptz, words text[]);

-- The packages on which a caller has at least `role` (functions/read_scope.sql). internal: the caller reads internal
-- packages, except in the `sealed` organizations. Namespaces: `reached`, the token acts for its account; `owned`;
-- `inside`, grants on packages that are not public apply; `inheriting`, the role applies to every repository.
-- listed: single packages, of a limited token or a workflow. everything: a site administrator's list.
CREATE TYPE read_scope AS (account_id bigint, role integer, internal boolean, sealed bigint[], reached bigint[],
	owned bigint[], inside bigint[], teams bigint[], inheriting bigint[], repositories bigint[], listed bigint[],
	everything boolean);

-- What a page of the audit log is made of: NULL is everybody's, any. action: a whole name, or a category that ends in a
-- dot. Rows behind `past` in the page's order; since and until: moments, the second not among them. tag: also where it
-- went with its version. tokens: what was done with one of them.
CREATE TYPE audit_wish AS (namespace_id bigint, package_id bigint, actor_id bigint, repository_id bigint,
	action text, since timestamptz, until timestamptz, past bigint, ascending boolean, tag text,
	tokens bigint[]);

-- What audit_wish and manifest_pushed were, for functions/retired.sql.
CREATE TYPE audit_query AS (namespace_id bigint, package_id bigint, actor_id bigint, repository_id bigint,
	action text, since timestamptz, until timestamptz, past bigint, ascending boolean);

CREATE TYPE manifest_stored AS (status smallint, manifest_id bigint, package_id bigint, created boolean,
	published boolean, absent_blobs bigint[], absent_children bigint[]);
