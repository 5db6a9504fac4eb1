-- Delegations outlast a sign-in that has only grown too old. Until the next script has run, none does.
ALTER TABLE account_identity ADD COLUMN ends_delegations boolean NOT NULL DEFAULT true;
ALTER TABLE account_identity ALTER COLUMN ends_delegations SET DEFAULT false;
