// One remote: its status, actions and packages, and the client configuration of a cache.
import {
	ago,
	api,
	badge,
	card,
	changeDialog,
	chip,
	choice,
	count,
	dangerZone,
	el,
	field,
	formatDuration,
	notice,
	onSubmit,
	pager,
	redrawSoon,
	session,
	settingRow,
	showDialog,
	showResult,
	showToast,
	size,
	splitList,
	t,
	table,
	whileBusy,
} from "./core.js";
import {cacheClients} from "./clients";
import {statusMarks} from "./marks";
import {numbered, pages} from "./organization";
import {withParameters} from "./platforms";
import {modeName, stateName, statusBadge} from "./remote";
import {texts} from "../text/remote_details";

const filter = Object.keys(texts.states).find(state => state === new URLSearchParams(location.search).get("state")) ?? "";
/** @type {Record<string, import("./core.js").Tone>} */
const TONES = {done: "good", failing: "danger"};

/** @param {string} text @param {() => Promise<any>} work */
function button(text, work) {
	const made = el("button", {type: "button", click: () => whileBusy(made, work)}, text);
	return made;
}

/** ago() would show the next minute as "just now". @param {string} time @param {"short"} [style] */
const upcoming = (time, style) => (Date.parse(time) < Date.now() + 60000 ? texts.soon : ago(time, style));

/** @param {Api.Remote} remote */
function facts(remote) {
	const {status, mode} = remote;
	const patterns = (/** @type {string[] | undefined} */ list) => list && el("span", {class: "tags"}, list.map(one => chip(one)));
	const rows = [
		[texts.status, [statusBadge(remote), status.state !== "ok" && el("p", {class: "reason"}, el("bdi", null, status.message))]],
		[texts.quota, status.quota_full && texts.quotaFullWhy],
		[texts.lastSuccess, status.succeeded_at ? ago(status.succeeded_at) : t.never],
		[texts.pausedUntil, status.rests_until && upcoming(status.rests_until)],
		[texts.rateLimit, status.rate_limit_remaining !== null && count(status.rate_limit_remaining)],
		[texts.waiting, status.waiting > 0 && count(status.waiting)],
		[texts.apiPrefix, remote.api_prefix],
		[texts.login, el("bdi", null, remote.username ?? texts.anonymous)],
		[t.packages, patterns(remote.packages)],
		[t.tags, patterns(remote.tags)],
		[texts.interval, remote.interval !== undefined && (remote.interval > 0 ? texts.every(formatDuration(remote.interval)) : texts.onRequest)],
		[texts.deletedTags, mode !== "cache" && (remote.prune ? texts.pruned : texts.notPruned)],
		[texts.conflictingTags, mode !== "cache" && (remote.replace ? texts.replaced : texts.notReplaced)],
		[texts.sizeLimit, mode === "cache" && (remote.max_size ? size(remote.max_size) : texts.noLimit)],
		[texts.usedSize, remote.used_size !== undefined && size(remote.used_size)],
		[texts.prefetch, Boolean(remote.prefetch?.length) && patterns(remote.prefetch)],
		[texts.delay, remote.delay && [formatDuration(remote.delay), " ", patterns(remote.delay_tags)]],
		[texts.mirrorOf, remote.mirrors?.join(", ")],
		[texts.creator, remote.creator.login],
	];
	return el("dl", {class: "config"}, rows.filter(([, value]) => value).map(([name, value]) => [el("dt", null, name), el("dd", null, value)]));
}

/** @param {Api.RemotePackage} one */
function packageRow({name, state, message, warning, conflicts, copied_tags, copied_size, succeeded_at, next_at}) {
	return el(
		"tr",
		null,
		el(
			"td",
			{class: "wide"},
			el("span", {class: "name"}, el("bdi", null, name === "*" ? texts.discovery : name)),
			message && el("p", {class: state === "failing" ? "reason" : "quiet"}, el("bdi", null, message)),
			warning && el("p", {class: "soon"}, el("bdi", null, warning)),
			conflicts.length > 0 && el("p", {class: "soon"}, texts.conflicts(conflicts.join(", "))),
		),
		el("td", null, badge(texts.states[state], TONES[state])),
		el("td", {"data-label": texts.copied}, name !== "*" && texts.copiedTags(copied_tags, size(copied_size))),
		el("td", {class: "time minor"}, succeeded_at && ago(succeeded_at, "short")),
		el("td", {class: "time", "data-label": texts.nextRun}, next_at && upcoming(next_at, "short")),
	);
}

/** @param {Api.Remote} remote @param {{data: Api.RemotePackage[], last: number}} packages */
function packageList({mode}, {data, last}) {
	if (mode === "cache" && data.length === 0 && filter === "") return null;
	const select = choice(texts.status, [["", texts.anyState], ...Object.entries(texts.states)], filter, state => {
		const query = new URLSearchParams(location.search);
		query.delete("page");
		query.set("state", state);
		location.assign(`?${query}`);
	});
	return [
		el("div", {class: "tools"}, el("h2", null, mode === "cache" ? texts.downloads : t.packages), select),
		data.length > 0
			? table([t.name, texts.status, texts.copied, [texts.lastSuccess, "time"], [texts.nextRun, "time"]], data.map(packageRow))
			: el("p", {class: "quiet"}, filter === "" && mode === "pull" ? texts.noPackages : t.noPackageFits),
		data.some(one => one.conflicts.length > 0) && el("p", {class: "quiet"}, texts.conflictsWhy),
		pages(last),
	];
}

/** The images that wait in a cache, with links to the pages that release them. @param {string} path @param {Api.Remote} remote */
async function waitingList(path, {owner, status}) {
	if (!status.waiting_images) return null;
	const number = Number(new URLSearchParams(location.search).get("waiting")) || 1,
		address = (/** @type {number} */ page) => withParameters({waiting: String(page)});
	const {data, last} = await api(`${path}/waiting?per_page=30&page=${number}`);
	const row = (/** @type {Api.WaitingImage} */ {package: name, tag, digest, until, blocked}) => {
		const href = `/orgs/${owner.login}/packages/container/${/^package(\/|$)/.test(name) ? "package/" : ""}` +
			`${encodeURIComponent(name)}/versions?tag=${tag}`;
		const state = blocked ? "blocked" : "waiting";
		return el("tr", {"data-row": true},
			el("td", {class: "wide wraps"}, el("a", {class: "name", href}, `${name}:${tag}`),
				statusMarks({status: [{state, scope: null, reason: null, until, digest}]})),
			el("td", null, el("code", {title: digest}, digest.slice(7, 19))),
			el("td", {class: "time", "data-label": texts.delayEnds}, until && upcoming(until)));
	};
	return el("section", {id: "waiting"},
		el("h2", null, texts.waitingImages(count(status.waiting_images))),
		table([t.tag, t.digest, [texts.delayEnds, "time"]], data.map(row)),
		pager(number > 1 ? address(1) : null, last > number ? address(number + 1) : null));
}

/** @param {string} path */
function testCard(path) {
	const input = el("input", {id: "test-image", name: "package", "data-field": "tag", placeholder: "alpine:3", spellcheck: "false"}),
		wrong = el("p", {class: "wrong", role: "alert"}),
		result = el("div", {id: "test-result", "aria-live": "polite"});
	const form = el(
		"form",
		{class: "questions"},
		field(texts.testImage, input, texts.testWhy),
		wrong,
		el("button", {type: "submit"}, texts.test),
	);
	onSubmit(form, wrong, async () => {
		const [, name, tag] = /** @type {string[]} */ (/^([^:]*):?(.*)$/.exec(input.value.trim()));
		showResult(result.id);
		const {data} = await api(`${path}/test`, {method: "POST", body: {package: name || undefined, tag: tag || undefined}});
		const failure = data.state === "ok" ? texts.testFailed : stateName(data.state);
		showResult(
			result.id,
			data.ok
				? notice("good", texts.testPassed, " ", data.digest && el("code", null, data.digest))
				: notice("danger", el("strong", null, failure), " ", el("bdi", null, data.message)),
		);
	});
	return card(texts.testTitle, [form, result]);
}

/** @param {string} path @param {Api.Remote} remote */
function runDialog(path, {mode}) {
	const names = el("input", {id: "run-packages", name: "packages", spellcheck: "false"}),
		again = el("input", {type: "checkbox"});
	const run = () => {
		const packages = splitList(names.value);
		return api(`${path}/runs`, {method: "POST", body: {packages: packages.length > 0 ? packages : undefined, again: again.checked}});
	};
	const content = [
		el("p", null, mode === "cache" ? texts.runCacheWhy : texts.runWhy),
		field(t.packages, names, texts.runPackagesWhy),
		mode === "pull" && el("label", null, again, texts.runAgain),
	];
	showDialog(texts.run, content, texts.run, run).then(() => showToast(mode === "cache" ? texts.expired : texts.queued));
}

/** Tells a site admin why push rules are not editable. */
export function ownerOnlyNotice() {
	return notice("", texts.ownerOnly);
}

/** Explains why a remote sends no requests, and offers to activate it. @param {string} path @param {Api.Remote} remote @param {boolean} mayChange */
function stoppedNotice(path, {active, disabled, creator, mode, url}, mayChange) {
	if (active) return null;
	const activate = () => api(path, {method: "PATCH", body: {active: true}});
	const takeOver = async () => void showDialog(texts.takeOverTitle, el("p", null, texts.takeOverWhy(url)), texts.takeOver, activate);
	return notice(
		"warning",
		el("p", null, disabled ? texts.disabledWhy(creator.login) : texts.inactiveWhy, mode === "cache" && texts.servesStored),
		mayChange && el("p", {class: "below"}, disabled ? button(texts.takeOver, takeOver) : button(texts.activate, activate)),
	);
}

/** @param {string} path @param {Api.Remote} remote @param {string} listAddress */
function deletion(path, {mode, owner}, listAddress) {
	const cache = mode === "cache",
		[action, why] = cache ? [texts.deleteCache, texts.deleteCacheWhy(owner.login)] : [texts.deleteRule, texts.deleteRuleWhy];
	const change = {method: "DELETE", path: cache ? `${path}?purge=true` : path};
	const click = () =>
		changeDialog(texts.deleteTitle, why, action, change, cache ? {name: owner.login} : {}).then(() => location.assign(listAddress));
	return dangerZone(settingRow(action, why, el("button", {type: "button", class: "danger", click}, action)));
}

/** Who can pull from a cache, and how. @param {Api.Remote} remote */
async function cacheUsage({owner: {login}, url, team, share_private, has_password, mirrors: hosts}) {
	const {user} = await session;
	const [about, mirrors, readers] = await Promise.all([
		api(`orgs/${login}`),
		user?.elevation?.expires_at ? api("admin/mirrors?per_page=100").catch(() => null) : null,
		team ? api(`orgs/${login}/teams/${team}`).catch(() => null) : null,
	]);
	const visibility = about.data.default_package_visibility;
	return [
		card(texts.access, [
			el("p", null, texts.readers[visibility], visibility === "private" && team && texts.team(readers?.data.name ?? team)),
			visibility !== "private" && has_password && el("p", null, share_private ? texts.privateShared : texts.privateKept),
			el("p", null, el("a", {href: `/organizations/${login}/settings/packages`}, texts.changeVisibility), texts.visibilityWhy),
		]),
		cacheClients(login, url, visibility, hosts, mirrors?.data),
	];
}

/**
 * Loads a remote.
 * @param {string} path @param {string} listAddress @param {Promise<boolean>} isOwner whether the viewer owns the account
 * @returns {Promise<(mayChange: boolean) => any[]>} draws the page's action, followed by its content
 */
export async function remoteDetails(path, listAddress, isOwner) {
	const [found, list] = await Promise.all([api(path), numbered(`${path}/packages${filter && `?state=${filter}`}`, 30)]),
		remote = /** @type {Api.Remote} */ (found.data);
	if (remote.active && remote.status.waiting + remote.status.failing > 0) redrawSoon();
	const [usage, waiting] = await Promise.all([remote.mode === "cache" ? cacheUsage(remote) : [], waitingList(path, remote)]);
	const selects = [remote.packages, remote.tags, remote.delay_tags].some(list => list?.some(one => one !== "*"));
	const mayCount = !(await session).user?.auditor || (await isOwner);
	const matches =
		selects &&
		mayCount &&
		(await (await import("./patterns.js")).storedMatches(path.replace(/\/remotes\/\d+$/, ""), "remote", `${remote.id}`));
	const run = async () => runDialog(path, remote);
	const edit = async () => void (await import("./remote_form.js")).editRemote(path, remote.mode, remote);
	const deactivate = () => api(path, {method: "PATCH", body: {active: false}});
	const mayEdit = remote.mode !== "push" || (await isOwner);
	return mayChange => [
		el("a", {href: listAddress}, texts.all),
		stoppedNotice(path, remote, mayChange && mayEdit),
		mayChange && !mayEdit && ownerOnlyNotice(),
		card(
			[modeName(remote.mode), " · ", el("bdi", null, remote.url)],
			facts(remote),
			mayChange &&
				el(
					"div",
					{class: "tags"},
					remote.active && button(texts.run, run),
					mayEdit ? button(texts.edit, edit) : remote.active && button(texts.deactivate, deactivate),
				),
		),
		waiting,
		matches,
		...usage,
		packageList(remote, list),
		mayChange && [testCard(path), deletion(path, remote, listAddress)],
	];
}
