-- Validates the new check in a separate transaction, which blocks no queries.
ALTER TABLE account VALIDATE CONSTRAINT account_login_check;
