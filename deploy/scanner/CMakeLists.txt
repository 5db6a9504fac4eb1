# The scanner. Like the client, it compiles the files of proto/ that it uses, because packhouse_base needs libevent and ZeroMQ.
set(shared base/address.c base/cidr.c base/crc32c.c base/peer_key.c base/sandbox.c json/image_keys.c
	model/digest.c model/hasher.c model/media.c
	model/sha256/lanes.c model/sha256/pair.c settings/args.c settings/check.c settings/forms.c settings/forms_bucket.c
	settings/confine.c settings/load.c settings/log_limit.c settings/process.c settings/settings.c)
list(TRANSFORM shared PREPEND ${PROJECT_SOURCE_DIR}/proto/)
packhouse_program(packhouse-scanner main.c LINK packhouse_scanner)
packhouse_library(packhouse_scanner . ${shared} LINK packhouse_client_syntax PkgConfig::CRYPTO PkgConfig::ISAL)
