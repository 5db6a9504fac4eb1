-- All triggers, grouped by purpose. Only pg_restore runs with an empty search_path; triggers use that to skip their
-- checks for restored rows.

-- Name reservations, and the denormalized columns that scans use.
CREATE OR REPLACE TRIGGER package_home BEFORE INSERT OR UPDATE OF namespace_id ON package
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION package_home();
CREATE OR REPLACE TRIGGER package_grant_name BEFORE INSERT ON package_grant
FOR EACH ROW EXECUTE FUNCTION package_grant_name();
CREATE OR REPLACE TRIGGER package_team_name BEFORE INSERT ON package_team
FOR EACH ROW EXECUTE FUNCTION package_grant_name();
CREATE OR REPLACE TRIGGER repository_source_owner BEFORE INSERT ON repository_source
FOR EACH ROW EXECUTE FUNCTION repository_source_owner();
CREATE OR REPLACE TRIGGER package_name_free_new AFTER INSERT ON package
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION package_name_free();
CREATE OR REPLACE TRIGGER package_name_free_again AFTER UPDATE OF deleted_at ON package
FOR EACH ROW WHEN (NEW.deleted_at IS NULL AND OLD.deleted_at IS NOT NULL)
EXECUTE FUNCTION package_name_free();
CREATE OR REPLACE TRIGGER repository_named AFTER INSERT ON repository
FOR EACH ROW EXECUTE FUNCTION repository_named();
CREATE OR REPLACE TRIGGER repository_renamed AFTER UPDATE OF owner_id, name ON repository
FOR EACH ROW WHEN ((OLD.owner_id, lower(OLD.name)) IS DISTINCT FROM (NEW.owner_id, lower(NEW.name)))
EXECUTE FUNCTION repository_named();
CREATE OR REPLACE TRIGGER repository_forgotten AFTER UPDATE OF deleted_at ON repository
FOR EACH ROW WHEN (NEW.deleted_at IS NOT NULL AND OLD.deleted_at IS NULL) EXECUTE FUNCTION repository_forgotten();
CREATE OR REPLACE TRIGGER package_public AFTER INSERT OR UPDATE OF visibility, published_at, namespace_id ON package
FOR EACH ROW WHEN (NEW.visibility = :VISIBILITY_PUBLIC AND NEW.published_at IS NOT NULL
	AND current_setting('search_path') <> '')
EXECUTE FUNCTION public_login_note();
CREATE OR REPLACE TRIGGER package_opens AFTER INSERT OR UPDATE OF visibility, published_at, deleted_at,
	namespace_id ON package
FOR EACH ROW WHEN (NEW.visibility > :VISIBILITY_PRIVATE AND NEW.published_at IS NOT NULL AND NEW.deleted_at IS NULL)
EXECUTE FUNCTION namespace_opens();
CREATE OR REPLACE TRIGGER package_words AFTER UPDATE OF name, namespace_id, description,
	published_at, deleted_at, visibility ON package
FOR EACH ROW WHEN ((OLD.name, OLD.namespace_id, OLD.description, OLD.published_at, OLD.deleted_at, OLD.visibility)
	IS DISTINCT FROM (NEW.name, NEW.namespace_id, NEW.description, NEW.published_at, NEW.deleted_at,
		NEW.visibility))
EXECUTE FUNCTION package_words();

-- Former names, for the audit log.
CREATE OR REPLACE TRIGGER name_ends AFTER UPDATE OF login ON account FOR EACH ROW
WHEN (OLD.login <> NEW.login AND OLD.kind <> :ACCOUNT_ROBOT) EXECUTE FUNCTION name_ends('login');
CREATE OR REPLACE TRIGGER name_ends AFTER UPDATE OF name, namespace_id ON package FOR EACH ROW
WHEN ((OLD.name, OLD.namespace_id) <> (NEW.name, NEW.namespace_id)) EXECUTE FUNCTION name_ends('name', 'namespace_id');
CREATE OR REPLACE TRIGGER name_ends AFTER UPDATE OF name, owner_id ON repository FOR EACH ROW
WHEN ((OLD.name, OLD.owner_id) <> (NEW.name, NEW.owner_id)) EXECUTE FUNCTION name_ends('name', 'owner_id');
CREATE OR REPLACE TRIGGER name_ends AFTER UPDATE OF name OR DELETE ON team FOR EACH ROW
EXECUTE FUNCTION name_ends('name', 'organization_id');
CREATE OR REPLACE TRIGGER name_ends AFTER UPDATE OF url OR DELETE ON issuer FOR EACH ROW
EXECUTE FUNCTION name_ends('url');

-- Links of packages to repositories.
CREATE OR REPLACE TRIGGER package_link_new BEFORE INSERT ON package
FOR EACH ROW WHEN (NEW.repository_id IS NOT NULL AND current_setting('search_path') <> '')
EXECUTE FUNCTION package_link_there();
CREATE OR REPLACE TRIGGER package_link_changed BEFORE UPDATE OF repository_id ON package
FOR EACH ROW WHEN (NEW.repository_id IS NOT NULL AND NEW.repository_id IS DISTINCT FROM OLD.repository_id)
EXECUTE FUNCTION package_link_there();
CREATE OR REPLACE TRIGGER package_unlinked BEFORE UPDATE OF repository_id ON package
FOR EACH ROW WHEN (OLD.repository_id IS NOT NULL AND NEW.repository_id IS NULL)
EXECUTE FUNCTION package_unlinked();

-- Relations between versions, and the rows that are deleted and restored with them.
CREATE OR REPLACE TRIGGER child_restored AFTER UPDATE OF deleted_at ON manifest
FOR EACH ROW WHEN (OLD.deleted_at IS NOT NULL AND NEW.deleted_at IS NULL) EXECUTE FUNCTION child_arrived();
CREATE OR REPLACE TRIGGER tags_are_back AFTER UPDATE OF deleted_at, deferred_at ON manifest FOR EACH ROW
WHEN (coalesce(OLD.deleted_at, OLD.deferred_at) IS NOT NULL AND coalesce(NEW.deleted_at, NEW.deferred_at) IS NULL
	AND array_to_string(OLD.deleted_tags, ' ') LIKE '%sha%.%')
EXECUTE FUNCTION version_is_back();
CREATE OR REPLACE TRIGGER version_comes_back AFTER UPDATE OF deleted_at, deferred_at ON manifest
FOR EACH ROW WHEN (NEW.deleted_at IS NULL AND NEW.deferred_at IS NULL
	AND (OLD.deleted_at IS NOT NULL OR OLD.deferred_at IS NOT NULL))
EXECUTE FUNCTION version_comes_back();
CREATE OR REPLACE TRIGGER hold_removed AFTER DELETE ON retention_hold FOR EACH ROW WHEN (OLD.cluster <> 'restored')
EXECUTE FUNCTION hold_removed();
CREATE OR REPLACE TRIGGER tag_moved AFTER UPDATE OF manifest_id ON tag FOR EACH ROW EXECUTE FUNCTION tag_moved();
CREATE OR REPLACE TRIGGER tag_commits_added AFTER INSERT ON tag FOR EACH ROW
WHEN (NOT NEW.aside AND NEW.name ~ '[0-9a-fA-F]{7}' AND current_setting('search_path') <> '')
EXECUTE FUNCTION tag_commits_changed();
CREATE OR REPLACE TRIGGER tag_commits_removed AFTER DELETE ON tag FOR EACH ROW
WHEN (OLD.name ~ '[0-9a-fA-F]{7}') EXECUTE FUNCTION tag_commits_changed();
CREATE OR REPLACE TRIGGER manifest_downloads AFTER DELETE ON manifest REFERENCING OLD TABLE AS gone
FOR EACH STATEMENT EXECUTE FUNCTION downloads_forget();
CREATE OR REPLACE TRIGGER manifest_blobs_go AFTER DELETE ON manifest REFERENCING OLD TABLE AS gone
FOR EACH STATEMENT EXECUTE FUNCTION manifest_blobs_go();
CREATE OR REPLACE TRIGGER still_needed AFTER DELETE ON package_blob REFERENCING OLD TABLE AS gone
FOR EACH STATEMENT EXECUTE FUNCTION still_needed();
CREATE OR REPLACE TRIGGER still_needed AFTER DELETE ON manifest REFERENCING OLD TABLE AS gone
FOR EACH STATEMENT EXECUTE FUNCTION still_needed();
CREATE OR REPLACE TRIGGER still_needed AFTER DELETE ON blob REFERENCING OLD TABLE AS gone
FOR EACH STATEMENT EXECUTE FUNCTION still_needed();
CREATE OR REPLACE TRIGGER still_needed AFTER DELETE ON instance REFERENCING OLD TABLE AS gone
FOR EACH STATEMENT EXECUTE FUNCTION still_needed();

-- account.cache_id, which authorization reads.
CREATE OR REPLACE TRIGGER remote_cache_changed AFTER INSERT OR DELETE ON remote
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION remote_cache_changed();

-- Pull policies and verdicts.
CREATE OR REPLACE TRIGGER package_guard BEFORE INSERT OR UPDATE OF namespace_id, name, deleted_at ON package
FOR EACH ROW WHEN (NEW.deleted_at IS NULL AND current_setting('search_path') <> '') EXECUTE FUNCTION package_guard();
CREATE OR REPLACE TRIGGER package_trust_changed AFTER UPDATE OF namespace_id, name, repository_id, deleted_at ON package
FOR EACH ROW WHEN (NEW.deleted_at IS NULL AND (OLD.namespace_id, OLD.name, OLD.repository_id, OLD.deleted_at)
	IS DISTINCT FROM (NEW.namespace_id, NEW.name, NEW.repository_id, NEW.deleted_at))
EXECUTE FUNCTION package_trust_changed();
CREATE OR REPLACE TRIGGER version_trust_changed BEFORE UPDATE OF deleted_at ON manifest
FOR EACH ROW WHEN ((OLD.deleted_at IS NULL) <> (NEW.deleted_at IS NULL)) EXECUTE FUNCTION version_trust_changed();
CREATE OR REPLACE TRIGGER vex_record AFTER UPDATE OF vex ON version_attachment
FOR EACH ROW WHEN (OLD.vex IS NOT NULL OR NEW.vex IS NOT NULL) EXECUTE FUNCTION vex_record();
CREATE OR REPLACE TRIGGER vex_detach AFTER DELETE ON version_attachment
FOR EACH ROW WHEN (OLD.vex IS NOT NULL) EXECUTE FUNCTION vex_record();
CREATE OR REPLACE TRIGGER trust_forget AFTER DELETE ON manifest REFERENCING OLD TABLE AS gone
FOR EACH STATEMENT EXECUTE FUNCTION trust_forget();
CREATE OR REPLACE TRIGGER trust_forget AFTER UPDATE OF emptied ON package
FOR EACH ROW WHEN (NEW.emptied AND NOT OLD.emptied) EXECUTE FUNCTION package_trust_forget();
CREATE OR REPLACE TRIGGER trust_forget AFTER UPDATE OF deleted_at ON account
FOR EACH ROW WHEN (NEW.deleted_at IS NOT NULL AND OLD.deleted_at IS NULL) EXECUTE FUNCTION account_trust_forget();
CREATE OR REPLACE TRIGGER security_hold_placed AFTER INSERT OR DELETE ON retention_hold
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION security_hold_changed();
CREATE OR REPLACE TRIGGER security_hold_changed AFTER UPDATE ON retention_hold
FOR EACH ROW WHEN (OLD.since IS DISTINCT FROM NEW.since OR NEW.until < OLD.until)
EXECUTE FUNCTION security_hold_changed();
CREATE OR REPLACE TRIGGER security_pull_changed AFTER INSERT OR UPDATE OF last_at ON download_version
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION security_pull_changed();
CREATE OR REPLACE TRIGGER security_pull_changed AFTER INSERT OR UPDATE OF last_at ON download_check
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION security_pull_changed();
CREATE OR REPLACE TRIGGER managed_objects_forget AFTER UPDATE OF deleted_at ON account
FOR EACH ROW WHEN (NEW.deleted_at IS NOT NULL AND OLD.deleted_at IS NULL) EXECUTE FUNCTION managed_objects_forget();

-- Immutable tags.
CREATE OR REPLACE TRIGGER tag_stays BEFORE UPDATE OF manifest_id ON tag
FOR EACH ROW WHEN (NEW.manifest_id <> OLD.manifest_id) EXECUTE FUNCTION tag_stays();
CREATE OR REPLACE TRIGGER tag_is_there BEFORE DELETE ON tag FOR EACH ROW EXECUTE FUNCTION tag_stays();

-- Password links, sessions and elevation end when the status of an account changes.
CREATE OR REPLACE TRIGGER account_status_changed
AFTER UPDATE OF site_admin, auditor, suspended_at, deleted_at ON account
FOR EACH ROW WHEN (NEW.kind = :ACCOUNT_USER AND (OLD.site_admin, OLD.auditor, OLD.suspended_at, OLD.deleted_at)
	IS DISTINCT FROM (NEW.site_admin, NEW.auditor, NEW.suspended_at, NEW.deleted_at))
EXECUTE FUNCTION account_status_changed();

-- Two-factor sign-in.
CREATE OR REPLACE TRIGGER two_factor AFTER INSERT ON session
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION two_factor_check_session();
CREATE OR REPLACE TRIGGER two_factor AFTER UPDATE OF elevated_until ON token
FOR EACH ROW WHEN (NEW.elevated_until > greatest(OLD.elevated_until, now()))
EXECUTE FUNCTION two_factor_check_elevation();
CREATE OR REPLACE TRIGGER two_factor AFTER UPDATE OF site_admin, auditor, deleted_at ON account
FOR EACH ROW WHEN (NEW.kind = :ACCOUNT_USER) EXECUTE FUNCTION two_factor_account_changed();

-- Gateways cache the logins of the organizations that serve mirrors.
CREATE OR REPLACE TRIGGER mirror_account_changed AFTER UPDATE OF login, deleted_at ON account
FOR EACH ROW WHEN (NEW.kind = :ACCOUNT_ORGANIZATION) EXECUTE FUNCTION mirror_account_changed();

-- Queue recounts of usage_sum, and changes of manifest_sum.
CREATE OR REPLACE TRIGGER usage_due_account BEFORE INSERT ON usage_due
FOR EACH ROW WHEN (NEW.namespace_id = 0 AND current_setting('search_path') <> '') EXECUTE FUNCTION usage_due_account();
CREATE OR REPLACE TRIGGER usage_version_new AFTER INSERT ON manifest FOR EACH ROW
WHEN (NEW.deleted_at IS NULL AND current_setting('search_path') <> '') EXECUTE FUNCTION usage_version_changed();
CREATE OR REPLACE TRIGGER usage_version_changed AFTER UPDATE OF deleted_at ON manifest
FOR EACH ROW WHEN ((OLD.deleted_at IS NULL) <> (NEW.deleted_at IS NULL)) EXECUTE FUNCTION usage_version_changed();
CREATE OR REPLACE TRIGGER usage_package_changed AFTER UPDATE OF deleted_at, namespace_id ON package
FOR EACH ROW WHEN ((OLD.deleted_at IS NULL, OLD.namespace_id)
	IS DISTINCT FROM (NEW.deleted_at IS NULL, NEW.namespace_id))
EXECUTE FUNCTION usage_package_changed();

CREATE OR REPLACE TRIGGER ci_distrust AFTER DELETE ON github_organization
FOR EACH ROW EXECUTE FUNCTION github_ci_distrust();

-- Record permission changes in rights_change. Gateways cache only results for a valid token within its limits, and a
-- live package under its current name. Creating a token, name, account or limit therefore invalidates nothing, nor does
-- extending a token's lifetime.
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE ON token FOR EACH ROW
WHEN ((OLD.account_id, OLD.hash, OLD.kind, OLD.scopes, OLD.revoked_at, OLD.repository_id, OLD.limited, OLD.creator_id)
	IS DISTINCT FROM (NEW.account_id, NEW.hash, NEW.kind, NEW.scopes, NEW.revoked_at,
		NEW.repository_id, NEW.limited, NEW.creator_id)
	OR coalesce(NEW.expires_at, 'infinity') < coalesce(OLD.expires_at, 'infinity'))
EXECUTE FUNCTION token_rights_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE ON package FOR EACH ROW
WHEN ((OLD.namespace_id, OLD.name, OLD.visibility, OLD.published_at, OLD.publisher_id, OLD.inherits, OLD.repository_id,
	OLD.deleted_at)
	IS DISTINCT FROM (NEW.namespace_id, NEW.name, NEW.visibility, NEW.published_at, NEW.publisher_id, NEW.inherits,
	NEW.repository_id, NEW.deleted_at))
EXECUTE FUNCTION package_rights_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE ON account FOR EACH ROW
WHEN ((OLD.kind, OLD.login, OLD.site_admin, OLD.suspended_at, OLD.organization_id, OLD.sso_required, OLD.creators,
	OLD.base_role, OLD.deleted_at, OLD.cache_id, OLD.default_visibility, OLD.max_sign_in_age,
	OLD.max_token_lifetime, OLD.auditor)
	IS DISTINCT FROM (NEW.kind, NEW.login, NEW.site_admin, NEW.suspended_at, NEW.organization_id, NEW.sso_required,
	NEW.creators, NEW.base_role, NEW.deleted_at, NEW.cache_id, NEW.default_visibility, NEW.max_sign_in_age,
	NEW.max_token_lifetime, NEW.auditor))
EXECUTE FUNCTION subject_rights_changed('id');
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE ON remote FOR EACH ROW
WHEN (NEW.mode = :REMOTE_CACHE AND (OLD.version, OLD.default_path, OLD.team_id)
	IS DISTINCT FROM (NEW.version, NEW.default_path, NEW.team_id))
EXECUTE FUNCTION subject_rights_changed('account_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE ON repository FOR EACH ROW
WHEN ((OLD.owner_id, OLD.deleted_at) IS DISTINCT FROM (NEW.owner_id, NEW.deleted_at))
EXECUTE FUNCTION subject_rights_changed('owner_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON package_grant FOR EACH ROW
EXECUTE FUNCTION package_grants_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON package_team FOR EACH ROW
EXECUTE FUNCTION package_grants_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON package_role FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('organization_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON package_actions FOR EACH ROW
EXECUTE FUNCTION package_grants_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON package_codespace FOR EACH ROW
EXECUTE FUNCTION package_grants_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON membership FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('account_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON team_member FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('account_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE OR DELETE ON team_path FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('team_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON repository_grant FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('account_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON repository_team FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('team_id');
-- A new team has no members yet. The rows of a deleted one can no longer find its organization.
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE OF parent_id OR DELETE ON team FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('organization_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE OR DELETE ON token_limit FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('token_id');
-- Single sign-on authorizations.
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE OR DELETE ON token_sso FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('token_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON organization_sso FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('organization_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OF issuer_id, account_id OR DELETE ON account_identity
FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('account_id');
CREATE OR REPLACE TRIGGER sign_in_shortened AFTER UPDATE ON account_identity FOR EACH ROW
WHEN (OLD.ended_at IS NULL AND NEW.ended_at IS NOT NULL OR NEW.verified_at < OLD.verified_at
	OR NEW.last_used_at < OLD.last_used_at)
EXECUTE FUNCTION subject_rights_changed('account_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OF renewal_limit ON issuer_sign_in FOR EACH STATEMENT
EXECUTE FUNCTION rights_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OF renewal_limit ON directory_limit FOR EACH STATEMENT
EXECUTE FUNCTION rights_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE ON account_block FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('account_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE OF enabled OR DELETE ON issuer FOR EACH STATEMENT
EXECUTE FUNCTION rights_changed();
CREATE OR REPLACE TRIGGER issuer_disabled AFTER UPDATE OF enabled ON issuer FOR EACH ROW
WHEN (OLD.enabled AND NOT NEW.enabled) EXECUTE FUNCTION issuer_disabled();
CREATE OR REPLACE TRIGGER identity_linking BEFORE INSERT ON account_identity FOR EACH ROW
WHEN (NEW.issuer_id IS NOT NULL) EXECUTE FUNCTION identity_linking();
CREATE OR REPLACE TRIGGER identity_started AFTER INSERT OR UPDATE OF last_used_at ON account_identity FOR EACH ROW
WHEN (NEW.issuer_id IS NOT NULL AND coalesce(NEW.last_used_at, NEW.created_at) = now())
EXECUTE FUNCTION identity_started();
CREATE OR REPLACE TRIGGER sign_in_note AFTER INSERT ON session
FOR EACH ROW WHEN (current_setting('search_path') <> '') EXECUTE FUNCTION sign_in_note();
CREATE OR REPLACE TRIGGER identity_unlinked AFTER DELETE ON account_identity FOR EACH ROW
WHEN (OLD.issuer_id IS NOT NULL) EXECUTE FUNCTION identity_unlinked();
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE OF token_id, identity_id OR DELETE ON session FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('token_id');
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE ON sign_in_policy FOR EACH STATEMENT
EXECUTE FUNCTION rights_changed();
-- A migration may change the rules.
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE ON schema_version FOR EACH STATEMENT
EXECUTE FUNCTION rights_changed();
-- Registry modes and adoption, which can block any change.
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT OR UPDATE OR DELETE ON registry_mode FOR EACH STATEMENT
EXECUTE FUNCTION rights_changed();
CREATE OR REPLACE TRIGGER rights_changed AFTER UPDATE ON cluster FOR EACH ROW
WHEN ((OLD.behind, OLD.adopted_system, OLD.adopted_timeline, OLD.adopted_table)
	IS DISTINCT FROM (NEW.behind, NEW.adopted_system, NEW.adopted_timeline, NEW.adopted_table))
EXECUTE FUNCTION rights_changed();
CREATE OR REPLACE TRIGGER rights_gone AFTER DELETE ON token FOR EACH ROW EXECUTE FUNCTION token_rights_changed();
CREATE OR REPLACE TRIGGER rights_gone AFTER DELETE ON package FOR EACH ROW EXECUTE FUNCTION package_rights_changed();
CREATE OR REPLACE TRIGGER rights_gone AFTER DELETE ON account FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('id');
CREATE OR REPLACE TRIGGER rights_gone AFTER DELETE ON repository FOR EACH ROW
EXECUTE FUNCTION subject_rights_changed('owner_id');
-- One sign-in per issuer URL.
CREATE OR REPLACE TRIGGER sign_in_issuer_unique BEFORE INSERT ON issuer_sign_in FOR EACH ROW
EXECUTE FUNCTION sign_in_issuer_unique();
-- The queue of sign-in renewals. An insertion fills none, because it may be that of a restore, which has its own rows.
CREATE OR REPLACE TRIGGER renewal_settings_changed AFTER UPDATE OR DELETE ON issuer_sign_in FOR EACH ROW
EXECUTE FUNCTION renewal_settings_changed();
CREATE OR REPLACE TRIGGER issuer_enabled AFTER UPDATE OF enabled ON issuer FOR EACH ROW
WHEN (NEW.enabled AND NOT OLD.enabled) EXECUTE FUNCTION issuer_enabled();
-- Dormant grants that can no longer return.
CREATE OR REPLACE TRIGGER dormant_target_changed AFTER UPDATE OF namespace_id, inherits, visibility ON package
FOR EACH ROW EXECUTE FUNCTION dormant_target_changed();
CREATE OR REPLACE TRIGGER dormant_target_changed AFTER UPDATE OF owner_id, deleted_at ON repository FOR EACH ROW
EXECUTE FUNCTION dormant_target_changed();
-- The key list for storage daemons.
CREATE OR REPLACE TRIGGER keys_changed AFTER INSERT OR UPDATE OF kind OR DELETE ON peer_key FOR EACH ROW
EXECUTE FUNCTION keys_changed();
CREATE OR REPLACE TRIGGER keys_changed AFTER UPDATE OF key, next_key, retired_at ON node FOR EACH ROW
WHEN ((OLD.key, OLD.next_key, OLD.retired_at) IS DISTINCT FROM (NEW.key, NEW.next_key, NEW.retired_at))
EXECUTE FUNCTION keys_changed();
-- The list of nodes that gateways and keepers poll.
CREATE OR REPLACE TRIGGER nodes_changed
AFTER INSERT OR DELETE OR UPDATE OF uuid, name, zone, control, bulk, incarnation, key, state, retired_at ON node
FOR EACH ROW EXECUTE FUNCTION nodes_changed();

-- Blocks: inherited_blocks() and version_clearance().
CREATE OR REPLACE TRIGGER index_restored BEFORE UPDATE OF deleted_at ON manifest FOR EACH ROW
WHEN (NEW.kind = :MANIFEST_INDEX AND OLD.deleted_at IS NOT NULL AND NEW.deleted_at IS NULL)
EXECUTE FUNCTION index_restored();
CREATE OR REPLACE TRIGGER index_changed AFTER UPDATE OF deleted_at OR DELETE ON manifest FOR EACH ROW
WHEN (OLD.kind = :MANIFEST_INDEX) EXECUTE FUNCTION index_changed();
CREATE OR REPLACE TRIGGER index_entries_added AFTER INSERT ON manifest_child REFERENCING NEW TABLE AS added
FOR EACH STATEMENT EXECUTE FUNCTION index_entries_added();
CREATE OR REPLACE TRIGGER block_added AFTER INSERT OR DELETE ON digest_block FOR EACH STATEMENT
EXECUTE FUNCTION block_stamp_renew();
CREATE OR REPLACE TRIGGER block_owner_changed AFTER UPDATE OF namespace_id ON package FOR EACH ROW
WHEN (OLD.namespace_id <> NEW.namespace_id) EXECUTE FUNCTION block_stamp_renew();

-- Which blobs are served. Gateways remember the result with a cached authorization.
CREATE OR REPLACE TRIGGER version_withdraws_blobs AFTER UPDATE OF deleted_at ON manifest FOR EACH ROW
WHEN (OLD.deleted_at IS NULL AND NEW.deleted_at IS NOT NULL) EXECUTE FUNCTION version_withdraws_blobs();
CREATE OR REPLACE TRIGGER rights_changed AFTER INSERT ON digest_block FOR EACH STATEMENT
EXECUTE FUNCTION rights_changed();
