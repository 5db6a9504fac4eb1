-- after the functions
-- Only other functions called it, and they have been replaced.
DROP FUNCTION IF EXISTS tag_loss_record(bigint, text);
