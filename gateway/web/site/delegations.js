// /organizations/ORG/settings/delegations, and /settings/delegations for one's own packages and repositories.
import {accountHeader, api, el, loadInto, page, redirectTo, signInAddress, t} from "./core.js";
import {drawDelegations, loadDelegations} from "./delegation";
import {org, organizationPage} from "./organization";

if (location.pathname === "/settings/delegations")
	page(t.accountPages.delegations, async ({user, read_only}) => {
		if (user === null) return redirectTo(signInAddress());
		const content = el("div");
		await loadInto(content, async () => drawDelegations("user", await loadDelegations("user", api), read_only === null, api));
		return [accountHeader("delegations"), content];
	});
else
	organizationPage(
		"delegations",
		() => loadDelegations(`orgs/${org}`, api),
		(found, {manages}) => drawDelegations(`orgs/${org}`, found, manages, api),
	);
