// /organizations/ORG/settings/access, and /settings/access for one's own packages.
import {accountHeader, page, redirectTo, signInAddress, t} from "./core.js";
import {accessReview} from "./effective_access";
import {org, organizationPage} from "./organization";

if (location.pathname === "/settings/access")
	page(t.accountPages.access, async ({user}) =>
		user === null ? redirectTo(signInAddress()) : [accountHeader("access"), accessReview("user")],
	);
else organizationPage("access", async () => null, () => [null, accessReview(`orgs/${org}`)]);
