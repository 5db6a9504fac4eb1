// /organizations/ORG/settings/audit-log: the audit log of an organization.
import {auditLog} from "./audit";
import {org, organizationPage} from "./organization";

organizationPage(
	"audit",
	() => auditLog(`orgs/${org}/audit-log`),
	content => [null, ...content],
);
