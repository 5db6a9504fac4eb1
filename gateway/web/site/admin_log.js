// /admin/audit-log: the audit log of the whole registry.
import {adminPage} from "./admin.js";
import {auditLog} from "./audit.js";

adminPage(() => auditLog("admin/audit-log"));
