-- Only gateways of release 0.4.0 read these columns, so the new functions omit them.
ALTER TABLE rights_change ALTER token_id SET DEFAULT 0, ALTER package_id SET DEFAULT 0;
