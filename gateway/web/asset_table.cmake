include(${CMAKE_CURRENT_LIST_DIR}/../../deploy/packaging/cmake/embed.cmake)

# write_asset_table(FILE PREFIX DIRECTORY NAME…): writes a C file that defines PREFIX_assets (asset.h) with the named files of
# the directory, uncompressed and gzipped.
function(write_asset_table out prefix work)
	execute_process(COMMAND gzip -9 -n -k ${ARGN} WORKING_DIRECTORY "${work}" COMMAND_ERROR_IS_FATAL ANY)
	set(number 0)
	foreach(name ${ARGN})
		embed_file(bodies ${prefix}_plain_${number} "${work}/${name}")
		embed_file(bodies ${prefix}_packed_${number} "${work}/${name}.gz")
		file(SIZE "${work}/${name}" plain_size)
		file(SIZE "${work}/${name}.gz" packed_size)
		file(SHA256 "${work}/${name}" hash)
		string(APPEND hashes "${name} ${hash}\n")
		string(APPEND rows "\t{\"${name}\", ${prefix}_plain_${number}, "
			"${prefix}_packed_${number}, ${plain_size}, ${packed_size}},\n")
		math(EXPR number "${number} + 1")
	endforeach()
	string(SHA256 hash "${hashes}")
	string(SUBSTRING "${hash}" 0 16 hash)
	file(WRITE "${out}" "#include \"gateway/web/asset.h\"\n\n${bodies}\n"
		"const struct web_asset ${prefix}_assets[] = {\n${rows}\t{0},\n};\n"
		"const char ${prefix}_assets_hash[] = \"${hash}\";\n")
endfunction()
