-- after the functions
-- Fills vex_document, through the trigger vex_record.
UPDATE version_attachment SET vex = vex WHERE vex IS NOT NULL;
