if(PACKHOUSE_FUZZ)
	# No target hashes several streams at once, and optimizing this file with sanitizers takes nine seconds per library.
	set_source_files_properties(${PROJECT_SOURCE_DIR}/proto/model/sha256/lanes.c
		TARGET_DIRECTORY packhouse_model packhouse_scanner PROPERTIES COMPILE_OPTIONS -O0)
endif()

# One line a fuzzer: packhouse_fuzz_target(NAME FILE… LINK TARGET…); its first inputs are in corpus/NAME.
packhouse_fuzz_target(auth_header fuzz_auth_header.c LINK packhouse_gateway_text)
packhouse_fuzz_target(bearer fuzz_bearer.c LINK packhouse_gateway_text)
packhouse_fuzz_target(jwt fuzz_jwt.c LINK packhouse_gateway_text)
packhouse_fuzz_target(manifest fuzz_manifest.c LINK packhouse_gateway_text)
packhouse_fuzz_target(listing fuzz_listing.c ../../gateway/remote/cache/listing.c LINK packhouse_gateway_text)
packhouse_fuzz_target(labels fuzz_labels.c LINK packhouse_gateway_text)
packhouse_fuzz_target(range fuzz_range.c LINK packhouse_gateway_text)
packhouse_fuzz_target(wire fuzz_wire.c LINK packhouse_wire)
packhouse_fuzz_target(stream fuzz_stream.c LINK packhouse_wire)
packhouse_fuzz_target(http_head fuzz_http_head.c LINK packhouse_gateway_text)
packhouse_fuzz_target(http_body fuzz_http_body.c LINK packhouse_gateway_text)
packhouse_fuzz_target(http2 fuzz_http2.c LINK packhouse_http)
packhouse_fuzz_target(proxy fuzz_proxy.c LINK packhouse_gateway_text)
packhouse_fuzz_target(etag fuzz_etag.c LINK packhouse_gateway_text)
packhouse_fuzz_target(upstream fuzz_upstream.c ../../gateway/upstream/url.c
	../../gateway/upstream/page.c LINK packhouse_model packhouse_gateway_text)
packhouse_fuzz_target(graphql fuzz_graphql.c LINK packhouse_gateway_text)
packhouse_fuzz_target(cursor fuzz_cursor.c LINK packhouse_gateway_text)
packhouse_fuzz_target(search_text fuzz_search_text.c LINK packhouse_gateway_text)
packhouse_fuzz_target(totp fuzz_totp.c LINK packhouse_gateway_text)
packhouse_fuzz_target(secret_words fuzz_secret_words.c LINK packhouse_gateway_text)
packhouse_fuzz_target(json_repair fuzz_json_repair.c ${PROJECT_SOURCE_DIR}/metadb/forges/client/json_repair.c
	LINK packhouse_base PkgConfig::JANSSON)
packhouse_fuzz_target(names fuzz_names.c LINK packhouse_gateway_text)
packhouse_fuzz_target(secret_cipher fuzz_secret_cipher.c LINK packhouse_model)
packhouse_fuzz_target(source_url fuzz_source_url.c LINK packhouse_model)
packhouse_fuzz_target(version_order fuzz_version_order.c LINK packhouse_model)
packhouse_fuzz_target(duration fuzz_duration.c LINK packhouse_base)
packhouse_fuzz_target(rfc3339 fuzz_rfc3339.c LINK packhouse_base)
packhouse_fuzz_target(plain_text fuzz_plain_text.c LINK packhouse_base)
packhouse_fuzz_target(outgoing fuzz_outgoing.c LINK packhouse_outgoing)
packhouse_fuzz_target(bucket fuzz_bucket.c LINK packhouse_bucket)
packhouse_fuzz_target(verify_images fuzz_verify_images.c ../../metadb/cli/verify_images.c
	LINK packhouse_model PkgConfig::JANSSON)
packhouse_fuzz_target(yaml fuzz_yaml.c LINK packhouse_client_document)
packhouse_fuzz_target(import fuzz_import.c LINK packhouse_client_syntax)
packhouse_fuzz_target(client fuzz_client.c LINK packhouse_client_syntax)
packhouse_fuzz_target(layer fuzz_layer.c ../../gateway/transfer/layer_read.c ../../gateway/text/decompress.c
	../../gateway/text/file_diff.c
	LINK packhouse_gateway_text PkgConfig::ARCHIVE PkgConfig::ZSTD)
packhouse_fuzz_target(markdown fuzz_markdown.c ../../gateway/text/markdown.c
	LINK packhouse_base PkgConfig::CMARK)
packhouse_fuzz_target(marker fuzz_marker.c ../../metadb/transfer/marker_text.c LINK packhouse_base PkgConfig::JANSSON)
packhouse_fuzz_target(tool_output fuzz_tool_output.c LINK packhouse_scanner)
packhouse_fuzz_target(attestation fuzz_attestation.c LINK packhouse_scanner)
packhouse_fuzz_target(scan_result fuzz_scan_result.c ../../gateway/api/scanner/result.c LINK packhouse_gateway_text)
packhouse_fuzz_target(policy_document fuzz_policy_document.c ../../gateway/api/trust/policy_document.c
	LINK packhouse_gateway_text)
packhouse_fuzz_target(retention_rules fuzz_retention_rules.c ../../metadb/retention/rules.c
	LINK packhouse_model PkgConfig::JANSSON)
packhouse_fuzz_target(chat fuzz_chat.c LINK packhouse_chat)
packhouse_fuzz_target(problem_detail fuzz_problem_detail.c LINK packhouse_detail)
packhouse_fuzz_target(directory fuzz_directory.c LINK packhouse_directory)
packhouse_fuzz_target(read_urls fuzz_read_urls.c ../../metadb/pg/url.c LINK packhouse_base PkgConfig::PQ)
