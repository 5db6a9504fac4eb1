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
	http net/tls.c net/tls_files.c net/tls_socket.c net/transport_plain.c net/transport_tls.c
	LINK packhouse_base ${LLHTTP_LIBRARY} PkgConfig::NGHTTP2 PkgConfig::SSL PkgConfig::CRYPTO)

# The texts that requests and answers consist of, and matching them: pure functions.
packhouse_library(packhouse_gateway_text
	api/cursor.c api/packages/search_text.c api/page_links.c
	api/site/audit_phrase.c api/site/graphql.c
	auth/auth_header.c auth/bearer.c auth/bearer_cache.c auth/rate_table.c auth/requirement.c
	net/client_net.c net/conn_counts.c
	identity/jwks.c identity/oidc_accounts.c identity/oidc_job.c identity/oidc_rules.c identity/password.c
	identity/sign_in_flow.c identity/totp.c identity/username.c
	registry/descriptor.c registry/download_table.c registry/labels.c registry/manifest.c registry/range.c
	request/forwarded.c request/route.c request/secret_words.c request/time.c
	text/archive_head.c text/etag.c text/gzip.c text/host.c text/json_print.c text/platform.c
	text/traceparent.c
	LINK packhouse_http packhouse_json packhouse_model packhouse_oidc PkgConfig::CRYPTO PkgConfig::JANSSON PkgConfig::ZLIB
		${ZXCVBN_LIBRARY})

# The description of /api/v3, with its fragments as a C array of the build folder.
set(openapi_c ${CMAKE_CURRENT_BINARY_DIR}/openapi_fragments.c)
packhouse_embed(${openapi_c} openapi *.json)
packhouse_library(packhouse_openapi openapi ${openapi_c} LINK packhouse_base PkgConfig::JANSSON)

# Scripts and styles of the web pages, likewise.
set(web_c ${CMAKE_CURRENT_BINARY_DIR}/web_assets.c)
packhouse_embed(${web_c} web *.js *.json *.css)

set(audit_c ${CMAKE_CURRENT_BINARY_DIR}/audit_texts.c)
packhouse_embed(${audit_c} api/site ../../web/text/*.json)

add_subdirectory(manual)

# From a request to its answer.
packhouse_library(packhouse_requests
	dispatch/dispatch.c
	request/cors.c request/immutable_tag.c request/head.c request/reply.c request/reply_error.c request/request.c request/request_body.c
	request/request_origin.c request/route_path.c
	LINK packhouse_gateway_text packhouse_manual_operations)

packhouse_program(packhouse-gateway . ${web_c} ${audit_c}
	LINK packhouse_requests packhouse_openapi packhouse_transfer packhouse_metadb packhouse_storage_client packhouse_bucket packhouse_outgoing
		packhouse_directory packhouse_forge_client packhouse_manual PkgConfig::CMARK PkgConfig::ARCHIVE PkgConfig::QRENCODE PkgConfig::ZSTD)
