// /organizations/ORG/settings/audit-log: the audit log of an organization.
import {auditLog} from "./audit.js";
import {org, organizationPage} from "./organization.js";

organizationPage(
	"audit",
	() => auditLog(`orgs/${org}/audit-log`),
	content => [null, ...content],
);
