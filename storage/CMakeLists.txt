# The storage engine, without network or event loop.
packhouse_library(packhouse_chunkstore chunkstore LINK packhouse_base packhouse_model PkgConfig::LMDB)

# The client of the storage cluster, for gateway workers and keepers.
packhouse_library(packhouse_storage_client client LINK packhouse_wire)

# The client of an S3-compatible bucket, for gateway workers and keepers.
packhouse_library(packhouse_bucket bucket
	LINK packhouse_outgoing packhouse_json packhouse_model PkgConfig::EXPAT PkgConfig::CRYPTO)

# The storage daemon.
packhouse_program(packhouse-storage daemon LINK packhouse_chunkstore packhouse_wire)
