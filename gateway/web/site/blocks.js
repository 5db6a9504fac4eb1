// The blocks of an account or the site, and the dialogs that add and lift them. Pages load it on demand.
import {
	ago, badge, confirmDialog, count, el, field, fill, icon, notice, pager, showDialog, showInfo, showToast,
	t, table, whileBusy,
} from "./core.js";

/** @typedef {typeof import("./core.js").api} Send */
/** @typedef {(digests: string[], label: string) => Node} Offer makes a button that adds digests to the list */

const PAGE_SIZE = 100;

const short = (/** @type {string} */ digest) => el("code", {title: digest}, digest.slice(0, 19));

const exactly = (/** @type {string} */ time) =>
	new Date(time).toLocaleString(document.documentElement.lang, {dateStyle: "medium", timeStyle: "medium"});

/**
 * All pages of the preview as one.
 * @param {Send} send @param {string} path @param {string[]} images @param {(text: string) => void} showProgress
 */
async function loadPreview(send, path, images, showProgress) {
	const page = async (/** @type {object} */ body) =>
		/** @type {Api.BlockPreview} */ ((await send(`${path}/preview`, {method: "POST", body})).data);
	const all = await page({images});
	while (all.cursor !== null) {
		showProgress(texts.progress(count(all.packages.length), count(all.remaining)));
		const next = await page({images: all.digests, cursor: all.cursor});
		all.packages.push(...next.packages);
		all.copies.push(...next.copies);
		all.remaining = next.remaining;
		all.pulls_complete &&= next.pulls_complete;
		all.cursor = next.cursor;
	}
	return all;
}

const more = (/** @type {number} */ n) => n > 0 && el("p", {class: "quiet"}, t.andMore(n));

/** @param {Pick<Api.BlockImpact, "pullers" | "puller_count">} one */
function pullerTable({pullers, puller_count}) {
	const rows = pullers.map(puller => el("tr", null,
		el("td", {class: "wraps"}, puller.account ?? texts.anonymous, " ", el("bdi", null, puller.address)),
		el("td", {class: "time"}, ago(puller.last_at))));
	return [
		rows.length > 0 ? table([texts.pulledBy, [texts.lastPull, "time"]], rows) : el("p", null, texts.noPulls),
		more(puller_count - rows.length),
	];
}

/** @param {Api.BlockImpact} one */
function impact(one) {
	const images = one.images.map(image => el("tr", null,
		el("td", null, short(image.digest), image.deleted && [" ", badge(texts.deleted)],
			image.block && [" ", badge(texts.since, "danger", "lock", image.block)]),
		el("td", {class: "wraps"}, image.tags.join(", "))));
	return [
		el("h3", null, one.package),
		images.length > 0 && table([texts.digest, texts.tags], images),
		more(one.image_count - images.length),
		!one.complete && notice("warning", texts.incomplete),
		one.shared.length > 0 && notice("warning", texts.shared, one.shared.map(digest => [" ", short(digest)])),
		one.waiting_tags.length > 0 && notice("", texts.waitingTags(one.waiting_tags.join(", "))),
		one.irreversible.length > 0 && notice("warning", texts.irreversible(one.irreversible.join(", "))),
		pullerTable(one),
		el("p", null, one.clusters.length > 0 ? texts.clusters(one.clusters.join(", ")) : texts.noClusters),
	];
}

/** @param {Api.BlockPreview["ambiguous"][number]} one @param {string[]} listed @param {Offer} [offer] */
function ambiguousTag({tag, candidates}, listed, offer) {
	const chosen = candidates.some(({digest}) => listed.includes(digest));
	const rows = candidates.map(({digest, state, since, until, blocked, pullers, puller_count}) => el("tr", null,
		el("td", null, short(digest), " ", badge(texts.states[state]),
			blocked && [" ", badge(texts.since, "danger", "lock")],
			since && el("span", {class: "detail"}, texts.from, ago(since)),
			until && el("span", {class: "detail"}, texts.until, ago(until))),
		el("td", {class: "wraps"},
			puller_count === 0 && texts.noPulls,
			pullers.map(({account, address}) => el("div", null, account ?? texts.anonymous, " ", el("bdi", null, address))),
			more(puller_count - pullers.length)),
		el("td", {class: "act"}, listed.includes(digest) ? badge(texts.listed) : offer?.([digest], texts.choose))));
	return [
		notice(chosen ? "" : "danger", texts.ambiguous(tag)),
		table([texts.digest, texts.pulledBy, ["", "act"]], rows),
	];
}

/** @param {Api.BlockPreview} preview @param {Offer} [offer] */
function previewContent(preview, offer) {
	const {digests, sources, ignored, unresolved, ambiguous, packages, copies} = preview;
	const copyDigests = [...new Set(copies.flatMap(one => one.digests ?? []))];
	const origins = sources.map(({digest, line}) => `${digest.slice(0, 19)}  ${line}`);
	return [
		el("p", null, texts.summary(count(digests.length), count(packages.reduce((n, one) => n + one.image_count, 0)))),
		unresolved.length > 0 && notice("danger", texts.unresolved, el("pre", {tabindex: "0"}, unresolved.join("\n"))),
		sources.map(({line, returned_to, moved_from}) =>
			returned_to ? notice("warning", texts.returned(line)) : moved_from && notice("warning", texts.moved(line))),
		ambiguous.map(one => ambiguousTag(one, digests, offer)),
		origins.length > 0 && el("pre", {tabindex: "0"}, origins.join("\n")),
		ignored.length > 0 && notice("warning", texts.ignored, el("pre", {tabindex: "0"}, ignored.join("\n"))),
		packages.map(impact),
		copies.length > 0 && notice("warning", texts.copies,
			copyDigests.length > 0 && el("p", null, offer?.(copyDigests, texts.addCopies))),
		copies.map(impact),
		el("p", {class: "quiet"}, texts.records(exactly(preview.pulls_since), exactly(preview.pulls_until)),
			!preview.pulls_complete && texts.gaps),
	];
}

/** Asks what to block, shows the effect, and blocks it. @param {Send} send @param {string} path of the list */
export async function addBlocks(send, path, given = "") {
	const images = el("textarea", {id: "images", required: true, rows: "6", spellcheck: "false"}, given),
		reason = el("input", {id: "reason", required: true, maxlength: "300"});
	const progress = el("p", {class: "quiet", role: "status"}),
		review = el("div", {class: "content"});
	const form = [field(texts.images, images, texts.imagesWhy), field(texts.reason, reason, texts.reasonWhy), progress];
	/** @type {Api.BlockPreview} */
	let preview;
	/** The cached tags that the user does not want to return. @type {Set<string>} */
	const kept = new Set();
	const revertible = () => preview.packages.flatMap(one => one.revertible.map(({tag}) => tag));
	// Adding digests loads the preview again, so the dialog always shows the effect of what it will block.
	const load = async (/** @type {string[]} */ list) => {
		preview = await loadPreview(send, path, list, text => fill(progress, text)).finally(() => fill(progress));
		/** @type {Offer} */
		const offer = (digests, label) => {
			const click = () => whileBusy(button, () => load([...list, digests.join("\n")]))
				.then(() => review.querySelector("pre")?.focus(), error => fill(progress, error.message));
			const button = el("button", {type: "button", click}, label);
			return button;
		};
		const boxes = revertible().map(tag => el("label", null, el("input", {
			type: "checkbox", name: "revert", checked: !kept.has(tag), change: () => kept.delete(tag) || kept.add(tag),
		}), tag));
		fill(review, previewContent(preview, offer),
			boxes.length > 0 && el("fieldset", null, el("legend", null, texts.revert), boxes));
	};
	await showDialog(texts.add, form, texts.review, () => load([images.value]));
	const save = async () => {
		if (preview.digests.length === 0) throw new Error(texts.chooseFirst);
		const body = {images: preview.digests, reason: reason.value, revert: revertible().filter(tag => !kept.has(tag))};
		return send(path, {method: "POST", body});
	};
	/** @type {Api.BlockResult} */
	const result = (await showDialog(texts.add, [review, progress], texts.block, save, {danger: true})).data;
	const outcome = [
		result.reverted.map(({tag, digest}) =>
			digest ? el("p", null, texts.reverted(tag), short(digest)) : notice("warning", texts.notReverted(tag))),
		result.lagging.map(({kind, name}) => notice("warning", texts.lagging(texts.kinds[kind], name ?? texts.unnamed))),
		el("p", null, texts.limits),
	];
	await showDialog(texts.blocked, outcome, t.close, async () => null, {cancelled: () => location.reload()});
}

/** Loads a page of blocks, and returns a function that draws it. @param {Send} send @param {string} path */
export async function blockList(send, path) {
	const query = new URLSearchParams(location.search),
		number = Number(query.get("page")) || 1;
	/** @type {Api.Block[]} */
	const blocks = (await send(`${path}?per_page=${PAGE_SIZE}&page=${number}`)).data;
	const address = (/** @type {number} */ page) => `?${new URLSearchParams({...Object.fromEntries(query), page: `${page}`})}`;
	/** @param {string} label @param {() => Promise<any>} work @param {string} [style] */
	const button = (label, work, style) =>
		el("button", {type: "button", class: style, click: () => work().catch(error => showToast(error.message))}, label);
	const show = async (/** @type {string} */ digest) =>
		showInfo(texts.affected, previewContent(await loadPreview(send, path, [digest], showToast)));
	const lift = async (/** @type {string} */ digest) => {
		await confirmDialog(texts.liftTitle, texts.liftWhy, texts.lift, () => send(`${path}/${digest}`, {method: "DELETE"}));
		location.reload();
	};
	return (/** @type {boolean} */ mayChange) => {
		const rows = blocks.map(({digest, reason, created_at, created_by}) => el("tr", null,
			el("td", {class: "wide wraps"}, el("bdi", null, reason), el("span", {class: "detail"}, el("code", null, digest))),
			el("td", {class: "time"}, ago(created_at), el("span", {class: "detail"}, created_by)),
			el("td", {class: "act"}, mayChange &&
				[button(texts.affected, () => show(digest)), " ", button(texts.lift, () => lift(digest), "danger")])));
		return [
			el("div", {class: "tools"}, el("p", {class: "quiet"}, texts.why),
				mayChange && button(texts.add, () => addBlocks(send, path), "main")),
			rows.length > 0 ? table([texts.reason, [texts.since, "time"], ["", "act"]], rows)
				: el("div", {class: "empty"}, icon("lock"), el("h2", null, texts.none)),
			pager(number > 1 ? address(1) : null, blocks.length === PAGE_SIZE ? address(number + 1) : null),
		];
	};
}
