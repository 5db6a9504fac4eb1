// /organizations/ORG/settings/groups: the groups of identity providers that grant roles in an organization.
import {api, nullIfNotFound} from "./core.js";
import {drawDormant, drawMappings, onlyTeam} from "./group_mapping";
import {numbered, org, organizationPage} from "./organization";

organizationPage(
	"groups",
	() => Promise.all([
		numbered(`orgs/${org}/group-mappings${onlyTeam && `?team=${encodeURIComponent(onlyTeam)}`}`, 100),
		api(`orgs/${org}/dormant-grants?per_page=100`).catch(nullIfNotFound),
	]),
	([found, dormant], {manages}) => {
		const place = {org, call: api, mayChange: manages};
		return [...drawMappings(found, place), dormant?.data.length > 0 && drawDormant(dormant, place)];
	},
);
