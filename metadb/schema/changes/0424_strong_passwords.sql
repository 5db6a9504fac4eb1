-- Lets the sign-in policy refuse guessable new passwords.
ALTER TABLE sign_in_policy ADD strong_passwords boolean NOT NULL DEFAULT false;
