-- after the functions
-- The keeper measures existing versions, and corrects ollama models and SOCI indexes: versions_reclassify().
UPDATE version_count_place SET reclassify_upto = DEFAULT;
