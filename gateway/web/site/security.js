// The Security section: /security for all that the user can read, /orgs/ORG/security for one organization, and
// /admin/security for the whole registry. The query selects a list (`view`) or a search (`q`).
import {api, autocompleteField, badge, count, el, icon, masthead, notice, nullIfNotFound, page, progressBar, redirectTo, signInAddress, t, table, withAvatar} from "./core.js";
import {tile} from "./chart";
import {columnsOf, exportButton} from "./csv";
import {imageColumns, imageTable, searchFilters, searchFor, searchResults, violationDetails} from "./matches";
import {org, organizationPage, pages} from "./organization";
import {organizationSecurityTabs, securityTabs} from "./security_tabs";
import {bounded, isTruncated, severityBadge, severityBar, severityNames, trustCell} from "./trust_marks";
import {texts} from "../text/security";

/** @typedef {import("./core.js").Session} Session */
/** @typedef {{controls?: any, content: any}} View the filters beside the search field, and everything below it */

// The former addresses of the inventory lead here.
history.replaceState(null, "", location.pathname.replace(/^\/settings/, "").replace(/inventory$/, "security") + location.search);

const ROWS = 50;
const asked = new URLSearchParams(location.search);
const section = location.pathname.split("/")[1];
const owner = section === "orgs" ? org : (asked.get("owner") ?? "");
const affiliated = section === "security" && asked.get("affiliated") === "true";
const subject = (asked.get("q") ?? "").trim();
const view = subject !== "" ? "search" : (["vulnerabilities", "images", "violations", "pulls",
	...(section === "security" ? ["policies"] : [])].find(one => one === asked.get("view")) ?? "overview");
let call = api;

/** @param {Record<string, any>} members those without a value are omitted */
const queryOf = members => String(new URLSearchParams(Object.entries(members).filter(([, value]) => value)));

/** The API path of a resource in this page's scope. @param {string} path @param {Record<string, any>} [query] */
const apiPath = (path, query) =>
	`${section === "admin" ? "admin/" : ""}${path}?${queryOf({owner, affiliated, ...query})}`;

/** Another view of the same packages. @param {Record<string, any>} [query] */
const address = query =>
	`${location.pathname}?${queryOf({owner: section !== "orgs" && owner, affiliated, ...query})}`.replace(/\?$/, "");

/** @param {string} name @param {string} label @param {Record<string, string>} choices */
function filter(name, label, choices) {
	const now = asked.get(name) ?? "",
		all = Object.hasOwn(choices, now) ? choices : {...choices, [now]: now};
	return el("select", {name, "aria-label": label}, Object.entries(all).map(([value, text]) => el("option", {value, selected: value === now}, text)));
}

/** @param {Record<string, string>} [states] */
function listFilters(states) {
	return [
		el("input", {type: "hidden", name: "view", value: view}),
		filter("severity", texts.severity, {"": texts.anySeverity, ...severityNames}),
		states && filter("state", texts.state, states),
		el("label", {title: texts.inUseWhy}, el("input", {type: "checkbox", name: "in_use", value: "true", checked: asked.get("in_use") === "true"}), texts.inUse),
	];
}

/** @param {any} controls @param {Session} [state] with it, the user can choose an owner */
function searchForm(controls, state) {
	const suggest = async (/** @type {string} */ part, /** @type {(path: string) => Promise<any>} */ read) =>
		part.length < 2 || /^(cve|ghsa)-/i.test(part) ? [] : (await read(apiPath("security/components", {q: decodeURIComponent(part)}))).map((/** @type {string} */ name) => [name, ""]);
	const owners = state?.user ? [state.user.login, ...state.organizations] : [];
	const change = (/** @type {any} */ {target}) => target.matches("select, [type=checkbox]") && target.form.requestSubmit();
	return el(
		"form",
		{class: "filters security-search", role: "search", "aria-label": texts.find, change},
		autocompleteField({id: "subject", type: "search", name: "q", value: subject, maxlength: "512", placeholder: texts.find, "aria-label": texts.find}, suggest),
		el("button", {type: "submit", class: "main"}, texts.search),
		owners.length > 0 ? filter("owner", texts.owner, {"": texts.allOwners, ...Object.fromEntries(owners.map(login => [login, login]))}) : section === "admin" && owner && filter("owner", texts.owner, {"": texts.allOwners}),
		state && el("label", null,
			el("input", {type: "checkbox", name: "affiliated", value: "true", checked: affiliated}), texts.affiliated),
		controls,
	);
}

/** @param {string} title @param {any} [why] @param {Parameters<typeof icon>[0]} [symbol] */
const emptyState = (title, why, symbol = "shield") => el("div", {class: "empty"}, icon(symbol), el("h2", null, title), why && el("p", null, why));

/** @param {Api.SecurityVulnerability[]} list @param {string | null} truncated */
function vulnerabilityTable(list, truncated) {
	const row = (/** @type {Api.SecurityVulnerability} */ {id, severity, exploited, summary, component,
		component_count, fixed_in, packages, images, in_use}) =>
		el(
			"tr",
			{"data-row": true},
			el("td", null, severityBadge(severity)),
			el(
				"td",
				{class: "wide"},
				el("a", {class: "name", href: address(searchFor(id))}, id),
				exploited && [" ", badge(texts.exploited, "danger", "warning")],
				el("span", {class: "detail"}, el("bdi", null, component), " · ", fixed_in ? [texts.fixedIn, el("bdi", null, fixed_in)] : texts.noFix),
				component_count > 1 &&
					el("span", {class: "detail"}, texts.moreComponents(component_count - 1, packages > 1)),
				view !== "overview" && summary && el("span", {class: "detail"}, el("bdi", null, summary)),
			),
			countCell(texts.images, images, bounded(images, severity, truncated), address(searchFor(id))),
			countCell(texts.inUse, in_use, bounded(in_use, severity, truncated), address({...searchFor(id), in_use: true})),
		);
	return table([texts.severity, texts.vulnerability, [texts.images, "number"], [texts.inUse, "number"]], list.map(row), {"aria-label": texts.vulnerabilities});
}

/** @param {string} label @param {number} n @param {string} text @param {string} href */
const countCell = (label, n, text, href) => el("td", {class: "number", "data-label": label}, n > 0 ? el("a", {href}, text) : text);

/** @param {Api.SecuritySummary["top_packages"]} list */
function packageTable(list) {
	const rows = list.map(({package: name, html_url, vulnerabilities, truncated, images, in_use, refused}) =>
		el(
			"tr",
			{"data-row": true},
			el("td", {class: "wide"}, el("a", {class: "name", href: new URL(html_url).pathname}, name), el("span", {class: "detail"}, texts.packageImages(images, in_use, refused))),
			el("td", {class: "number"}, severityBar(vulnerabilities, null, truncated ? "critical" : null)),
		),
	);
	return table([texts.package, [texts.vulnerabilities, "number"]], rows, {"aria-label": texts.worstPackages});
}

/** @param {Api.SecuritySummary} summary */
function severityList({vulnerabilities, truncated_at}) {
	const counts = /** @type {Record<string, number>} */ (vulnerabilities),
		most = Math.max(1, ...Object.values(counts));
	const row = (/** @type {string} */ severity) => {
		const bar = el("span", {class: `severity ${severity} share`});
		bar.style.width = `${(100 * counts[severity]) / most}%`;
		return el("a", {href: address({view: "vulnerabilities", severity})}, severityBadge(severity), bar, el("strong", null, bounded(counts[severity], severity, truncated_at)));
	};
	return el("div", {class: "tile by-severity"}, Object.keys(severityNames).filter(severity =>
		severity !== "unknown" || counts.unknown > 0 || truncated_at).map(row));
}

/** @param {Api.SecuritySummary["images"]} images */
function tiles({total, scanned, signed, refused, violating, in_use, critical_in_use, truncated}) {
	const alarm = (/** @type {number} */ n) => el("span", {class: n > 0 && "alarm"}, count(n), truncated && "+");
	const note = (/** @type {string} */ text, /** @type {Record<string, any>} */ query) => el("a", {class: "quiet", href: address(query)}, text);
	/** @param {string} label @param {number} n @param {string} rest @param {string} state */
	const coverage = (label, n, rest, state) => {
		const query = {view: "images", state: n < total && state};
		return tile(label, `${Math.floor((100 * n) / Math.max(total, 1))}%`, address(query), progressBar(label, n, Math.max(total, 1)), note(rest, query));
	};
	return el(
		"div",
		{class: "tiles level"},
		tile(texts.criticalInUse, alarm(critical_in_use), address({view: "images", severity: "critical", in_use: true}), note(texts.ofInUse(in_use), {view: "images", in_use: true})),
		tile(texts.refused, alarm(refused), address({view: "violations", state: "refused"}), note(texts.violating(violating), {view: "violations"})),
		coverage(texts.scanned, scanned, texts.unscannedCount(total - scanned, total), "unscanned"),
		coverage(texts.signed, signed, texts.unsignedCount(total - signed, total), "unsigned"),
	);
}

/** Why an empty or short list is no all-clear. @param {Api.SecuritySummary} summary */
function caveats({scanner, stale, pending}) {
	return [!scanner && notice("warning", texts.noScanner), stale && notice("warning", texts.stale), pending && notice("", texts.pending)];
}

/** @param {Api.SecuritySummary} summary */
function noVulnerabilities({images, truncated_at}) {
	if (truncated_at) return emptyState(texts.nothingInPart, texts.truncated, "warning");
	if (images.scanned === 0) return emptyState(texts.nothingScanned, texts.nothingScannedWhy, "clock");
	return emptyState(texts.noVulnerabilities, texts.checked(images.scanned, images.total));
}

/** @returns {Promise<View>} */
async function overview() {
	/** @type {Api.SecuritySummary} */
	const summary = (await call(apiPath("security"))).data;
	const {images, top_vulnerabilities: worst, top_packages, truncated_at} = summary;
	const heading = (/** @type {string} */ text, /** @type {any} */ link = null) => el("div", {class: "tools"}, el("h2", null, text), link);
	const lists = el(
		"div",
		{class: "rankings"},
		el("section", null, heading(texts.topVulnerabilities, el("a", {href: address({view: "vulnerabilities"})}, texts.viewAll)), vulnerabilityTable(worst, truncated_at)),
		el("section", null, heading(texts.bySeverity), severityList(summary), heading(texts.worstPackages), packageTable(top_packages.slice(0, 7))),
	);
	const some = images.total + images.violating > 0;
	const gap = images.truncated ? texts.imagesTruncated : worst.length > 0 && truncated_at && texts.truncated;
	return {content: [caveats(summary), gap && notice("warning", gap), some && tiles(images),
		worst.length > 0 ? lists : noVulnerabilities(summary), some && el("p", {class: "hint"}, texts.inUseWhy)]};
}

/** Why a list may lack rows that match the filter. @param {{truncated?: boolean, truncated_at?: string | null}} page */
function gapOf({truncated, truncated_at}) {
	const severities = (asked.get("severity") || "unknown").split(",");
	return truncated ? texts.imagesTruncated
		: severities.some(one => isTruncated(one, truncated_at)) && texts.truncated;
}

/**
 * A numbered list with its total and its export.
 * @param {"images" | "vulnerabilities"} kind @param {string | null} state @param {import("./csv.js").Columns} columns
 * @param {(data: any) => any} draw
 */
async function numberedList(kind, state, columns, draw) {
	const query = {severity: asked.get("severity"), in_use: asked.get("in_use"), state};
	const [{data, last}, {data: summary}] = await Promise.all([
		call(apiPath(`security/${kind}`, {...query, per_page: ROWS, page: Number(asked.get("page")) || 1})),
		call(apiPath("security")),
	]);
	const gap = gapOf(data);
	const {scanned, total} = summary.images;
	const needsScans = kind === "vulnerabilities" || !!query.severity;
	const unscanned = needsScans && scanned < total && texts.checked(scanned, total) + texts.mayBeIncomplete;
	const scanGap = unscanned || (needsScans && summary.stale && texts.stale) || (summary.pending && texts.pending);
	if (data.total_count === 0) {
		if (gap) return [caveats(summary), emptyState(texts.nothingInPart, gap, "warning")];
		return [caveats(summary), emptyState(texts.nothing[view], (needsScans || view !== "violations") && texts.checked(scanned, total), "find")];
	}
	const end = Math.ceil(data.total_count / ROWS);
	if (Number(asked.get("page")) > end) return redirectTo(address({...Object.fromEntries(asked), page: end}));
	const read = async (/** @type {number | null} */ cursor) => {
		const number = cursor ?? 1,
			found = (await call(apiPath(`security/${kind}`, {...query, per_page: 100, page: number}))).data;
		return {items: found[kind], next: number * 100 < found.total_count ? number + 1 : null,
			gap: gapOf(found) || scanGap};
	};
	const heading = el("h2", null, (gap || unscanned) && texts.atLeast,
		texts.total[/refused|violating/.test(state ?? "") ? "versions" : kind](data.total_count));
	return [el("div", {class: "tools"}, heading, exportButton(view, columns, read)), gap && notice("warning", gap),
		unscanned && notice("warning", unscanned), caveats(summary), draw(data), pages(last)];
}

/** @returns {Promise<View>} */
async function vulnerabilities() {
	const columns = columnsOf(["id", "severity", "exploited", "component", "fixed_in", "packages", "images", "in_use", "aliases", "summary", "url",
		"component_count"]);
	const draw = (/** @type {Api.SecurityVulnerabilities} */ {vulnerabilities: list, truncated_at}) =>
		vulnerabilityTable(list, truncated_at);
	return {controls: listFilters(), content: await numberedList("vulnerabilities", null, columns, draw)};
}

/** The images by risk, or those that violate a policy. @returns {Promise<View>} */
async function images() {
	const violations = view === "violations";
	const columns = {
		...imageColumns,
		...columnsOf(Object.keys(severityNames), image => image.trust.distinct_vulnerabilities),
		...columnsOf(["scan", "partial", "stale", "signed_by", "policy"], image => image.trust),
		violations: (/** @type {Api.SecurityImage} */ image) => image.policy.violations.map(one => one.message).join("; "),
	};
	const details = (/** @type {Api.SecurityImage} */ image) =>
		violations ? violationDetails(image) : [...trustCell(image, `${new URL(image.html_url).pathname}?tab=vulnerabilities`).childNodes];
	const draw = (/** @type {Api.SecurityImages} */ data) => imageTable(violations ? texts.violation : t.security, data.images, details);
	const content = await numberedList("images", asked.get("state") || (violations ? "violating" : null), columns, draw);
	return {controls: listFilters(violations ? texts.violationStates : texts.imageStates), content};
}

/** @returns {Promise<View>} */
async function search() {
	const scope = owner || (section === "admin" ? texts.wholeRegistry : texts.readable);
	const similar = async () => {
		/** @type {string[]} */
		const names = (await call(apiPath("security/components", {q: [...subject.split(" ")[0]].slice(0, 128).join("")}))).data;
		return names.filter(name => name !== subject.toLowerCase()).map(name => el("a", {class: "chip", href: address({q: name})}, name));
	};
	const content = searchResults(query => call(apiPath("inventory", query)), scope, similar, call);
	return {controls: searchFilters(), content};
}

/** @returns {Promise<View>} */
const pulls = async () => ({content: (await import("./pull_records.js")).pullSearch(call, owner)});

/** The accounts whose policies the user can open. @param {Session} [state] @returns {Promise<View>} */
async function policies(state) {
	const logins = state?.user ? [state.user.login, ...state.organizations] : [];
	const row = async (/** @type {string} */ login, /** @type {number} */ at) => {
		const href = at === 0 ? "/settings/policy" : `/organizations/${login}/settings/policy`;
		// Each mode costs a request.
		const mode = at < 20 && (await api(at === 0 ? "user/policy" : `orgs/${login}/policy`).catch(nullIfNotFound))?.data.mode;
		return el(
			"tr",
			{"data-row": true},
			el("td", {class: "wide"}, withAvatar(login, el("a", {class: "name", href}, login))),
			el("td", null, mode && badge(texts.modes[mode], mode === "enforce" ? "good" : mode === "audit" ? "warning" : "")),
			el("td", null, el("a", {href}, t.accountPages.policy)),
			el("td", null, el("a", {href: `${href}?view=signers`}, texts.signers)),
		);
	};
	return {content: [el("p", {class: "quiet"}, texts.policiesWhy), table([texts.owner, texts.mode, "", ""], await Promise.all(logins.map(row)))]};
}

/** Violations under a package's former names are only in the owners' list. */
async function formerNames() {
	const found = await api(`orgs/${org}/policy/violations?per_page=1`);
	return found.data.former_names?.length > 0 && notice("warning", el("a", {href: `/organizations/${org}/settings/policy?view=violations`}, texts.formerNames));
}

/** @type {Record<string, (state?: Session) => Promise<View>>} */
const VIEWS = {overview, vulnerabilities, images, violations: images, search, policies, pulls};

/** @param {View} drawn @param {Session} [state] */
const body = ({controls, content}, state) => [!["policies", "pulls"].includes(view) && searchForm(controls, state), content];

if (section === "orgs")
	organizationPage("security", VIEWS[view], (drawn, {manages}) => {
		const former = el("div");
		if (manages && view === "violations") formerNames().then(found => found && former.append(found), () => null);
		return [null, organizationSecurityTabs(view, org), former, body(drawn)];
	});
else if (section === "admin")
	import("./admin.js").then(({admin, adminPage}) => {
		call = admin;
		adminPage(async () => [securityTabs(view, address(), {}), body(await VIEWS[view]())]);
	});
else
	page(t.security, async state => {
		if (state.user === null) return redirectTo(signInAddress());
		const hidden = state.sign_on_needed.map(login => notice("warning", el("a", {href: `/orgs/${login}/security`}, texts.signOn(login))));
		return [masthead(el("h1", null, t.security), securityTabs(view, address(), {policies: address({view: "policies"})})), hidden, body(await VIEWS[view](state), state)];
	});
