// /admin/audit-log: the audit log of the whole registry.
import {adminPage} from "./admin";
import {auditLog} from "./audit";

adminPage(() => auditLog("admin/audit-log"));
