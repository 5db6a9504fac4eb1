-- Composite types for function arguments and results. Named types are faster than OUT parameters, whose row type is
-- rebuilt on each call. Never alter a released type: the previous release's functions construct its values,
-- and they stay installed while the scripts in changes/ run.

-- The author of a change, as passed to the functions.
CREATE TYPE actor AS (account_id bigint, token_id bigint, request_id text, remote text);

-- The identity behind a credential. account_kind: 1 a user, 3 a robot, or the kind of the owner of the repository for
-- which the token acts (repository_id).
CREATE TYPE caller AS (ord bigint, state smallint, token_id bigint, account_id bigint, login text,
	kind smallint, scopes integer, site_admin boolean, expires_at bigint, unused boolean, account_kind smallint,
	repository_id bigint, limited boolean);

-- The caller, the caller's permissions on a package, and the state of an upload. The namespace and the package are NULL
-- if they do not exist. The upload_ fields are NULL unless that upload is open and belongs to the caller and this
-- package. outside: token_outside(). moved_to: the package's current full name, if it was requested by a former one.
-- The last four are NULL outside a cache: its remote, the caller's role, and the visibility of new packages. In a
-- cache, `role` is at most read, so that a gateway that does not know about caches refuses all changes.
CREATE TYPE permissions AS (ord bigint, state smallint, token_id bigint, account_id bigint, login text,
	kind smallint, scopes integer, site_admin boolean, expires_at bigint, unused boolean, account_kind smallint,
	repository_id bigint, limited boolean, namespace_id bigint, package_id bigint, published boolean,
	visibility smallint, role smallint, may_create boolean, upload_gen bigint, upload_version bigint,
	upload_size bigint, upload_chunks integer, upload_algorithm smallint, upload_state bytea,
	namespace_kind smallint, outside smallint, moved_to text, remote_id bigint, remote_version bigint,
	cache_role smallint, cache_visibility smallint);

-- An organization, repository or package of a request (id 0: none), and the caller's role on it.
CREATE TYPE guarded_object AS (id bigint, owner text, name text, role integer);

-- The columns of an upload that authorization reads.
CREATE TYPE upload_place AS (package_id bigint, account_id bigint, expires_at timestamptz, gen bigint,
	version bigint, size bigint, chunks integer, algorithm smallint, state bytea);

-- The bounds that a new token inherits from the one that creates it: its scopes with all that they imply (-1: any), its
-- limits and its expiry.
CREATE TYPE token_bounds AS (scopes integer, limits boolean, lifetime boolean);

-- The preconditions on the manifest that a request names: If-Match and If-None-Match as lists of digests, '*' for any.
-- named: it is named by a tag. A NULL guard has no conditions.
CREATE TYPE push_guard AS (named boolean, only_if text[], unless text[]);

-- The result of a push, as positions in the arrays that were passed. status: 0 done, 1 something is missing. odd_…: the
-- position of each wrong size, followed by the actual size.
CREATE TYPE manifest_pushed AS (status smallint, manifest_id bigint, package_id bigint, created boolean,
	published boolean, absent_blobs bigint[], absent_children bigint[], odd_blobs bigint[],
	odd_children bigint[]);

-- The caller and the filters of a package list; a NULL filter matches all. whole: the caller may see everything. words:
-- word prefixes, the most selective first.
CREATE TYPE package_query AS (whose bigint, token bigint, whole boolean, namespace_id bigint,
	visibilities integer, repository_id bigint, creator_id bigint, since timestamptz, words text[]);

-- The packages on which a caller has at least `role` (identity/read_scope.sql). internal: the caller reads internal
-- packages, except in the `sealed` organizations. Namespaces: `reached`, the token acts for its account; `owned`;
-- `inside`, grants on packages that are not public apply or, if it is not reached, only roles on patterns;
-- `inheriting`, the role applies to every repository. listed: single packages, of listed_packages() or a workflow.
-- everything: a site administrator's list.
CREATE TYPE read_scope AS (account_id bigint, role integer, internal boolean, sealed bigint[], reached bigint[],
	owned bigint[], inside bigint[], teams bigint[], inheriting bigint[], repositories bigint[], listed bigint[],
	everything boolean);

-- The filters for a page of the audit log; NULL matches all. action: a full name, or a category that ends in a dot. The
-- page starts after `past`. `until` is exclusive. tag: also matches the deletion of its version. tokens: events caused
-- with one of them.
CREATE TYPE audit_wish AS (namespace_id bigint, package_id bigint, actor_id bigint, repository_id bigint,
	action text, since timestamptz, until timestamptz, past bigint, ascending boolean, tag text,
	tokens bigint[]);

-- The digests of the blobs whose content decides whether a manifest is an image (trust/manifest_classes.sql).
CREATE TYPE inspection AS (manifest_id bigint, package_id bigint, config text, layer text);

-- Refers to one copy of a document in vex_document.
CREATE TYPE vex_copy AS (manifest_id bigint, hash bytea, retracts boolean, pushed_at timestamptz);

-- A row of security_summaries(). counts: the vulnerabilities by severity, critical ones first.
CREATE TYPE package_summary AS (package_id bigint, counts integer[], images integer, scanned integer, signed integer,
	refused integer, violating integer, running integer, in_use integer, critical_in_use integer, truncated boolean,
	changed boolean);
