// The confirmation before a pull policy is enforced. It shows the images that the policy would refuse.
import {ago, api, chip, el, fill, notice, showDialog, t, table} from "./core.js";
import {matchesNothing, matchNotice} from "./patterns";
import {violationText} from "./reason";
import {texts} from "../text/policy_preview";

const SHOWN = 8;
const DAY = 86400000;

/** @typedef {Api.PolicyPreview["images"][number]} Image */

/** @param {Image} image */
const pulledToday = ({last_pulled_at}) => last_pulled_at !== null && Date.now() - Date.parse(last_pulled_at) < DAY;

/** @param {Image} image */
function row({package: name, name: digest, tags, reason, running, last_pulled_at}) {
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("bdi", {class: "name"}, name), " ", el("span", {class: "tags"}, tags.length > 0 ? tags.slice(0, 3).map(tag => chip(tag)) : el("code", null, digest.slice(7, 19))), el("span", {class: "detail"}, el("bdi", null, violationText(reason)))),
		el("td", {class: "time", "data-label": t.lastPull}, last_pulled_at ? ago(last_pulled_at, "short") : t.never, running.length > 0 && el("span", {class: "detail"}, texts.runningIn(running.join(", ")))),
	);
}

/** @param {Image[]} images @param {boolean} complete @param {Api.Pattern[]} patterns */
function effect(images, complete, patterns) {
	const having = (/** @type {string} */ action) => images.filter(image => image.action === action);
	const urgency = (/** @type {Image} */ image) => (image.already_refused ? 0 : 4) + (image.running.length > 0 ? 2 : 0) + Number(pulledToday(image));
	const refused = having("refuse").sort((one, other) => urgency(other) - urgency(one));
	/** @type {[number, (n: number) => string][]} */
	const facts = [
		[refused.filter(pulledToday).length, texts.pulled],
		[refused.filter(image => image.running.length > 0).length, texts.running],
		[refused.filter(image => image.already_refused).length, texts.already],
	];
	return [
		matchNotice(patterns),
		!complete && el("p", {class: "quiet"}, texts.checking),
		refused.length > 0
			? notice("danger", el("strong", null, texts.refused(refused.length, complete)), facts.map(([n, text]) => n > 0 && [" ", text(n)]))
			: complete && notice(patterns.some(matchesNothing) ? "" : "good", texts.none),
		having("wait").length > 0 && notice("warning", texts.waiting(having("wait").length)),
		having("spare").length > 0 && notice("", texts.spared(having("spare").length)),
		refused.length > 0 && table([texts.image, [t.lastPull, "time"]], refused.slice(0, SHOWN).map(row)),
		refused.length > SHOWN && el("p", {class: "quiet"}, t.andMore(refused.length - SHOWN)),
	];
}

/**
 * Resolves to true if the user confirms, and to false if not. The dialog opens with the first page of the preview, and
 * counts the others while it is open.
 * @param {string} path of the policy @param {Record<string, any>} policy @returns {Promise<boolean>}
 */
export async function confirmEnforcement(path, policy) {
	const read = async (/** @type {string | null} */ cursor) => /** @type {Api.PolicyPreview} */ ((await api(`${path}/preview`, {method: "POST", body: {policy, cursor}})).data);
	const first = await read(null).catch(error => {
		for (const one of error.errors ?? []) one.field = one.field?.replace(/^policy\./, "");
		throw error;
	});
	// The policy names something that does not exist. Saving it reports the field.
	if (first.incomplete !== null) return true;
	const images = first.images,
		patterns = first.patterns ?? [],
		place = el("div", {class: "tidy"}, effect(images, first.cursor === null, patterns));
	const readRest = async () => {
		for (let cursor = first.cursor; cursor !== null && place.isConnected; ) {
			const page = await read(cursor);
			images.push(...page.images);
			cursor = page.cursor;
			fill(place, effect(images, cursor === null, patterns));
		}
	};
	return new Promise(resolve => {
		showDialog(texts.title, place, texts.enforce, async () => resolve(true), {danger: true, cancelled: () => resolve(false)});
		readRest().catch(error => place.prepend(notice("warning", texts.failed, " ", error.message)));
	});
}
