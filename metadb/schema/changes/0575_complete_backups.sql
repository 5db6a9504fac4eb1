-- Distinguishes complete backups from those that lack needed layers.
ALTER TABLE last_backup ADD COLUMN complete_at timestamptz;
-- Earlier releases did not record this. The next backup decides.
UPDATE last_backup SET complete_at = made_at;

-- backup_old replaces backup_stopped, and keeps its dismissal and its notifications.
DELETE FROM problem_object WHERE account_id = 0 AND code = 'backup_old';
DELETE FROM hook_problem WHERE code = 'backup_old';
UPDATE problem_object SET code = 'backup_old' WHERE account_id = 0 AND code = 'backup_stopped';
UPDATE hook_problem SET code = 'backup_old' WHERE code = 'backup_stopped';
