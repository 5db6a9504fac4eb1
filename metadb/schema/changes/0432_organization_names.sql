-- An organization's login can be any first component of an image name.
ALTER TABLE account DROP CONSTRAINT account_login_check,
	ADD CONSTRAINT account_login_check CHECK (CASE kind
		WHEN 1 THEN login ~ '^[a-z0-9](-?[a-z0-9])*$' AND length(login) <= 39
		WHEN 2 THEN login ~ '^[a-z0-9](([._]|__|-*)[a-z0-9])*$' AND length(login) <= 255
		ELSE login ~ '^[a-z0-9](([._]|__|-*)[a-z0-9])*\+[a-z0-9](-?[a-z0-9])*$' AND length(login) <= 295 END)
	NOT VALID;
