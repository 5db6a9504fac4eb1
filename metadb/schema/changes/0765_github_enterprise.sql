-- An enterprise can have its own issuer for GitHub Actions.
ALTER TABLE github_app ADD COLUMN enterprise text;
