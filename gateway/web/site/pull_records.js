// Who pulled some versions or packages. The version page and the Security section load it on demand.
import {api, badge, chip, count, el, fill, icon, loadInto, notice, session, table} from "./core.js";
import {columnsOf, exportButton} from "./csv.js";

const ROWS = 200; // for one click
const REQUESTS = 50;

/** @typedef {{package: string, digest?: string, cursor?: string}} Target */
/** @typedef {Api.PullRecord & {package: string}} Row */

const columns = {
	...columnsOf(["package", "digest", "tag"]),
	...columnsOf(["login", "deleted"], row => row.account),
	...columnsOf(["repository", "subject", "token_id", "token_last_eight", "merged", "redacted", "last_address"]),
	...columnsOf(["first_at", "last_at", "pull_count", "check_count", "covered_since", "covered_until"]),
};

/** @param {string} time */
const exact = time =>
	new Date(time).toLocaleString(document.documentElement.lang, {dateStyle: "medium", timeStyle: "short"});

/** @param {Row} one */
function recordRow(one) {
	const detail = (/** @type {any} */ text) => text && el("span", {class: "detail"}, el("bdi", null, text));
	const cell = (/** @type {string} */ label, /** @type {any[]} */ ...content) =>
		el("td", {class: "wraps", "data-label": label}, ...content);
	const name = one.repository ? texts.workflow(one.repository) : (one.account?.login ?? texts.anonymous);
	const token = one.token_last_eight && texts.token(one.token_last_eight);
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wraps"}, el("strong", null, name), " ", one.account?.deleted && badge(texts.deleted, ""),
			detail(one.subject), detail(one.merged ? texts.merged : token), detail(one.redacted && texts.redacted)),
		cell(texts.image, one.package, " ", one.tag && chip(one.tag),
			detail(el("code", {title: one.digest}, one.digest.slice(7, 19)))),
		cell(texts.address, one.last_address ?? "—"),
		cell(texts.first, exact(one.first_at)),
		cell(texts.last, exact(one.last_at)),
		cell(texts.pulls, count(one.pull_count), detail(one.check_count > 0 && texts.checks(count(one.check_count)))),
	);
}

/** @param {Target[]} targets @param {typeof api} [call] @param {boolean} [partial] more images may be affected */
export function pullRecords(targets, call = api, partial = false) {
	const owners = new Map(),
		warnings = new Set(partial ? [texts.partial] : []);
	let period = "";

	/** Only the owner's route finds deleted packages, and only the other admits a package's admins. */
	const request = async (/** @type {Target} */ {package: full, digest, cursor = ""}) => {
		const [login, ...rest] = full.split("/"),
			name = rest.join("/"),
			query = new URLSearchParams({per_page: "100", cursor, ...(digest && {digest})});
		if (!owners.has(login)) owners.set(login, (await api(`users/${encodeURIComponent(login)}`)).data.type);
		const owner = `${owners.get(login) === "Organization" ? "orgs" : "users"}/${login}`,
			own = login === (await session).user?.login;
		const refused = (/** @type {any} */ error) => ([403, 404].includes(error.status) ? null : Promise.reject(error));
		const encoded = encodeURIComponent(name);
		return (await call(`${own ? "user" : owner}/pull-records?package=${encoded}&${query}`).catch(refused))
			?? api(`${owner}/packages/container/${encodeURIComponent(encoded)}/pull-records?${query}`).catch(refused);
	};

	/** Reads a page of each target in turn. Two indexes can list the same image, whose records appear once. */
	const read = async (/** @type {{queue: Target[], seen: Set<string>} | null} */ position) => {
		const {queue: [target, ...queue], seen} = position ?? {queue: targets, seen: new Set()};
		/** @type {Api.PullRecords | undefined} */
		const page = (await request(target))?.data;
		if (page) period ||= texts.period(exact(page.since), exact(page.until));
		else warnings.add(texts.refused(target.package));
		if (page?.digest_unknown) warnings.add(texts.unknownDigest(target.package));
		for (const gap of page?.gaps ?? []) warnings.add(texts.gap(exact(gap.from), exact(gap.to), texts.gaps[gap.reason]));
		if (page?.cursor) queue.push({...target, cursor: page.cursor});
		const items = (page?.records ?? []).filter(one => !seen.has(one.id) && seen.add(one.id))
			.map(one => ({...one, package: target.package, covered_since: page?.since, covered_until: page?.until}));
		return {items, next: queue.length > 0 ? {queue, seen} : null, gap: warnings.size > 0 && texts.incomplete};
	};

	const top = el("div"),
		end = el("div");
	/** @type {Row[]} */
	const rows = [];
	/** @type {Parameters<typeof read>[0]} */
	let next = null;
	const more = async () => {
		const wanted = rows.length + ROWS;
		for (let sent = 0; sent < REQUESTS && rows.length < wanted; sent++) {
			const page = await read(next);
			rows.push(...page.items);
			next = page.next;
			if (next === null) break;
		}
		rows.sort((one, other) => other.last_at.localeCompare(one.last_at));
		const headings = [texts.client, texts.image, texts.address, texts.first, texts.last, texts.pulls];
		fill(
			top,
			rows.length > 0 && el("div", {class: "tools"}, el("h2", null, texts.found(rows.length, next !== null)),
				exportButton("pull-records", columns, read)),
			el("p", {class: "hint"}, period),
			warnings.size > 0 && notice("warning", el("strong", null, texts.incomplete),
				...[...warnings].map(text => el("div", null, text))),
			rows.length > 0 && table(headings, rows.map(recordRow)),
		);
		if (next !== null)
			return el("div", {class: "pages"}, el("button", {type: "button", click: () => loadInto(end, more)}, texts.more));
		return rows.length === 0 && period && el("div", {class: "empty"}, icon("find"), el("h2", null, texts.none));
	};
	loadInto(end, more);
	return el("section", {id: "pull-records", class: "part"}, top, end);
}

/** A form that names a package or a version, which may be deleted, and its records. @param {typeof api} call */
export function pullSearch(call) {
	const image = new URLSearchParams(location.search).get("image") ?? "",
		[name, digest] = image.toLowerCase().split("@");
	return [
		el("form", {class: "filters security-search", role: "search", "aria-label": texts.show},
			el("input", {type: "hidden", name: "view", value: "pulls"}),
			el("input", {type: "search", name: "image", value: image, required: true, pattern: "[^@: ]+/[^@: ]+(@.+)?",
				placeholder: "OWNER/NAME[@DIGEST]", title: "OWNER/NAME[@DIGEST]", "aria-label": texts.image}),
			el("button", {type: "submit", class: "main"}, texts.show)),
		image ? pullRecords([{package: name, digest}], call) : el("p", {class: "quiet"}, texts.searchWhy),
	];
}
