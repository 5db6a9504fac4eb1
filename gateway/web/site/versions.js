// PKG/NAME/versions: lists a package's tags, all its versions, or its deleted versions. The view, filter and page are
// kept in the URL.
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
	loadInto,
	notFoundPage,
	nullIfNotFound,
	page,
	showToast,
	t,
	table,
	whileBusy,
} from "./core.js";
import {packageHere, platformsOf, sizeOf, tagsOf, versionsOf} from "./listing.js";

/** @typedef {import("./listing.js").Version} Version */

const ROWS = 30;
const {owner, name, full, path, below, heading} = packageHere(true);
const asked = new URLSearchParams(location.search);
const VIEWS = ["tags", "all", "deleted"];
const view = VIEWS.includes(asked.get("view") ?? "") ? /** @type {string} */ (asked.get("view")) : "tags";
const tag = asked.get("tag") ?? ""; // that one
const sought = asked.get("q") ?? ""; // of its name
const ORDERS = ["created", "downloads", "last_downloaded"];
const order = ORDERS.find(one => one === asked.get("sort") && view !== "deleted") ?? "created";

/** @param {Record<string, string>} parameters */
function address(parameters) {
	const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== ""));
	return `${location.pathname}${query.size > 0 ? `?${query}` : ""}`;
}

/**
 * What the view, the finder or a link to a tag asks for.
 * @returns {Promise<{data: Version[], next: string | null, role: string | null, counts: string, nextPage?: number}>}
 */
async function versions() {
	const after = `after=${encodeURIComponent(asked.get("after") ?? "")}&per_page=${ROWS}`;
	if (tag !== "") return list(`${path}/versions?include=counts&tag=${encodeURIComponent(tag)}`, 0);
	if (/^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/.test(sought))
		return list(`${path}/versions?include=counts&digest=${sought}`, 0);
	if (sought !== "") {
		const found = await list(`${path}/tags?include=counts&q=${encodeURIComponent(sought)}&${after}`, ROWS);
		return {...found, data: versionsOf(found.data)};
	}
	const filter = `${path}/versions?include=counts&${{tags: "tagged=true&", all: "", deleted: "state=deleted&"}[view]}`;
	if (order === "created") return list(`${filter}${after}`, ROWS);
	const number = Number(asked.get("page") ?? 1);
	const {last, ...found} = await api(`${filter}sort=${order}&page=${number}&per_page=${ROWS}`);
	return {...found, next: null, nextPage: number < last ? number + 1 : 0};
}

/** The view and the filter as they are, with another place. @param {Record<string, string>} place */
function here(place) {
	return address({view: view === "tags" ? "" : view, q: sought, sort: order === "created" ? "" : order, ...place});
}

/** @param {string | null} next @param {number} nextPage */
function pages(next, nextPage) {
	const begun = asked.get("after") || Number(asked.get("page") ?? 1) > 1;
	const address = next !== null ? here({after: decodeURIComponent(next)}) : here({page: String(nextPage)});
	return (
		(begun || next !== null || nextPage > 0) &&
		el(
			"nav",
			{class: "pages", "aria-label": t.pages},
			begun && el("a", {href: here({})}, t.first),
			(next !== null || nextPage > 0) && el("a", {rel: "next", href: address}, t.next),
		)
	);
}

/** Its tags; without any what it belongs to, by a name of this page. @param {Version} version @param {Version[]} versions */
function nameOf(version, versions) {
	const tags = tagsOf(version),
		href = below(version.id);
	if (tags.length === 0 && version.parents.length === 0) return el("a", {class: "quiet", href}, t.noTag);
	if (tags.length === 0) {
		const parent = versions.find(one => version.parents.includes(one.name) && tagsOf(one).length > 0);
		const text =
			parent && version.parents.length === 1
				? t.partOfOne(tagsOf(parent)[0])
				: t.partOf(version.parents.length);
		return el("a", {class: "quiet child", href, title: version.parents.join("\n")}, text);
	}
	return [
		tags
			.slice(0, 8)
			.map((/** @type {string} */ one, /** @type {number} */ at) =>
				el("a", {class: at === 0 ? "name tag" : "tag", href}, one),
			),
		tags.length > 8 &&
			el("span", {class: "quiet", title: tags.slice(8, 200).join("\n")}, ` +${tags.length - 8}`),
	];
}

/** @param {Version} version */
async function restore(version) {
	await api(`${path}/versions/${version.id}/restore`, {method: "POST"}).catch(nullIfNotFound); // somebody else was faster
	showToast(t.restored);
	location.reload();
}

let purges = false; // may the viewer delete for good, as owners may?

/** What the tag has led to, for those who want to know; `#history` has it open. */
function tagHistory() {
	const place = el("section");
	const read = async () => {
		const {data} = await list(`${path}/tags/${encodeURIComponent(tag)}/history?per_page=${ROWS}&after=`, ROWS);
		const rows = data.map((/** @type {Api.TagChange} */ one) =>
			el(
				"tr",
				null,
				el(
					"td",
					{class: "wide"},
					t.changes[one.change],
					" ",
					el(
						"a",
						{href: address({q: one.digest}), title: one.digest},
						el("code", null, one.digest.replace(/^sha\d+:/, "").slice(0, 12)),
					),
				),
				el("td", {class: "time"}, one.changed_by?.login),
				el("td", {class: "time"}, ago(one.changed_at, "short")),
			),
		);
		return rows.length === 0
			? el("p", {class: "quiet"}, t.noHistory)
			: el("table", {class: "rows"}, el("tbody", null, rows));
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

/** @param {Version} version */
function lastCell(version) {
	if (view !== "deleted") return copyButton(`${location.host}/${full}@${version.name}`, t.copyByDigest);
	const button = el(
		"button",
		{type: "button", click: () => whileBusy(button, () => restore(version)).catch(error => showToast(error.message))},
		t.restore,
	);
	if (version.deferred) return el("span", {class: "quiet", title: t.deferredWhy}, t.deferred);
	const purge = async () => (await deleting()).purge(path, version, name);
	return [button, purges && [" ", el("button", {type: "button", class: "danger", click: purge}, t.purge)]];
}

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
		el(
			"td",
			{class: "minor"},
			el(
				"a",
				{href: below(version.id), title: version.name},
				el("code", null, version.name.replace(/^sha\d+:/, "").slice(0, 12)),
			),
		),
		el("td", null, platformsOf(version)),
		el("td", {class: "number"}, sizeOf(version)),
		el("td", {class: "time"}, ago(version.deleted_at ?? version.updated_at, "short")),
		el("td", {class: "time minor"}, (version.deleted_by ?? version.pushed_by ?? version.updated_by)?.login),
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
			disabled: true,
			click: () =>
				whileBusy(button, async () => (await deleting()).deletion(path, chosen())).catch(error =>
					showToast(error.message),
				),
		},
		t.deleteChosen(0),
	);
	const all = el("input", {
		type: "checkbox",
		"aria-label": t.chooseAll,
		change: () => {
			for (const box of rows.querySelectorAll("tbody input"))
				/** @type {HTMLInputElement} */ (box).checked = all.checked;
		},
	});
	const rows = table(
		[
			deletes && el("th", {class: "check"}, all),
			t.tag,
			t.digest,
			t.platforms,
			[t.size, "number"],
			[view === "deleted" ? t.deletedAt : t.pushed, "time"],
			[t.by, "time"],
			[view === "deleted" ? t.until : t.lastPull, "time"],
			[t.pulls, "number"],
			["", "act"],
		],
		versions.map(version => row(version, versions, deletes)),
		{
			change: () => {
				const number = chosen().length;
				button.disabled = number === 0;
				fill(button, t.deleteChosen(number));
			},
		},
	);
	return [rows, deletes && el("div", {class: "below"}, button)];
}

function searchForm() {
	return el(
		"form",
		{class: "find", role: "search"},
		el("input", {
			type: "search",
			name: "q",
			value: sought || tag,
			maxlength: "200",
			placeholder: t.findTag,
			"aria-label": t.findTag,
		}),
	);
}

function emptyState() {
	return el(
		"div",
		{class: "empty"},
		icon("tag"),
		el(
			"h2",
			null,
			sought + tag !== "" ? t.noSuchTag(sought || tag) : view === "deleted" ? t.nothingDeleted : t.noTags,
		),
		sought + tag !== "" && el("a", {href: address({})}, t.dropFilter),
	);
}

/** How many a tab has: "tags=412, versions=10000, deleted=1000+". @param {string} counts @param {string} view */
function tabCount(counts, view) {
	const [, number, more] = new RegExp(`${view === "all" ? "versions" : view}=(\\d+)(\\+?)`).exec(counts) ?? [];
	return number && [" ", el("span", {class: "count"}, count(Number(number)), more)];
}

/** What deletes comes when somebody wants to. */
const deleting = () => import("./deletion.js");

page(`${full} · ${t.versions}`, async state => {
	const found = await versions().catch(nullIfNotFound);
	if (found === null) return notFoundPage();
	const admin = found.role === "admin" && state.read_only === null,
		{data, next} = found;
	purges = [state.user?.login, ...state.owned_organizations].includes(owner);
	// the session names the first 100 organizations only
	if (!purges && view === "deleted" && state.organizations.length >= 100)
		purges = (await api(`${path}?include=viewer`)).data.viewer.actions.purge.allowed;
	return [
		el(
			"div",
			{class: "title"},
			heading(t.versions.toLowerCase()),
		),
		el(
			"div",
			{class: "bar"},
			el(
				"nav",
				{class: "tabs", "aria-label": t.versions},
				VIEWS.filter(one => one !== "deleted" || admin).map(one =>
					el(
						"a",
						{
							href: address({view: one === "tags" ? "" : one}),
							"aria-current": one === view && sought + tag === "" && "page",
						},
						t.views[one],
						tabCount(found.counts, one),
					),
				),
			),
			view !== "deleted" &&
				sought + tag === "" &&
				choice(
					t.order,
					ORDERS.map(one => [one, t.orders[one]]),
					order,
					value => location.assign(here({sort: value === "created" ? "" : value})),
				),
			searchForm(),
			admin &&
				view !== "deleted" &&
				el("button", {type: "button", click: async () => (await deleting()).cleanUp(path)}, t.cleanUp),
		),
		data.length === 0 ? emptyState() : versionTable(data, admin && view !== "deleted"),
		pages(next, found.nextPage ?? 0),
		tag !== "" && tagHistory(),
	];
});
