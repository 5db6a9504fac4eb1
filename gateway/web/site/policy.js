// The pull policy of an organization, a user (/settings/policy) or a package (PKG/NAME/policy). The views for signers,
// blocks and violations are loaded on demand.
import {accountHeader, api, el, icon, notFoundPage, notice, nullIfNotFound, page, redirectTo, redrawSoon, signInAddress, t, tabs} from "./core.js";
import {mayChangeSettings, missingPage, packageHeader, packageHere} from "./listing";
import {org, organizationPage} from "./organization";
import {policyForm} from "./policy_form";
import {organizationSecurityTabs} from "./security_tabs";
import {texts} from "../text/policy";

const OWN = location.pathname === "/settings/policy";
const here = location.pathname.includes("/packages/container/") ? packageHere(true) : null;
const path = here?.path ?? (OWN ? "user" : `orgs/${org}`);
const VIEWS = here ? ["rules", "violations"] : ["rules", "signers", "violations", "blocks"];
const view = VIEWS.find(one => one === new URLSearchParams(location.search).get("view")) ?? "rules";

/** Loads the view's data, and returns a function that draws it. @returns {Promise<(mayChange: boolean, signersPath: string) => any>} */
async function load() {
	if (view === "blocks") return (await import("./blocks.js")).blockList(path);
	if (view === "signers") {
		const [{signerList}, {data}] = await Promise.all([import("./signers.js"), api(`${path}/signers`)]);
		return mayChange => signerList(`${path}/signers`, data, mayChange);
	}
	const {data} = await api(`${path}/policy`);
	if (data.pending) redrawSoon();
	if (view === "rules")
		return (mayChange, signersPath) => [data.pending && notice("", texts.pending),
			policyForm(`${path}/policy`, data, {mayChange, signersPath, ofOwner: !here})];
	const {violationList} = await import("./matches.js");
	return () => violationList(`${path}/policy/violations`, data);
}

/** @param {import("./core.js").Child} [more] */
const purpose = more => el("p", {class: "quiet"}, texts.purpose, " ", texts.guardRail, more);

/** @param {any} content @param {import("./core.js").Child} [more] */
function frame(content, more) {
	/** @type {[string, string, string][]} */
	const links = VIEWS.map(one => [one, one === "rules" ? location.pathname : `?view=${one}`, texts.views[one]]);
	return [purpose(more), tabs(texts.viewsLabel, view, links), content];
}

if (!OWN && here === null)
	organizationPage("security", load, (draw, {manages}) => [null, organizationSecurityTabs(view, org), view === "rules" && purpose(), draw(manages, `${path}/signers`)]);
else
	page(here ? `${here.full} · ${t.packageTabs.policy}` : t.accountPages.policy, async ({user, organizations}) => {
		if (user === null) return redirectTo(signInAddress());
		const mayChange = await mayChangeSettings(here);
		const header = here ? packageHeader(here, "policy") : accountHeader("policy");
		const draw = await load().catch(error => (error.status === 403 && !error.signOn ? error.message : nullIfNotFound(error)));
		if (draw === null) return here ? missingPage(here) : notFoundPage();
		if (typeof draw === "string") return [await header, el("div", {class: "empty"}, icon("lock"), el("p", null, draw))];
		const owner = here?.owner ?? user.login,
			own = owner === user.login;
		const href = own ? "/settings/policy" : `/organizations/${owner}/settings/policy`;
		// The text is the same whether or not the owner has a policy, because a package's admins may be unable to read it.
		const inherited = here && [" ", texts.inherited(owner), " ", (own || organizations.includes(owner)) &&
			[el("a", {href}, texts.ownerPolicy), " · ", el("a", {href: `${href}?view=blocks`}, texts.views.blocks)]];
		return [await header, frame(draw(mayChange, `${own ? "user" : `orgs/${owner}`}/signers`), inherited)];
	});
