// The blocks of an account or the site, and the dialogs that add and lift them. Pages load it on demand.
import {
	ago, api, badge, changeDialog, count, el, field, fill, icon, notice, pager, showDialog, showInfo, showToast,
	t, table, whileBusy,
} from "./core.js";
import {texts} from "../text/blocks";

/** @typedef {string} Scope whose blocks they are: "admin" for the site, "user" or "orgs/NAME" */
/** @typedef {(digests: string[], label: string) => Node} Offer makes a button that adds digests to the list */
/** @typedef {{name: string, digest: string}} Platform */

const PAGE_SIZE = 100;

const short = (/** @type {string} */ digest) => el("code", {title: digest}, digest.slice(0, 19));

const exactly = (/** @type {string} */ time) =>
	new Date(time).toLocaleString(document.documentElement.lang, {dateStyle: "medium", timeStyle: "medium"});

const callerFor = async (/** @type {Scope} */ scope) => (scope === "admin" ? (await import("./admin.js")).admin : api);

/** A request to a list of blocks. @param {Scope} scope @param {string} rest @param {Parameters<typeof api>[1]} [options] */
async function send(scope, rest, options) {
	const call = await callerFor(scope);
	return (await call(`${scope}/policy/blocks${rest}`, options)).data;
}

const listAddress = (/** @type {Scope} */ scope) => scope === "admin" ? "/admin/blocks"
	: `${scope === "user" ? "" : scope.replace("orgs", "/organizations")}/settings/policy?view=blocks`;

const scopeText = (/** @type {Scope} */ scope) =>
	scope === "admin" ? texts.siteScope : scope === "user" ? texts.userScope : texts.orgScope(scope.split("/")[1]);

/**
 * All pages of the preview as one.
 * @param {Scope} scope @param {string[]} images @param {(text: string) => void} showProgress
 */
async function loadPreview(scope, images, showProgress) {
	const page = async (/** @type {object} */ body) =>
		/** @type {Api.BlockPreview} */ (await send(scope, "/preview", {method: "POST", body}));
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
			image.block && [" ", badge(texts.since, "danger", "lock", image.block)],
			el("span", {class: "detail"}, image.platforms.join(", "))),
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

/** @param {Api.AmbiguousTag["candidates"]} candidates @param {string[]} listed */
const isChosen = (candidates, listed) => candidates.some(({digest}) => listed.includes(digest));

/** @param {"danger" | "warning"} style @param {string} text @param {string[]} lines */
const listNotice = (style, text, lines) =>
	lines.length > 0 && notice(style, text, el("pre", {tabindex: "0"}, lines.join("\n")));

/** @param {Api.AmbiguousTag} one @param {string[]} listed @param {Offer} [offer] */
function ambiguousTag({tag, candidates}, listed, offer) {
	const rows = candidates.map(({digest, state, since, until, blocked, pullers, puller_count}) => el("tr", null,
		el("td", {class: "wraps"}, short(digest), " ", badge(texts.states[state]),
			blocked && [" ", badge(texts.since, "danger", "lock")],
			since && el("span", {class: "detail"}, texts.from, ago(since)),
			until && el("span", {class: "detail"}, texts.until, ago(until))),
		el("td", {class: "wraps"},
			puller_count === 0 && texts.noPulls,
			pullers.map(({account, address}) => el("div", null, account ?? texts.anonymous, " ", el("bdi", null, address))),
			more(puller_count - pullers.length)),
		el("td", {class: "act"}, listed.includes(digest) ? badge(texts.listed) : offer?.([digest], texts.choose))));
	return [
		notice(isChosen(candidates, listed) ? "" : "danger", texts.ambiguous(tag)),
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
		listNotice("danger", texts.unresolved, unresolved),
		sources.map(({line, returned_to, moved_from}) =>
			returned_to ? notice("warning", texts.returned(line)) : moved_from && notice("warning", texts.moved(line))),
		ambiguous.map(one => ambiguousTag(one, digests, offer)),
		origins.length > 0 && el("pre", {tabindex: "0"}, origins.join("\n")),
		listNotice("warning", texts.ignored, ignored),
		packages.map(impact),
		copies.length > 0 && notice("warning", texts.copies,
			copyDigests.length > 0 && el("p", null, offer?.(copyDigests, texts.addCopies))),
		copies.map(impact),
		el("p", {class: "quiet"}, texts.records(exactly(preview.pulls_since), exactly(preview.pulls_until)),
			!preview.pulls_complete && texts.gaps),
	];
}

/**
 * Chooses between an image and its index, and puts that digest in the list.
 * @param {HTMLTextAreaElement} list @param {Platform} platform @param {string} index
 */
function platformField(list, {name, digest}, index) {
	const option = (/** @type {string} */ value, /** @type {string} */ label) => el("label", null,
		el("input", {type: "radio", name: "platform", checked: value === digest, change: () => (list.value = value)}),
		label);
	return el("fieldset", null, el("legend", null, texts.platforms), option(digest, texts.onlyPlatform(name)),
		option(index, texts.allPlatforms), el("p", {class: "quiet"}, texts.platformWhy));
}

/**
 * Asks what to block, shows the effect, and blocks it.
 * @param {Scope[]} scopes the user chooses one @param {Platform} [platform] the selected image of the index `given`
 */
export async function addBlocks(scopes, given = "", platform = undefined) {
	let [scope] = scopes;
	const scopeField = scopes.length === 1 ? el("p", null, scopeText(scope))
		: el("fieldset", null, el("legend", null, texts.scope), scopes.map(one => el("label", null,
			el("input", {type: "radio", name: "scope", value: one, required: true, change: () => (scope = one)}),
			scopeText(one))));
	const images = el("textarea", {id: "images", required: true, rows: "6", spellcheck: "false"},
			platform?.digest ?? given),
		reason = el("input", {id: "reason", required: true, maxlength: "300"});
	const progress = el("p", {class: "quiet", role: "status"}),
		review = el("div", {class: "content"});
	const form = [
		platform && platformField(images, platform, given),
		field(texts.images, images, texts.imagesWhy), field(texts.reason, reason, texts.reasonWhy), scopeField, progress,
	];
	/** @type {Api.BlockPreview} */
	let preview;
	/** The cached tags that the user does not want to return. @type {Set<string>} */
	const kept = new Set();
	const revertible = () => preview.packages.flatMap(one => one.revertible.map(({tag}) => tag));
	// Adding digests loads the preview again, so the dialog always shows the effect of what it will block.
	const load = async (/** @type {string[]} */ list) => {
		preview = await loadPreview(scope, list, text => fill(progress, text)).finally(() => fill(progress));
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
		fill(review, el("p", null, scopeText(scope)), previewContent(preview, offer),
			boxes.length > 0 && el("fieldset", null, el("legend", null, texts.revert), boxes));
	};
	const ask = () => showDialog(texts.add, form, texts.review, () => load([images.value]));
	const save = async () => {
		if (preview.digests.length === 0) throw new Error(texts.chooseFirst);
		const body = {images: preview.digests, reason: reason.value, revert: revertible().filter(tag => !kept.has(tag))};
		return send(scope, "", {method: "POST", body});
	};
	/** Canceling the review returns to the form. @returns {Promise<Api.BlockResult>} */
	const confirm = () => ask().then(() => new Promise(resolve => {
		const options = {danger: true, cancelled: () => resolve(null)};
		showDialog(texts.add, [review, progress], texts.block, save, options).then(resolve);
	})).then(stored => stored ?? confirm());
	const result = await confirm();
	const skipped = () => [...preview.unresolved,
		...preview.ambiguous.filter(one => !isChosen(one.candidates, preview.digests)).map(one => one.tag)];
	const outcome = [
		el("p", null, scopeText(scope)),
		listNotice("danger", texts.skipped, skipped()),
		result.reverted.map(({tag, digest}) =>
			digest ? el("p", null, texts.reverted(tag), short(digest)) : notice("warning", texts.notReverted(tag))),
		result.lagging.map(({kind, name}) => notice("warning", texts.lagging(texts.kinds[kind], name ?? texts.unnamed))),
		el("p", null, texts.limits),
		el("p", null, el("a", {href: listAddress(scope)}, texts.showAll)),
	];
	await showInfo(texts.blocked, outcome);
}

/** @param {Scope} scope @param {string} digest */
export async function liftBlock(scope, digest) {
	const change = {method: "DELETE", path: `${scope}/policy/blocks/${digest}`};
	await changeDialog(texts.liftTitle, null, texts.lift, change, {call: await callerFor(scope)});
}

/** Loads a page of blocks, and returns a function that draws it. @param {Scope} scope */
export async function blockList(scope) {
	const query = new URLSearchParams(location.search),
		number = Number(query.get("page")) || 1;
	/** @type {Api.Block[]} */
	const blocks = await send(scope, `?per_page=${PAGE_SIZE}&page=${number}`);
	const address = (/** @type {number} */ page) => `?${new URLSearchParams({...Object.fromEntries(query), page: `${page}`})}`;
	/** @param {string} label @param {() => Promise<any>} work @param {string} [style] */
	const button = (label, work, style) =>
		el("button", {type: "button", class: style, click: work}, label);
	const show = async (/** @type {string} */ digest) =>
		showInfo(texts.affected, previewContent(await loadPreview(scope, [digest], showToast)));
	return (/** @type {boolean} */ mayChange) => {
		const rows = blocks.map(({digest, reason, created_at, created_by}) => el("tr", null,
			el("td", {class: "wide wraps"}, el("bdi", null, reason), el("span", {class: "detail"}, el("code", null, digest))),
			el("td", {class: "time"}, ago(created_at), el("span", {class: "detail"}, created_by)),
			el("td", {class: "act"}, mayChange &&
				[button(texts.affected, () => show(digest)), " ", button(texts.lift, () => liftBlock(scope, digest), "danger")])));
		return [
			el("div", {class: "tools"}, el("p", {class: "quiet"}, texts.why),
				mayChange && button(texts.add, () => addBlocks([scope]), "main")),
			rows.length > 0 ? table([texts.reason, [texts.since, "time"], ["", "act"]], rows)
				: el("div", {class: "empty"}, icon("lock"), el("h2", null, texts.none)),
			pager(number > 1 ? address(1) : null, blocks.length === PAGE_SIZE ? address(number + 1) : null),
		];
	};
}
