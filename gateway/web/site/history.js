// The history of a tag, with links that compare its versions and a button that rolls the tag back, and the
// images that wait for a cached tag.
import {ago, api, ApiError, confirmDialog, el, list, loadInto, notice, nullIfNotFound, t} from "./core.js";
import {packageHere} from "./listing";
import {statusMarks, statusNotices} from "./marks";
import {firstPageNote} from "./paging";
import {texts} from "../text/history";

const ROWS = 30;

/** @param {string} digest */
const short = digest => digest.replace(/^sha\d+:/, "").slice(0, 12);

/** @param {string} base @param {string} head */
const compareAddress = (base, head) => `${location.pathname}?${new URLSearchParams({base, head})}`;

/** The page of a version, or of its deletion. @param {string} digest */
const versionAddress = digest => `${packageHere(true).home}?version=${digest}`;

/** @param {string} path of the package @param {string} tag @param {string | undefined} current @param {Api.TagChange} target */
async function rollBack(path, tag, current, target) {
	const {digest} = target;
	const {moveTag} = await import("./tag_force.js");
	const send = (more = {}) =>
		api(`${path}/tags/${encodeURIComponent(tag)}`, {method: "PUT", body: {digest, base_digest: current ?? "", ...more}});
	const content = [
		statusNotices(target, ["held"], versionAddress(digest)),
		el("p", null, texts.rollBackWhy(tag, short(digest))),
		current !== undefined && el("p", null, el("a", {href: compareAddress(current, digest)}, texts.compareFirst(short(current)))),
	];
	await confirmDialog(texts.rollBackTitle(tag), content, texts.rollBack, () =>
		moveTag(send).catch(error => {
			if (["edit_conflict", "tag_exists"].includes(error.code)) throw new ApiError(texts.tagChanged(tag), 409);
			throw error.code === "version_not_found" ? new ApiError(texts.versionDeleted, 404) : error;
		}),
	);
}

/**
 * The history is loaded when it is opened. `#history` in the URL opens it.
 * @param {string} path of the package @param {string} tag
 * @param {string | undefined} current the digest that the tag points to @param {boolean} mayMove
 * @param {boolean} mayCompare
 */
export function tagHistory(path, tag, current, mayMove, mayCompare) {
	/** @param {Api.TagChange} one @param {number} at @param {Api.TagChange[]} all newest first */
	const row = ({change, digest, changed_by, changed_at}, at, all) => {
		const previous = mayCompare && change === "set" && all.slice(at + 1).find(one => one.digest !== digest);
		const link = el("a", {href: `?q=${digest}`, title: digest}, el("code", null, short(digest)));
		return el(
			"tr",
			null,
			el("td", {class: "wide"}, t.changes[change], " ", link, statusMarks(all[at], versionAddress(digest))),
			el("td", {class: "time"}, changed_by?.login),
			el("td", {class: "time"}, ago(changed_at, "short")),
			el("td", {class: "time"}, previous && el("a", {href: compareAddress(previous.digest, digest)}, texts.compare)),
			el(
				"td",
				{class: "time"},
				mayMove &&
					change === "set" &&
					digest !== current &&
					!all[at].status?.some(one => one.state === "deleted") &&
					el("button", {type: "button", click: () => rollBack(path, tag, current, all[at])}, texts.rollBack),
			),
		);
	};
	const place = el("section");
	const read = async () => {
		const {data, next} = await list(`${path}/tags/${encodeURIComponent(tag)}/history?per_page=${ROWS}&after=`, ROWS);
		if (data.length === 0 && next === null) return el("p", {class: "quiet"}, t.noHistory);
		return [el("table", {class: "rows"}, el("tbody", null, data.map(row))), firstPageNote({data, next})];
	};
	const fold = el(
		"details",
		{
			class: "history",
			open: location.hash === "#history",
			toggle: () => {
				history.replaceState(null, "", fold.open ? "#history" : location.pathname + location.search);
				if (fold.open && !place.hasChildNodes()) loadInto(place, read);
			},
		},
		el("summary", null, t.historyOf(tag)),
		place,
	);
	return fold;
}

/**
 * What waits for a tag of a cache, or null.
 * @param {string} path of the package @param {string} tag @param {boolean} mayRelease
 */
export async function waitingImages(path, tag, mayRelease) {
	const address = `${path}/tags/${encodeURIComponent(tag)}`;
	/** @type {Api.PackageTag["waiting"]} */
	const waiting = (await api(address).catch(nullIfNotFound))?.data.waiting;
	if (!waiting?.length) return null;
	const release = (/** @type {string} */ digest) =>
		confirmDialog(texts.releaseTitle(tag), texts.releaseWhy(short(digest)), texts.release, () =>
			api(`${address}/release`, {method: "POST", body: {digest}}),
		);
	// The tag advances to the newest image that is due, and skips the older ones.
	const due = waiting.findIndex(({until, released}) => until !== null && (released || Date.parse(until) <= Date.now()));
	const rows = waiting.slice(0, due < 0 ? undefined : due + 1).map(({digest, until}, at) => {
		const waits = until !== null && at !== due;
		const time = new Date(until ?? 0).toLocaleString(document.documentElement.lang);
		const state = until === null ? texts.blocked : waits ? texts.until(time) : texts.due;
		const button = el("button", {type: "button", click: () => release(digest)}, texts.release);
		const name = el("code", {title: digest}, short(digest));
		return el("p", null, name, " ", state, " ", mayRelease && waits && at === 0 && button);
	});
	return notice("warning", el("p", null, texts.waiting(tag)), rows);
}

/**
 * Links to the tags for which images wait.
 * @param {string[]} tags @param {string} versions the URL of the package's list of versions
 */
export function waitingTags(tags, versions) {
	const links = tags.map(tag => [" ", el("a", {href: `${versions}?${new URLSearchParams({tag})}`}, tag)]);
	return notice("warning", texts.waitingTags, ...links.flat());
}
