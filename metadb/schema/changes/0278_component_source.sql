-- outside a transaction
-- Indexes components by the name of their source package, for components_named().
DROP INDEX CONCURRENTLY IF EXISTS component_source;
CREATE INDEX CONCURRENTLY component_source ON component (lower(left(CASE type
	WHEN 'deb' THEN record #>> '{metadata,source}'
	WHEN 'apk' THEN record #>> '{metadata,originPackage}'
	WHEN 'alpm' THEN record #>> '{metadata,basepackage}'
	WHEN 'rpm' THEN substring(record #>> '{metadata,sourceRpm}' FROM '^(.+)-[^-]+-[^-]+$') END, 512) COLLATE "C"));
