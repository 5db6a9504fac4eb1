-- after the functions
-- Fills the downloads of parts from the versions that still exist. Earlier daily counts than those of the last month
-- are left unchanged, because only the API shows them.
UPDATE download_package p SET parts = least(p.downloads, v.downloads)
FROM (SELECT l.package_id, sum(l.downloads) AS downloads FROM download_version l
	WHERE version_is_part(l.manifest_id) GROUP BY l.package_id) v
WHERE p.package_id = v.package_id;

UPDATE download_package_day p SET parts = least(p.downloads, v.downloads)
FROM (SELECT t.package_id, l.day, sum(l.downloads) AS downloads
	FROM download_version_day l JOIN download_version t ON t.manifest_id = l.manifest_id
	WHERE l.day > current_date - 32 AND version_is_part(l.manifest_id) GROUP BY t.package_id, l.day) v
WHERE p.package_id = v.package_id AND p.day = v.day;
