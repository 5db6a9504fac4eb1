-- after the functions
-- Only the functions of release 0.5.0 set these columns. Rows from before that release may differ in nothing else.
ALTER TABLE rights_change DROP COLUMN token_id, DROP COLUMN package_id;
DELETE FROM rights_change WHERE subject = 0
AND ctid NOT IN (SELECT min(ctid) FROM rights_change WHERE subject = 0 GROUP BY xid);
ALTER TABLE rights_change ADD PRIMARY KEY (subject, xid);
CREATE INDEX rights_change_xid ON rights_change (xid) WHERE xid <> '0';
