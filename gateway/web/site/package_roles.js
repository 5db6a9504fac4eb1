// /organizations/ORG/settings/roles: the roles of teams and robots on all packages that match a pattern.
import {numbered, org, organizationPage, pages} from "./organization";
import {drawRoles} from "./pattern_roles";

organizationPage(
	"roles",
	() => numbered(`orgs/${org}/package-roles`),
	({data, last}, scene) => [...drawRoles(data, scene), pages(last)],
);
