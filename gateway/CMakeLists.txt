if(NOT LLHTTP_LIBRARY)
	set(LLHTTP_LIBRARY llhttp)
	add_library(llhttp STATIC ${LLHTTP_SOURCES}/llhttp.c ${LLHTTP_SOURCES}/api.c ${LLHTTP_SOURCES}/http.c)
	target_include_directories(llhttp SYSTEM PUBLIC ${LLHTTP_SOURCES}/../include/llhttp ${LLHTTP_SOURCES}/../include)
	target_compile_options(llhttp PRIVATE -w)
	set_target_properties(llhttp PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
	install(FILES ${LLHTTP_SOURCES}/../doc/node-llhttp/copyright DESTINATION share/doc/packhouse
		RENAME copyright.llhttp OPTIONAL)
endif()

# HTTP and nothing above it; unit tests and fuzzers use it alone.
packhouse_library(packhouse_http
	http/body.c http/conn.c http/conn_io.c http/head.c http/http2_conn.c http/http2_flood.c http/http2_head.c
	http/http2_inbox.c http/http2_out.c http/http2_session.c http/http2_stream.c http/print.c http/server.c
	http/uri.c
	net/tls.c net/tls_files.c net/tls_socket.c net/transport_plain.c net/transport_tls.c
	LINK packhouse_base ${LLHTTP_LIBRARY} PkgConfig::NGHTTP2 PkgConfig::SSL PkgConfig::CRYPTO)

# The texts that requests and answers consist of, and matching them: pure functions.
packhouse_library(packhouse_gateway_text
	api/cursor.c api/page_links.c
	api/site/audit_phrase.c api/site/graphql.c
	auth/auth_header.c auth/bearer.c auth/bearer_cache.c auth/rate_table.c auth/requirement.c
	net/client_net.c net/conn_counts.c
	oidc/jwks.c oidc/oidc_accounts.c oidc/oidc_job.c oidc/oidc_rules.c oidc/password.c oidc/sign_in_flow.c
	oidc/username.c
	registry/descriptor.c registry/download_table.c registry/labels.c registry/manifest.c registry/range.c
	request/forwarded.c request/route.c request/secret_words.c request/time.c
	text/archive_head.c text/etag.c text/gzip.c text/host.c text/json_print.c text/platform.c
	text/traceparent.c
	LINK packhouse_http packhouse_json packhouse_model packhouse_oidc PkgConfig::CRYPTO PkgConfig::JANSSON PkgConfig::ZLIB)

# The description of /api/v3, with its fragments as a C array of the build folder.
set(openapi_c ${CMAKE_CURRENT_BINARY_DIR}/openapi_fragments.c)
file(GLOB openapi_json CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/openapi/*.json)
add_custom_command(OUTPUT ${openapi_c}
	COMMAND ${CMAKE_COMMAND} -DOUT=${openapi_c} -DDIR=${CMAKE_CURRENT_SOURCE_DIR}/openapi
		-P ${CMAKE_CURRENT_SOURCE_DIR}/openapi/embed.cmake
	DEPENDS ${openapi_json} openapi/embed.cmake ${PROJECT_SOURCE_DIR}/deploy/packaging/cmake/embed.cmake
	VERBATIM)
packhouse_library(packhouse_openapi
	openapi/openapi.c openapi/params.c openapi/params_typos.c openapi/params_value.c
	${openapi_c}
	LINK packhouse_base PkgConfig::JANSSON)

# Scripts and styles of the web pages, likewise.
set(web_c ${CMAKE_CURRENT_BINARY_DIR}/web_assets.c)
file(GLOB web_files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/web/site/*
	${CMAKE_CURRENT_SOURCE_DIR}/web/style/* ${CMAKE_CURRENT_SOURCE_DIR}/web/text/*)
add_custom_command(OUTPUT ${web_c}
	COMMAND ${CMAKE_COMMAND} -DOUT=${web_c} -DDIR=${CMAKE_CURRENT_SOURCE_DIR}/web
		-P ${CMAKE_CURRENT_SOURCE_DIR}/web/embed.cmake
	DEPENDS ${web_files} web/embed.cmake web/asset_table.cmake ${PROJECT_SOURCE_DIR}/deploy/packaging/cmake/embed.cmake
	VERBATIM)

add_subdirectory(manual)

# From a request to its answer.
packhouse_library(packhouse_requests
	dispatch.c
	request/cors.c request/immutable_tag.c request/head.c request/reply.c request/reply_error.c request/request.c request/request_body.c
	request/request_origin.c request/route_path.c
	LINK packhouse_gateway_text packhouse_manual_operations)

packhouse_program(packhouse-gateway
	main.c check_settings.c parent.c parent_certificate.c parent_probe.c parent_handover.c handover.c channel.c worker_process.c
	symptoms.c
	conn_limit.c bad_copy_reports.c dry_run.c dry_run_sequence.c config_routes.c route_table.c
	api/changes.c api/kept.c api/object.c api/owner.c api/page.c api/query.c api/slots.c api/urls.c api/viewer.c
	api/accounts/account.c api/accounts/account_json.c api/accounts/account_list.c api/accounts/avatar.c
	api/dashboard/dashboard.c
	api/accounts/membership.c api/accounts/org.c api/accounts/usage.c
	api/contents/config.c api/contents/contents.c api/contents/file_changes.c api/contents/files.c
	api/contents/tag_history.c api/copy/copy.c
	api/tokens/group_mapping.c api/delegations/delegation.c api/hooks/hook.c
	api/packages/access.c api/packages/access_list.c api/packages/deleted_package.c api/packages/download.c
	api/packages/explain.c api/packages/explain_text.c api/packages/package.c api/packages/package_alias.c
	api/packages/package_role.c
	api/packages/package_delete.c api/packages/package_get.c api/packages/package_filter.c api/packages/package_list.c
	api/packages/package_query.c api/packages/package_settings.c api/packages/settings.c api/packages/tag.c api/packages/tag_list.c
	api/packages/version.c api/packages/version_bulk.c api/packages/version_delete.c api/packages/version_list.c
	api/packages/viewer.c
	api/repositories/collaborator.c api/repositories/readme.c api/repositories/repository.c
	api/repositories/repository_list.c
	api/retention/document.c api/retention/hold.c api/retention/hold_cluster.c api/retention/preview.c api/retention/quota.c
	api/retention/retention.c api/retention/scope.c
	api/scanner/job.c api/scanner/result.c api/scanner/scanner.c
	api/trust/inventory.c api/trust/policy.c api/trust/policy_document.c api/trust/report.c api/trust/security.c api/trust/signer.c
	api/teams/invitation.c
	api/teams/team.c api/teams/team_change.c api/teams/team_member.c api/teams/team_package.c api/teams/team_repository.c
	api/site/admin.c api/site/audit.c api/site/base.c api/site/graphql_post.c api/site/markdown_post.c
	api/site/meta.c api/site/modes.c api/site/problems.c api/site/sites.c
	api/site/managed_objects.c api/site/operations.c
	api/site/bucket_blobs.c api/site/openapi.c api/site/storage.c api/site/storage_changes.c api/site/user_admin.c
	api/tokens/admin_token.c api/tokens/identity.c api/tokens/issuer.c api/tokens/issuer_sign_in.c
	api/device/device_login.c api/tokens/directory.c api/tokens/directory_sign_in.c
	api/tokens/identity_request.c api/tokens/password_work.c api/tokens/sign_in_policy.c
	api/tokens/login_oidc.c api/tokens/oidc.c api/tokens/repository_token.c api/tokens/robot.c
	api/tokens/session.c api/tokens/session_state.c api/tokens/sso.c api/tokens/token.c api/tokens/user_token.c
	auth/auth.c auth/auth_cached.c auth/auth_caller.c auth/auth_credential.c auth/auth_package.c
	auth/auth_refusal.c auth/auth_repository.c auth/auth_denial_reason.c auth/modes.c auth/moved.c auth/rate_limit.c
	auth/pull_policy.c auth/redirect.c
	auth/session.c
	net/listen.c
	oidc/issuer_description.c oidc/issuer_keys.c oidc/workload.c oidc/oidc_client.c
	registry/download_counter.c registry/manifest_record.c registry/mount.c registry/precondition.c
	registry/quota.c
	registry/v2_base.c registry/v2_blob.c registry/v2_catalog.c registry/v2_delete.c registry/v2_manifest.c
	registry/v2_referrers.c registry/v2_tag.c registry/v2_token.c registry/v2_upload.c
	request/json.c request/page.c request/params.c
	api/remotes/fields.c api/remotes/imports.c api/remotes/mirrors.c api/remotes/remote.c
	remote/blob_download.c remote/complete.c remote/fill.c remote/fill_transfer.c remote/fill_window.c
	remote/manifest_store.c remote/mirror.c remote/runner.c
	remote/cache/blob.c remote/cache/blob_follow.c remote/cache/blob_miss.c remote/cache/blob_relay.c
	remote/cache/cache.c remote/cache/listing.c remote/cache/lookup.c remote/cache/manifests.c remote/cache/referrers.c
	remote/cache/attachments.c remote/cache/policy.c remote/cache/previous.c remote/cache/tags.c
	remote/rules/common.c remote/rules/copy.c remote/rules/import.c remote/rules/local.c remote/rules/peer.c
	remote/rules/peer_blob.c remote/rules/peer_list.c remote/rules/peer_upload.c remote/rules/revoke.c
	remote/rules/rule.c remote/rules/signature.c
	remote/rules/import_compare.c remote/rules/import_list.c remote/rules/order.c remote/rules/tag.c
	remote/rules/export.c
	upstream/connection_test.c upstream/credentials.c upstream/exchange.c upstream/headers.c upstream/session.c
	upstream/list.c upstream/page.c
	upstream/backoff.c upstream/slots.c upstream/token_cache.c upstream/upstream.c upstream/url.c
	transfer/blob_cache.c transfer/blob_read.c transfer/config_read.c transfer/inspect.c transfer/rehash.c
	transfer/object_read.c transfer/object_share.c transfer/object_usage.c registry/redirect.c
	transfer/bucket_faults.c transfer/object_check.c
	transfer/adopt.c transfer/layer_read.c transfer/upload_object.c transfer/upload_stream.c text/decompress.c
	text/file_diff.c text/markdown.c web/asset.c web/message.c web/page.c ${web_c}
	LINK packhouse_requests packhouse_openapi packhouse_transfer packhouse_metadb packhouse_storage_client packhouse_bucket packhouse_outgoing
		packhouse_directory packhouse_manual PkgConfig::CMARK PkgConfig::ARCHIVE PkgConfig::ZSTD)
