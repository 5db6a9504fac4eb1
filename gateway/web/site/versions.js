// PKG/NAME/versions: lists a package's tags, all its versions, or its deleted versions. The view, filter and page are
// kept in the URL. With `base` or `head`, the page compares two versions instead (compare.js).
import {
	ago,
	api,
	choice,
	copyButton,
	count,
	el,
	fill,
	icon,
	list,
	notFoundPage,
	nullIfNotFound,
	page,
	pager,
	redirectTo,
	redraw,
	showToast,
	t,
	table,
	untilChanged,
	whileBusy,
} from "./core.js";
import {tagHistory, waitingImages, waitingTags} from "./history";
import {missingPage, packageHeader, packageHere, platformsHeading, platformsOf, sizeOf, tagChips, tagsOf} from "./listing";
import {digestInTag, hasTrust, versionMarks} from "./marks";
import {deletionNotice} from "./missing";
import {isSearchable} from "./search_results";
import {trustCell, trustHeading} from "./trust_marks";
import {texts} from "../text/versions";

/** @typedef {import("./listing.js").Version} Version */

const ROWS = 30;
const RUNS = 5;
const SEARCH_PAGES = 20;
const where = packageHere(true),
	about = untilChanged(() => api(`${where.path}?include=viewer,tagged`).then(({data}) => data, () => null)),
	header = () => about().then(loaded => loaded && packageHeader(where, "versions", loaded));
about(); // in parallel with the versions
const {owner, name, full, path, below} = where;
const asked = new URLSearchParams(location.search);
const VIEWS = ["tags", "all", "deleted"];
const view = VIEWS.includes(asked.get("view") ?? "") ? /** @type {string} */ (asked.get("view")) : "tags";
const tag = asked.get("tag") ?? ""; // that one
const sought = (asked.get("q") ?? "").trim(); // part of a tag, a commit or a digest
const ORDERS = ["created", "oldest", "version", "size", "severity", "downloads", "last_downloaded"];
const DIGEST_PREFIX = /^(sha\d+:)?[\da-f]{7,63}$/;
const order = ORDERS.find(one => one === asked.get("sort") && view !== "deleted") ?? "created";

/** @param {Record<string, string>} parameters */
function address(parameters) {
	const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== ""));
	return `${location.pathname}${query.size > 0 ? `?${query}` : ""}`;
}

/** @param {string} q @returns {Promise<Api.SearchResults>} */
const searchAll = async q => (await api(`search?${new URLSearchParams({q, per_page: "100"})}`)).data;

/** Where a pasted line leads: to the search for its version, here or in the package that it names. Null for a word. */
async function pastedAddress() {
	if (/^(sha\d+:)?[\w.-]*$/.test(sought) || !isSearchable(sought)) return null;
	const {query} = await searchAll(sought);
	if (query.owner !== null && `${query.owner}/${query.name}` !== full) return `/search?${new URLSearchParams({q: sought})}`;
	return query.version === sought || (query.version === "" && query.owner === null) ? null : here({q: query.version});
}

/** The API cannot search deleted versions, so this filters their list, up to SEARCH_PAGES pages at a time. */
async function deletedMatches() {
	const built = /^[\da-f]{7,64}$/i.test(sought) ? (await searchAll(`${full}@${sought}`)).deleted_images : [];
	const wanted = (/** @type {Version} */ one) => tagsOf(one).some(matches) || built.some(({id}) => id === one.id) ||
		one.name.startsWith(sought) || (DIGEST_PREFIX.test(sought) && one.name.includes(`:${sought}`));
	const load = (/** @type {string} */ after) =>
		list(`${path}/versions?include=counts&state=deleted&parts=false&after=${after}&per_page=100`, 0);
	const found = await load(encodeURIComponent(asked.get("after") ?? ""));
	found.data = found.data.filter(wanted);
	for (let read = 1; found.next !== null && found.data.length < ROWS && read < SEARCH_PAGES; read++) {
		const {data, next} = await load(found.next);
		found.data.push(...data.filter(wanted));
		found.next = next;
	}
	return found;
}

/**
 * Loads the versions that the view, the search or a link to a tag selects.
 * @returns {Promise<{data: Version[], next: string | null, role: string | null, counts: string}>}
 */
async function versions() {
	const after = `after=${encodeURIComponent(asked.get("after") ?? "")}&per_page=${ROWS}`;
	if (tag !== "") return list(`${path}/versions?include=counts,trust&tag=${encodeURIComponent(tag)}`, 0);
	if (view === "deleted" && sought !== "") return deletedMatches();
	if (/^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/.test(sought))
		return list(`${path}/versions?include=counts,trust&digest=${sought}`, 0);
	if (sought !== "")
		return list(`${path}/versions?include=counts,trust&q=${encodeURIComponent(sought.slice(0, 128))}&${after}`, ROWS);
	const filter = `${path}/versions?include=counts,trust&${{tags: "tagged=true&", all: "", deleted: "state=deleted&parts=false&"}[view]}`;
	const sort = order === "created" ? "" : order === "oldest" ? "direction=asc&" : `sort=${order}&`;
	return list(`${filter}${sort}${after}`, ROWS);
}

/** The URL of another page with the same view and filter. @param {Record<string, string>} place */
function here(place) {
	return address({view: view === "tags" ? "" : view, q: sought, sort: order === "created" ? "" : order, ...place});
}

/** @param {string | null} next */
function pages(next) {
	return pager(asked.get("after") ? here({}) : null, next === null ? null : here({after: decodeURIComponent(next)}));
}

/** Whether the search or the link to a tag selects this tag. @param {string} one */
function matches(one) {
	return tag !== "" ? one === tag : sought !== "" && one.toLowerCase().includes(sought.toLowerCase());
}

/** Signatures and attestations have tags in cosign's older format, but are listed only among all versions. @param {Version} version */
function isListed(version) {
	const tags = tagsOf(version),
		named = tag !== "" || tags.length === 0 || /^sha\d+[:-]/.test(sought);
	return view !== "tags" || named || version.kind === "image" || tags.some(one => digestInTag(one) === null);
}

/** Those that match the search are first. @param {Version} version */
const shownTags = version => tagsOf(version).toSorted((a, b) => Number(matches(b)) - Number(matches(a)));

/** Deleted versions have no page. @param {Version} version */
const pageOf = version => (view === "deleted" ? null : below(version.id));

/**
 * A version's tags or, without any, the version that it belongs to, named as on this page.
 * @param {Version} version @param {Version[]} versions
 */
function nameOf(version, versions) {
	const tags = shownTags(version),
		href = pageOf(version);
	const quiet = (/** @type {string} */ text, style = "quiet") => el(href ? "a" : "span", {class: style, href}, text);
	const subject = version.subject ?? (tags.length > 0 && tags.every(digestInTag) ? digestInTag(tags[0]) : null);
	const label = (/** @type {string} */ digest) =>
		versions.filter(one => one.name === digest).flatMap(tagsOf)[0] ?? digest.slice(7, 19);
	if (subject !== null && version.kind !== "image" && tags.every(digestInTag)) return quiet(texts.attachedTo(label(subject)));
	if (tags.length > 0) return [tagChips(tags, href, {most: 8}), ...(view === "deleted" ? [] : versionMarks(version, href))];
	const {parents} = version;
	const text = parents.length === 1 ? t.partOfOne(label(parents[0])) : t.partOf(parents.length);
	return [parents.length === 0 ? quiet(t.noTag) : quiet(text, "quiet child"), ...(view === "deleted" ? [] : versionMarks(version, href))];
}

/** @param {Version} version */
async function restore(version) {
	await api(`${path}/versions/${version.id}/restore`, {method: "POST"}).catch(nullIfNotFound); // somebody else was faster
	showToast(t.restored);
	redraw();
}

let purges = false; // may the viewer delete for good, as owners may?

/** @param {"restore" | "purge"} verb @param {string} label @param {() => Api.DeletedImageQuery} query */
function deletedButton(verb, label, query) {
	const open = async () => (await deleting()).restoreOrPurge(path, verb, query(), name);
	const click = () => whileBusy(button, open);
	const button = el("button", {type: "button", class: verb === "purge" && "danger", click}, label);
	return button;
}

/** @param {string} restoreLabel @param {string} purgeLabel @param {() => Api.DeletedImageQuery} query */
const deletedButtons = (restoreLabel, purgeLabel, query) =>
	[deletedButton("restore", restoreLabel, query), " ", purges && deletedButton("purge", purgeLabel, query)];

/** The latest commands and cleanup runs, each of which can be undone. @param {string} viewer */
async function recentDeletions(viewer) {
	const ownerRuns = owner === viewer ? "/settings/retention" : `/organizations/${owner}/settings/retention`;
	/** @type {Api.DeletionRun[]} */
	const runs = (await api(`${path}/versions/deletion-runs`)).data;
	const rows = runs.slice(0, RUNS).map(run =>
		el(
			"li",
			null,
			el("span", null,
				el("strong", null, texts[run.images > 0 ? "imagesOf" : "runOf"](count(run.images || run.versions) + (run.complete ? "" : "+"))),
				run.tags.length > 0 && ` (${run.tags.join(", ")}${run.images > run.tags.length ? ", …" : ""})`,
				el("span", {class: "quiet"}, " · ", run.automatic ? texts.automatic : run.deleted_by?.login,
					run.rules.map(rule => [" · ", el("bdi", null, texts.rule(rule))]), " · ", ago(run.deleted_at))),
			el("span", null, purges && run.rules.length > 0 && [el("a", {href: ownerRuns}, texts.undoEverywhere), " "],
				deletedButtons(texts.undo, texts.purgeRun, () => ({run: run.id}))),
		));
	return rows.length > 0 && el("section", {class: "runs"}, el("h2", null, texts.runs), el("ul", null, rows));
}

/** @param {Version} version */
const isAttachment = version =>
	version.subject !== null || ["signature", "attestation"].includes(version.kind) || tagsOf(version).some(digestInTag);

/** @param {Version} version */
function lastCell(version) {
	const [first] = shownTags(version);
	if (view === "tags" && first) return copyButton(`${location.host}/${full}:${first}`, t.copyReference(first));
	if (view !== "deleted") return copyButton(`${location.host}/${full}@${version.name}`, t.copyByDigest);
	const button = el(
		"button",
		{type: "button", click: () => whileBusy(button, () => restore(version))},
		t.restore,
	);
	if (version.deferred) {
		// Only an index, a subject or a hold defers a deletion.
		const held = version.parents.length === 0 && !isAttachment(version);
		const [state, title, action] =
			held ? [texts.held, texts.heldWhy, texts.deleteNow] : [t.deferred, t.deferredWhy, t.revokeNow];
		const click = async () => (await deleting())[held ? "overrideHold" : "revoke"](path, version);
		const actions = [" ", button, " ", el("button", {type: "button", class: "danger", click}, action)];
		return [el("span", {class: "quiet", title}, state), version.parents.length === 0 && actions];
	}
	return [button, purges && [" ", deletedButton("purge", t.purge, () => ({ids: [version.id]}))]];
}

/** The API names the account only to people with a role on the package. @param {Version} version */
const actorOf = version => version.deleted_by_rule ? texts.rule(version.deleted_by_rule) :
	(version.deleted_at ? version.deleted_by : version.pushed_by)?.login;

/** @param {Version[]} versions */
const showsTrust = versions => view !== "deleted" && versions.some(hasTrust);

/** @param {Version} version @param {Version[]} versions @param {boolean} deletes */
function row(version, versions, deletes) {
	return el(
		"tr",
		{"data-row": true},
		deletes &&
			el(
				"td",
				{class: "check"},
				el("input", {
					type: "checkbox",
					value: version.id,
					"aria-label": t.choose(tagsOf(version)[0] ?? version.name.slice(7, 19)),
				}),
			),
		el("td", {class: "wide"}, nameOf(version, versions)),
		showsTrust(versions) && trustCell(version, `${below(version.id)}?tab=vulnerabilities`),
		el(
			"td",
			{class: "minor"},
			el(
				view === "deleted" ? "span" : "a",
				{href: pageOf(version), title: version.name},
				el("code", null, version.name.replace(/^sha\d+:/, "").slice(0, 12)),
			),
		),
		el("td", null, platformsOf(version)),
		el("td", {class: "number"}, sizeOf(order === "size" ? {...version, platforms: []} : version)),
		el("td", {class: "time"}, ago(version.deleted_at ?? version.updated_at, "short")),
		versions.some(actorOf) && el("td", {class: "time minor"}, actorOf(version)),
		el(
			"td",
			{class: "time minor"},
			view === "deleted"
				? version.restorable_until && ago(version.restorable_until, "short")
				: version.last_downloaded_at
					? ago(version.last_downloaded_at, "short")
					: t.never,
		),
		el("td", {class: "number minor"}, count(version.download_count)),
		el("td", {class: "act"}, lastCell(version)),
	);
}

/** Compares two versions, or the first two tagged ones of a longer list, from the older to the newer. @param {Version[]} versions */
function compareAddress(versions) {
	const top = versions.length <= 2 ? versions : versions.filter(one => tagsOf(one).some(text => !digestInTag(text)));
	const newestFirst = (/** @type {Version} */ a, /** @type {Version} */ b) => b.id - a.id;
	const [head = "", base = ""] =
		(order === "version" ? top : top.toSorted(newestFirst)).slice(0, 2).map(one => tagsOf(one)[0] ?? one.name);
	return `?${new URLSearchParams({base, head})}`;
}

/** @param {Version[]} versions @param {boolean} deletes */
function versionTable(versions, deletes) {
	const chosen = () =>
		/** @type {HTMLInputElement[]} */ ([...rows.querySelectorAll("tbody input:checked")]).flatMap(box =>
			versions.filter(version => String(version.id) === box.value),
		);
	const button = el(
		"button",
		{
			type: "button",
			class: "danger",
			click: () =>
				whileBusy(button, async () => (await deleting()).deletion(path, chosen(), matches)),
		},
		t.deleteChosen(0),
	);
	const selected = el("strong", {role: "status"}),
		compare = el("a", {class: "button"}, texts.compareSelected),
		actions = view !== "deleted" ? [compare, button] :
			deletedButtons(texts.restoreSelected, texts.purgeSelected, () => ({ids: chosen().map(one => one.id)})),
		bar = el("div", {class: "selection", hidden: true}, selected, actions);
	const all = el("input", {
		type: "checkbox",
		"aria-label": t.chooseAll,
		change: () => {
			for (const box of rows.querySelectorAll("tbody input"))
				/** @type {HTMLInputElement} */ (box).checked = all.checked;
		},
	});
	let anchor = -1;
	/** Shift-click extends a change to all rows since the previous click. @param {MouseEvent} event */
	const selectRange = ({target, shiftKey}) => {
		const boxes = /** @type {HTMLInputElement[]} */ ([...rows.querySelectorAll("tbody input")]),
			at = boxes.findIndex(box => box === target);
		if (at < 0) return;
		if (shiftKey && anchor >= 0)
			for (const box of boxes.slice(Math.min(at, anchor), Math.max(at, anchor) + 1))
				box.checked = boxes[at].checked;
		anchor = at;
	};
	const rows = table(
		[
			deletes && el("th", {class: "check"}, el("label", {"data-label": t.chooseAll}, all)),
			t.tag,
			showsTrust(versions) && trustHeading,
			t.digest,
			platformsHeading(versions),
			[order === "size" ? texts.totalSize : t.size, "number"],
			[view === "deleted" ? t.deletedAt : t.pushed, "time"],
			versions.some(actorOf) && [t.by, "time"],
			[view === "deleted" ? t.until : t.lastPull, "time"],
			[t.pulls, "number"],
			["", "act"],
		],
		versions.map(version => row(version, versions, deletes)),
		{
			click: selectRange,
			change: () => {
				const number = chosen().length;
				bar.hidden = number === 0;
				compare.hidden = number > 2;
				compare.href = compareAddress(chosen());
				fill(selected, texts.selected(count(number)));
				fill(button, t.deleteChosen(number));
			},
		},
	);
	// The bar precedes the table, so that the keyboard reaches it quickly from the first rows.
	return [deletes && bar, rows];
}

function searchForm() {
	return el(
		"form",
		{class: "find", role: "search"},
		el("input", {
			type: "search",
			name: "q",
			value: sought || tag,
			maxlength: "1000",
			placeholder: t.findTag,
			"aria-label": t.findTag,
		}),
		view === "deleted" && el("input", {type: "hidden", name: "view", value: view}),
	);
}

/** @param {boolean} paged whether other pages may have rows */
function emptyState(paged) {
	return el(
		"div",
		{class: "empty"},
		icon("tag"),
		el(
			"h2",
			null,
			paged ? texts.noneOnPage : view === "deleted" && sought !== "" ? texts.noneDeleted(sought) :
				sought + tag !== "" ? t.noSuchTag(sought || tag) :
				view === "deleted" ? t.nothingDeleted : t.noTags,
		),
		sought + tag !== "" && el("a", {href: address({view: view === "deleted" ? view : ""})}, t.dropFilter),
	);
}

/**
 * A tab's count. @param {string} view @param {string} counts such as "tags=412, versions=10000, deleted=1000+"
 * @param {Api.PackageFull["tagged"]} tagged the count without signature tags, which the list hides
 */
function tabCount(view, counts, tagged) {
	if (view === "tags" && tagged) counts = `tags=${tagged.tags}${tagged.complete ? "" : "+"}`;
	const [, number, more] = new RegExp(`${view === "all" ? "versions" : view}=(\\d+)(\\+?)`).exec(counts) ?? [];
	return number && [" ", el("span", {class: "count"}, count(Number(number)), more)];
}

/** The deletion dialogs are loaded on demand. */
const deleting = () => import("./deletion.js");

page(`${full} · ${t.versions}`, async state => {
	if (asked.has("base") || asked.has("head")) {
		const content = await (await import("./compare.js")).comparison(where).catch(nullIfNotFound);
		return content === null ? notFoundPage() : [await header(), ...content];
	}
	const pasted = await pastedAddress();
	if (pasted !== null) return redirectTo(pasted);
	const found = await versions().catch(nullIfNotFound);
	if (found === null) return missingPage(where);
	const admin = found.role === "admin" && state.read_only === null,
		data = found.data.filter(isListed);
	const mayMove = (await about())?.viewer.actions.push.allowed === true && !data[0]?.immutable_tags?.includes(tag);
	// The API counts deleted parts too, which the list omits.
	const listsDeleted = view === "deleted" && sought === "" && !asked.get("after"),
		counts = found.counts.replace(/deleted=[1-9].*/, listsDeleted ? `deleted=${data.length}${found.next ? "+" : ""}` : "");
	const tagged = (await about())?.tagged,
		// "Purge all" and the runs ignore the search, so they are not offered beside its results.
		undoes = admin && view === "deleted" && sought === "" && data.length > 0;
	purges = [state.user?.login, ...state.owned_organizations].includes(owner);
	// the session names the first 100 organizations only
	if (!purges && view === "deleted" && state.organizations.length >= 100)
		purges = (await about())?.viewer.actions.purge.allowed === true;
	return [
		await header(),
		tag !== "" && (await about())?.remote && (await waitingImages(path, tag, admin)),
		tag === "" && !!tagged?.waiting?.length && waitingTags(tagged.waiting, below("versions")),
		el(
			"div",
			{class: "bar"},
			el(
				"nav",
				{class: "tabs", "aria-label": texts.views},
				VIEWS.filter(one => one !== "deleted" || admin).map(one =>
					el(
						"a",
						{
							href: address({view: one === "tags" ? "" : one}),
							"aria-current": one === view && (view === "deleted" || sought + tag === "") && "page",
						},
						t.views[one],
						tabCount(one, counts, tagged),
					),
				),
			),
			view !== "deleted" &&
				sought + tag === "" &&
				choice(
					t.order,
					ORDERS.filter(one => one !== "severity" || one === order || showsTrust(data)).map(one =>
						[one, texts.orders[one]]),
					order,
					value => location.assign(here({sort: value === "created" ? "" : value})),
				),
			searchForm(),
			view !== "deleted" && found.role !== "auditor" && el("a", {class: "button", href: compareAddress(data)}, texts.compare),
			admin &&
				view !== "deleted" &&
				el("button", {type: "button", click: async () => (await deleting()).cleanUp(path)}, t.cleanUp),
			undoes && deletedButtons(texts.restoreAll, texts.purgeAll, () => ({all: true})),
		),
		undoes && [await recentDeletions(state.user?.login ?? ""), el("p", {class: "quiet"}, texts.withParts)],
		sought + tag !== "" && !data.some(one => [one.name, ...tagsOf(one)].includes(sought || tag)) &&
			(await deletionNotice(path, sought || tag, (await about())?.viewer)),
		data.length === 0 ? emptyState(found.next !== null || !!asked.get("after")) :
			versionTable(data, admin),
		pages(found.next),
		tag !== "" && tagHistory(path, tag, data[0]?.name, mayMove, found.role !== "auditor"),
	];
});
