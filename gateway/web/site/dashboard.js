// The dashboard of the home page and of an organization: what needs attention, activity, and recent pushes.
import {accountAddress, ago, api, avatar, card, count, el, icon, kindIcon, quotaBar, size, t, table} from "./core.js";
import {chartTile, tile} from "./chart";
import {tagChips} from "./listing";
import {statusMarks} from "./marks";
import {severityBar} from "./trust_marks";
import {texts} from "../text/dashboard";

/**
 * A row of "Needs attention".
 * @typedef {{tone: "danger" | "warning", symbol: Parameters<typeof icon>[0], title: string, href: string,
 *   detail: import("./core.js").Child | import("./core.js").Child[]}} Problem
 */
/** The security overview, or null if it could not be loaded. @typedef {Api.SecuritySummary | null} Security */

/** The registry's own problems, for a site admin. @returns {Promise<Problem[]>} */
async function loadRegistryProblems() {
	const common = /** @type {const} */ ({tone: "warning", symbol: "settings", href: "/admin", detail: texts.registryWhy});
	/** @type {Pick<Api.RegistryProblem, "code" | "severity" | "summary">[] | undefined} */
	const problems = (await api("session?include=storage_problems", {anonymous: true}).catch(() => null))?.data.problems;
	if (!problems) return [{...common, title: texts.registryUnknown}];
	if (problems.length === 0) return [];
	const {problemSummary} = await import("./problem_text.js");
	return problems.map(one => ({...common, title: problemSummary(one), ...(one.severity === "critical" && {tone: "danger"})}));
}

/**
 * @param {string | null} org null for the home page, whose findings cover only the user's organizations and roles
 * @param {import("./core.js").Session} state
 */
export async function loadDashboard(org, {user, owned_organizations}) {
	const query = org === null ? "" : `?owner=${org}`;
	const [activity, security, registry] = await Promise.all([
		api(`dashboard${query}`),
		api(`security${query || "?affiliated=true"}`).catch(() => null),
		org === null && user?.site_admin ? loadRegistryProblems() : [],
	]);
	return {
		org,
		registry,
		owned: org !== null && owned_organizations.includes(org),
		/** @type {Api.Dashboard} */
		activity: activity.data,
		/** @type {Security} */
		security: security?.data ?? null,
	};
}

/**
 * @param {Security} security @param {string} base the address of the security page, ending in ? or &
 * @returns {(Problem | false)[]}
 */
function securityProblems(security, base) {
	if (security === null) return [{tone: "warning", symbol: "info", title: texts.unknown, href: base, detail: texts.unknownWhy}];
	const {critical_in_use, refused} = security.images;
	const worst = security.top_packages.filter(one => one.critical_in_use > 0).map(one => one.package);
	return [
		critical_in_use > 0 && {
			tone: "danger",
			symbol: "warning",
			title: texts.critical(critical_in_use),
			href: `${base}view=images&severity=critical&in_use=true`,
			detail: texts.criticalWhy(worst.slice(0, 2), worst.length > 2),
		},
		refused > 0 && {tone: "danger", symbol: "lock", title: texts.refused(refused), href: `${base}view=violations&state=refused`, detail: texts.refusedWhy},
		security.stale && {tone: "warning", symbol: "clock", title: texts.stale, href: base, detail: texts.staleWhy},
	];
}

/** @param {Api.Dashboard} activity @param {string} login the viewer @returns {Problem[]} */
function accountProblems({quotas, remotes, tokens, webhooks = [], links = [], patterns = [], waiting = []}, login) {
	/** @param {string} owner @param {string | null} name a package */
	const settings = (owner, name = null) => {
		if (name === null) return owner === login ? "/settings" : `/organizations/${owner}/settings`;
		const path = `${/^package(\/|$)/.test(name) ? "package/" : ""}${encodeURIComponent(name)}`;
		return `/${owner === login ? "users" : "orgs"}/${owner}/packages/container/${path}`;
	};
	/** @param {Api.DashboardQuota} quota @returns {Problem} */
	const ofQuota = ({owner, package: name, size: limit, used_size: used, full = used >= limit}) => {
		const subject = name === null ? owner : `${owner}/${name}`;
		return {
			tone: full ? "danger" : "warning",
			symbol: "box",
			title: full ? texts.quotaFull(subject) : texts.quotaNear(subject),
			href: `${settings(owner, name)}/storage`,
			detail: texts.quotaWhy(t.usedOf(size(used), size(limit)), full),
		};
	};
	/** @param {Api.DashboardRemote} remote @returns {Problem} */
	const ofRemote = ({id, owner, mode, url, problem}) => ({
		tone: "warning",
		symbol: "download",
		title: texts.remote(texts.modes[mode], owner),
		href: `${settings(owner)}/remotes?remote=${id}`,
		detail: [el("bdi", null, url), " · ", texts.remoteProblems[problem]],
	});
	/** @param {Api.DashboardWaiting} cache @returns {Problem} */
	const ofWaiting = ({id, owner, images}) => ({
		tone: "warning",
		symbol: "clock",
		title: texts.waiting(images, owner),
		href: `${settings(owner)}/remotes?remote=${id}`,
		detail: texts.waitingWhy,
	});
	/** @param {Api.DashboardToken} token @returns {Problem} */
	const ofToken = ({owner, robot, organization, note, expires_at, expired, sign_in_due}) => ({
		tone: expired ? "danger" : "warning",
		symbol: "key",
		title: sign_in_due ? texts.signInDue
			: robot === null ? texts.ownToken(expired, organization) : texts.robotToken(robot, expired),
		href: robot === null ? "/settings/tokens" : `${settings(owner)}/robots?robot=${robot.split("+")[1]}`,
		detail: [note !== "" && [el("bdi", null, note), " · "], expired ? texts.expired : texts.expires, ago(expires_at)].flat(),
	});
	/** @param {Api.DashboardWebhook} webhook @returns {Problem} */
	const ofWebhook = ({id, owner, package: name, receiver, problem}) => ({
		tone: "warning",
		symbol: "hook",
		title: texts.webhook(name === null ? owner : `${owner}/${name}`),
		href: `${settings(owner, name)}/hooks?hook=${id}`,
		detail: [el("bdi", null, receiver), problem === "disabled" && ` · ${texts.remoteProblems.disabled}`],
	});
	/** @param {Api.DashboardLink} link @returns {Problem} */
	const ofLink = ({owner, package: name, repository}) => ({
		tone: "warning",
		symbol: "lock",
		title: texts.link(`${owner}/${name}`),
		href: `${settings(owner, name)}/settings#source`,
		detail: texts.linkWhy(repository),
	});
	/** @param {Api.DashboardPattern} one @returns {Problem} */
	const ofPattern = ({owner, setting, name, pattern, prefix}) => ({
		tone: "warning",
		symbol: "lock",
		title: texts.pattern(pattern, texts.patternSettings[setting], owner),
		href: `${settings(owner)}/${{remote: `remotes?remote=${name}`, role: "roles", policy: setting, retention: setting}[setting]}`,
		detail: texts.patternWhy(prefix),
	});
	return [
		patterns.map(ofPattern), links.map(ofLink), quotas.map(ofQuota), remotes.map(ofRemote), tokens.map(ofToken),
		webhooks.map(ofWebhook), waiting.map(ofWaiting),
	].flat();
}

/** Why the absence of findings may prove little. @param {Security} security @param {string} base */
function coverageCaveat(security, base) {
	if (!security?.scanner) return texts.noScanner;
	const unscanned = security.images.total - security.images.scanned;
	if (unscanned > 0) return el("a", {href: `${base}view=images&state=unscanned`}, texts.unscanned(unscanned));
	if (security.images.truncated) return texts.truncated;
	return security.pending && texts.pending;
}

/** @param {Problem[]} problems @param {import("./core.js").Child} caveat @param {boolean} partial */
function attentionCard(problems, caveat, partial) {
	const row = (/** @type {Problem} */ {tone, symbol, title, href, detail}) =>
		el("li", {class: tone}, icon(symbol), el("div", null, el("a", {href}, title), el("p", null, detail)));
	const clear = el("li", {class: "good"}, icon("done"), el("div", null, el("strong", null, texts.allClear), caveat && el("p", null, caveat)));
	const urgentFirst = problems.toSorted((a, b) => Number(b.tone === "danger") - Number(a.tone === "danger"));
	return card(texts.attention, [
		el("ul", {class: "attention"}, problems.length > 0 ? urgentFirst.map(row) : clear),
		partial && el("p", {class: "hint"}, texts.partial),
	]);
}

/**
 * @param {Api.DashboardDay[]} days @param {string} list the address of the package list
 * @param {boolean} owned only owners get the storage used; others get the sum of the packages that they can read
 */
function charts(days, list, owned) {
	const points = (/** @type {"pulls" | "pushes" | "size"} */ key) => days.map(one => ({day: one.day, value: one[key]}));
	return el(
		"div",
		{class: "tiles"},
		chartTile(texts.pulls, points("pulls"), {href: `${list}?sort=pulls`}),
		chartTile(texts.pushes, points("pushes"), {href: `${list}?sort=updated`}),
		chartTile(owned ? texts.storage : texts.packageSizes, points("size"), {
			href: `${list}?sort=size`,
			format: size,
			area: true,
			note: owned ? undefined : texts.packageSizesWhy,
		}),
	);
}

/** @param {Api.DashboardPush[]} pushes @param {boolean} named with their owners @param {string} list */
function recentPushes(pushes, named, list) {
	const row = (/** @type {Api.DashboardPush} */ push) => {
		const [owner, ...path] = push.package.split("/"),
			name = path.join("/"),
			version = new URL(push.html_url).pathname;
		const link = el(
			"a",
			{class: "name", href: `${version.split("/", 5).join("/")}/package/${encodeURIComponent(name)}`},
			named && el("span", {class: "owner"}, `${owner}/`),
			el("bdi", null, name),
		);
		return el(
			"tr",
			{"data-row": true},
			el("td", {class: "wide"}, el("div", {class: "entry"}, kindIcon(push.kind), link)),
			el("td", {class: "newest"}, tagChips(push.tags, version), statusMarks(push, version)),
			el("td", {class: "minor"}, push.pusher),
			el("td", {class: "time"}, ago(push.pushed_at, "short")),
		);
	};
	return el(
		"section",
		null,
		el("div", {class: "title"}, el("h2", null, texts.recent), el("a", {href: `${list}?sort=updated`}, texts.allPackages)),
		pushes.length > 0 ? table([texts.package, texts.tags, texts.pusher, [texts.pushed, "time"]], pushes.map(row)) : el("p", {class: "quiet"}, t.noTags),
	);
}

/** Links to the user's own packages and organizations. @param {import("./core.js").Session} state */
export function ownerLinks({user, organizations}) {
	const link = (/** @type {string} */ login) => el("a", {href: accountAddress(login)}, avatar(login, login !== user?.login), login);
	return user && el("nav", {class: "places", "aria-label": t.owners}, [user.login, ...organizations].map(link));
}

/**
 * Returns "Needs attention", followed by the other sections.
 * @param {Awaited<ReturnType<typeof loadDashboard>>} loaded @param {string} login the viewer
 * @param {Api.Quota | null} quota the organization's, if the viewer may see it
 */
export function dashboard({org, owned, registry, activity, security}, login, quota) {
	const base = org === null ? "" : `/orgs/${org}`,
		list = `${base}/packages`,
		findings = org === null ? "/security?affiliated=true&" : `${base}/security?`;
	const problems = [...registry, ...securityProblems(security, findings), ...accountProblems(activity, login)]
		.filter(one => one !== false);
	const partial = [activity.quotas, activity.remotes, activity.tokens, activity.webhooks, activity.links, activity.patterns,
		activity.waiting]
		.some(rows => (rows?.length ?? 0) >= 10);
	const attention = attentionCard(problems, coverageCaveat(security, findings), partial);
	if (activity.package_count === 0) return [problems.length > 0 && attention];
	const figures = [
		tile(t.packages, count(activity.package_count), list),
		security !== null && security.images.scanned > 0 &&
			tile(
				org === null ? texts.ownVulnerabilities : texts.vulnerabilities,
				count(Object.values(security.vulnerabilities).reduce((sum, number) => sum + number, 0)) +
					(security.truncated_at === null ? "" : "+"),
				`${findings}view=vulnerabilities`,
				el("div", null, severityBar(security.vulnerabilities, `${list}?sort=severity`, security.truncated_at)),
			),
		quota !== null &&
			quota.size !== null &&
			tile(
				t.quota,
				`${count(Math.round((100 * (quota.used_size ?? 0)) / Math.max(quota.size, 1)))}%`,
				`/organizations/${org}/settings/storage`,
				quotaBar(quota.used_size ?? 0, quota.size, {warn: quota.warn_size}),
			),
	];
	return [
		attention,
		charts(activity.days, list, owned),
		el("div", {class: "columns activity"}, recentPushes(activity.recent_pushes, org === null, list), el("div", {class: "tiles"}, figures)),
	];
}
