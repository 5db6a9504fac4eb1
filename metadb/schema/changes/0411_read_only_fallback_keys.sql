-- after the functions
-- Only gateways of release 0.4.0 pushed with a fallback key.
UPDATE peer_key SET kind = 2 WHERE kind = 1 AND name LIKE 'fallback key %';
