// The confirmation before a pull policy is enforced. It shows the images that would be refused, and by what.
import {ago, api, badge, chip, el, fill, notice, showDialog, t, table} from "./core.js";
import {matchesNothing, matchNotice} from "./patterns";
import {violationText} from "./reason";
import {severityBadge} from "./trust_marks";
import {texts} from "../text/policy_preview";

const SHOWN = 8;
const MORE = 500; // rows that one click adds
const DAY = 86400000;

/** @typedef {Api.PolicyPreview["images"][number]} Image */

/** @param {Image} image */
const pulledToday = ({last_pulled_at}) => last_pulled_at !== null && Date.now() - Date.parse(last_pulled_at) < DAY;

/** @param {Image} image */
function row({package: name, name: digest, tags, action, reason, refused_by, severity, running, last_pulled_at}) {
	const names = tags.length > 0 ? tags.slice(0, 3).map(tag => chip(tag)) : el("code", null, digest.slice(7, 19));
	return el(
		"tr",
		null,
		el("td", {class: "wide"}, el("bdi", {class: "name"}, name), " ", el("span", {class: "tags"}, names),
			severity && [" ", severityBadge(severity)], action === "spare" && [" ", badge(texts.staysAvailable)],
			el("span", {class: "detail"},
				refused_by?.name && texts.policyOf(refused_by.name), el("bdi", null, violationText(reason)))),
		el("td", {class: "time", "data-label": t.lastPull}, last_pulled_at ? ago(last_pulled_at, "short") : t.never, running.length > 0 && el("span", {class: "detail"}, texts.runningIn(running.join(", ")))),
	);
}

/** Says what refuses images that the edited policy would let pass. @param {Image[]} refused */
function otherCauses(refused) {
	const having = (/** @type {string} */ type) => refused.filter(image => image.refused_by?.type === type);
	const lines = ["owner", "package"].map(having).filter(images => images.length > 0).map(images => {
		const names = [...new Set(images.map(image => image.refused_by?.name))];
		const more = names.length > 3 ? ` ${t.andMore(names.length - 3)}` : "";
		return texts.stillRefused(images.length, names.slice(0, 3).join(", ") + more);
	});
	if (having("block").length > 0) lines.push(texts.blocked(having("block").length));
	return lines.map(line => el("p", null, line));
}

/** @param {Image[]} images @param {boolean} complete @param {Api.Pattern[]} patterns */
function summary(images, complete, patterns) {
	const having = (/** @type {string} */ action) => images.filter(image => image.action === action);
	const refused = having("refuse"),
		waiting = having("wait").length;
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
			? notice("danger", el("strong", null, texts.refused(refused.length, complete)),
				facts.map(([n, text]) => n > 0 && [" ", text(n)]), otherCauses(refused))
			: complete && waiting === 0 && notice(patterns.some(matchesNothing) ? "" : "good", texts.none),
		waiting > 0 && notice("warning", texts.waiting(waiting)),
		having("spare").length > 0 && notice("", texts.spared(having("spare").length)),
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
		head = el("div", {class: "tidy"}),
		rows = el("div", {tabindex: "-1"}),
		more = el("button", {type: "button", click: () => showMore()}),
		place = el("div", {class: "tidy"}, head, rows, el("div", null, more));
	let cursor = first.cursor,
		shown = SHOWN;
	const draw = () => {
		images.sort((one, other) => other.priority - one.priority);
		fill(head, summary(images, cursor === null, patterns));
		fill(rows, images.length > 0 && table([texts.image, [t.lastPull, "time"]], images.slice(0, shown).map(row)));
		fill(more, texts.showMore(Math.min(images.length - shown, MORE)));
		more.hidden = images.length <= shown;
	};
	const showMore = () => {
		shown += MORE;
		draw();
		if (more.hidden) rows.focus({preventScroll: true});
	};
	const readRest = async () => {
		while (cursor !== null && place.isConnected) {
			const page = await read(cursor);
			images.push(...page.images);
			cursor = page.cursor;
			draw();
		}
	};
	draw();
	return new Promise(resolve => {
		showDialog(texts.title, place, texts.enforce, async () => resolve(true), {danger: true, cancelled: () => resolve(false)});
		readRest().catch(error => place.prepend(notice("warning", texts.failed, " ", error.message)));
	});
}
