// Storage usage and retention rules. An account has a page for each, and a package has one for both (PKG/NAME/storage).
import {
	accountAddress, accountHeader, api, card, el, fill, icon, loadInto, notFoundPage, notice, nullIfNotFound, page,
	quotaBar, redirectTo, session, signInAddress, size, t, table,
} from "./core.js";
import {mayChangeSettings, missingPage, packageHeader, packageHere} from "./listing";
import {org, organizationPage} from "./organization";
import {pauseNotice} from "./cleanup_notices";
import {retentionForm} from "./retention";
import {texts} from "../text/storage";

const OF_PACKAGE = location.pathname.includes("/packages/container/"),
	OWN = location.pathname.startsWith("/settings/"),
	PLACE = location.pathname.endsWith("/retention") ? "retention" : "storage";
const here = OF_PACKAGE ? packageHere(true) : null;
const path = here?.path ?? (OWN ? "user" : `orgs/${org}`);

/** @param {string} name of one of the account's packages */
function packageLink(name) {
	const home = `/${OWN ? "users" : "orgs"}/${OWN ? mine : org}/packages/container/`;
	return el("a", {class: "name", href: `${home}package/${encodeURIComponent(name)}`}, el("bdi", null, name));
}

/** An account's limit on versions, and the packages that have reached it. @param {Required<Api.StorageUsed>} used */
function versionLimit({quota_versions: limit, full_packages: full}) {
	const links = full.map((name, at) => [at > 0 && ", ", packageLink(name)]);
	return limit !== null && [
		el("p", null, texts.versionLimit(texts.versions(limit))),
		full.length > 0 && notice("danger", el("p", null, texts.fullPackages, links), el("p", null, texts.pushesBlocked)),
	];
}

/** @param {any} used */
function usageSummary(used) {
	const {versions} = used,
		counted = used.quota_used ?? used.size;
	const details = [
		used.unique_size !== null && texts.unique(size(used.unique_size)),
		used.deleted_size > 0 && texts.deleted(size(used.deleted_size)),
	].filter(Boolean);
	return [
		quotaBar(counted, used.quota_size),
		versions && quotaBar(versions.used, versions.limit, {format: texts.versions, label: texts.quota}),
		(counted >= (used.quota_size ?? Infinity) || (versions && versions.used >= versions.limit)) &&
			notice("danger", texts.pushesBlocked),
		!OF_PACKAGE && versionLimit(used),
		details.length > 0 && el("p", null, details.join(" · ")),
		!used.complete && el("p", {class: "soon"}, texts.incomplete),
		el("p", {class: "quiet"}, texts.storageWhy),
	];
}

/**
 * The quota button. Owners set the quotas of their packages and site admins all others, so no one sets their own.
 * The dialog is rarely needed and is loaded on demand.
 * @param {any} used
 */
function quota(used) {
	const mayChange = OF_PACKAGE ? used.unique_size !== null : used.by_site_admin;
	const change = async () => {
		const [{askQuota}, {admin}] = await Promise.all([import("./quota.js"), import("./admin.js")]);
		await askQuota(OWN ? `users/${mine}` : path, OF_PACKAGE ? api : admin);
	};
	return (
		mayChange &&
		el("button", {type: "button", click: () => change()}, texts.quota)
	);
}

/** @param {Required<Api.StorageUsed>["packages"][0][]} packages the largest ones */
function largestPackages(packages) {
	return (
		packages.length > 0 &&
		table(
			[[t.name], [texts.storage, "number"], [texts.deletedHead, "number"]],
			packages.map(one =>
				el(
					"tr",
					{"data-row": true},
					el("td", {class: "wide"}, packageLink(one.name)),
					el("td", {class: "number"}, size(one.size)),
					el("td", {class: "number minor"}, size(one.deleted_size)),
				),
			),
		)
	);
}

/** The API lists at most 30 packages. @param {number} listed */
function linkToAll(listed) {
	return listed >= 30 && el("p", {class: "more"}, texts.largestOnly(listed), el("a", {href: `${accountAddress(OWN ? mine : org)}?sort=size`}, texts.allBySize));
}

let mine = "";

/** Returns everything that the page shows. */
async function load() {
	const {data} = await api(`${path}/storage?include=${OF_PACKAGE ? "" : "packages,"}quota,retention`);
	const limit = Math.min(data.quota_versions ?? Infinity, data.owner_quota_versions ?? Infinity);
	if (OF_PACKAGE && limit < Infinity) data.versions = {limit, used: (await api(path)).data.version_count};
	return {...data, by_site_admin: (await session).user?.site_admin};
}

/**
 * The text is the same whether or not the owner has rules, because a package's admins may be unable to read them.
 * @param {string} owner @param {string[]} owned the organizations that the viewer owns
 */
function inheritedRules(owner, owned) {
	const href = owner === mine ? "/settings/retention" : `/organizations/${owner}/settings/retention`;
	return el("p", null, texts.inherited(owner), " ", [mine, ...owned].includes(owner) && el("a", {href}, texts.ownerRules));
}

/** @param {any} used @param {boolean} mayChange @param {HTMLElement} [inherited] */
function draw(used, mayChange, inherited) {
	const usage = card(texts.storage, usageSummary(used), mayChange && quota(used));
	if (!OF_PACKAGE && PLACE === "storage")
		return [usage, el("p", {class: "part"}, el("a", {href: "retention"}, texts.toRules)), largestPackages(used.packages), linkToAll(used.packages.length)];
	const runs = !OF_PACKAGE && el("div");
	if (runs) loadInto(runs, async () => (await import("./retention_runs.js")).runsCard(path, mayChange));
	const form = retentionForm(path, used.retention, mayChange);
	const rules = [el("p", {class: "quiet"}, texts.rulesWhy), inherited, pauseNotice(used.cleanup_pause), form, runs];
	return [OF_PACKAGE && usage, el("section", {class: OF_PACKAGE ? "part tidy" : "tidy"}, (OF_PACKAGE || OWN) && el("h2", null, texts.rules), rules)];
}

if (OWN || here !== null)
	page(here ? `${here.full} · ${t.packageTabs.storage}` : t.accountPages[PLACE], async ({user, owned_organizations}) => {
		if (user === null) return redirectTo(signInAddress());
		const header = here && packageHeader(here, "storage"),
			mayChange = await mayChangeSettings(here);
		mine = user.login;
		const content = el("div");
		if (here !== null) {
			const found = await load().catch(error => (error.status === 403 ? error.message : nullIfNotFound(error)));
			if (found === null) return here ? missingPage(here) : notFoundPage();
			fill(
				content,
				typeof found === "string"
					? el("div", {class: "empty"}, icon("lock"), el("p", null, found))
					: draw(found, mayChange, inheritedRules(here.owner, owned_organizations)),
			);
			return [await header, content];
		}
		await loadInto(content, async () => draw(await load(), mayChange));
		return [accountHeader(PLACE), content];
	});
else organizationPage(PLACE, load, (found, {manages}) => [null, ...draw(found, manages)]);
