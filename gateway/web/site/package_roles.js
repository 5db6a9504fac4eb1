// /organizations/ORG/settings/roles: the roles of teams and robots on all packages that match a pattern.
import {numbered, org, organizationPage, pages} from "./organization.js";
import {drawRoles} from "./pattern_roles.js";

organizationPage(
	"roles",
	() => numbered(`orgs/${org}/package-roles`),
	({data, last}, scene) => [...drawRoles(data, scene), pages(last)],
);
