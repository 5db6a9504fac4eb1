-- Adds the CRC32C with which gateways verify pulls from the bucket.
ALTER TABLE object ADD COLUMN crc32c bigint;
