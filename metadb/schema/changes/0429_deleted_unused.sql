-- Distinguishes the cleanup of an unused image's referrer from its revocation.
ALTER TABLE manifest ADD COLUMN deleted_unused boolean;
