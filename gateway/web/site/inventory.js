// /orgs/ORG/inventory and /settings/inventory: searches an account's images for a component or a vulnerability.
import {accountHeader, page, redirectTo, signInAddress, t} from "./core.js";
import {inventory} from "./matches.js";
import {org, organizationPage} from "./organization.js";

if (location.pathname === "/settings/inventory")
	page(t.accountPages.inventory, async ({user}) =>
		user === null ? redirectTo(signInAddress()) : [accountHeader("inventory"), inventory("user/inventory")],
	);
else
	organizationPage(
		"inventory",
		async () => null,
		() => [null, inventory(`orgs/${org}/inventory`)],
	);
