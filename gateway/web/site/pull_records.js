// Who pulled some versions or packages. The version page and the Security section load it on demand.
import {api, badge, chip, count, el, fill, icon, loadInto, notice, session, table} from "./core.js";
import {columnsOf, exportButton} from "./csv";
import {texts} from "../text/pull_records";

const ROWS = 200; // for one click
const REQUESTS = 50;

/**
 * `package` is OWNER/NAME, OWNER, or "" for the whole site.
 * @typedef {{package: string, digest?: string, cursor?: string, known?: boolean}} Target
 */
/** @typedef {Api.PullTotal & Partial<Api.PullRecord>} Row a record, or an account's total */

const columns = {
	...columnsOf(["package", "digest", "tag"]),
	...columnsOf(["login", "deleted"], row => row.account),
	...columnsOf(["repository", "subject", "token_id", "token_last_eight", "merged", "redacted", "last_address"]),
	...columnsOf(["first_at", "last_at", "pull_count", "check_count", "covered_since", "covered_until"]),
	owner_deleted: (/** @type {Row} */ row) => row.owner?.deleted,
	...columnsOf(["blob", "warnings", "codespace"]),
};
const totalColumns = {
	...columnsOf(["login", "deleted"], row => row.account),
	...columnsOf(["record_count", "first_at", "last_at", "pull_count", "check_count"]),
	...columnsOf(["covered_since", "covered_until", "warnings"]),
};

/** @param {string} time */
const exact = time =>
	new Date(time).toLocaleString(document.documentElement.lang, {dateStyle: "medium", timeStyle: "short"});

/** Adds up the totals that several pages have for the same account. @param {Row[]} parts */
function addUp(parts) {
	/** @type {Map<number | undefined, Row>} */
	const sums = new Map();
	for (const part of parts) {
		const sum = sums.get(part.account?.id);
		sums.set(part.account?.id, sum === undefined ? part : {
			...sum,
			record_count: sum.record_count + part.record_count,
			pull_count: sum.pull_count + part.pull_count,
			check_count: sum.check_count + part.check_count,
			first_at: part.first_at < sum.first_at ? part.first_at : sum.first_at,
			last_at: part.last_at > sum.last_at ? part.last_at : sum.last_at,
		});
	}
	return [...sums.values()];
}

/** @param {Row} one */
function recordRow(one) {
	const detail = (/** @type {any} */ text) => text && el("span", {class: "detail"}, el("bdi", null, text));
	const cell = (/** @type {string} */ label, /** @type {any[]} */ ...content) =>
		el("td", {class: "wraps", "data-label": label}, ...content);
	const repository = one.repository ?? (one.redacted && one.last_address ? texts.hidden : null);
	const name = repository
		? (one.codespace ? texts.codespace : texts.workflow)(repository)
		: (one.account?.login ?? texts.anonymous);
	const token = one.token_last_eight && texts.token(one.token_last_eight);
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wraps"}, el("strong", null, name), " ", one.account?.deleted && badge(texts.deleted, ""),
			detail(one.codespace ? one.account?.login : one.subject), detail(one.merged ? texts.merged : token),
			detail(one.redacted && texts.redacted)),
		one.digest === undefined ? cell(texts.records, count(one.record_count)) : [
			cell(texts.image, one.package, " ", one.tag && chip(one.tag), " ",
				one.owner?.deleted && badge(texts.deletedOwner, ""), one.blob && badge(texts.layer, ""),
				detail(el("code", {title: one.digest}, one.digest.slice(7, 19)))),
			cell(texts.address, one.last_address ?? "—"),
		],
		cell(texts.first, exact(one.first_at)),
		cell(texts.last, exact(one.last_at)),
		cell(texts.pulls, count(one.pull_count), detail(one.check_count > 0 && texts.checks(count(one.check_count)))),
	);
}

/**
 * @param {Target[]} targets
 * @param {typeof api} [call] in the Administration section, its function for requests
 * @param {boolean} [partial] more images may be affected
 * @param {Record<string, string>} [filters] query parameters
 */
export function pullRecords(targets, call = api, partial = false, filters = {}) {
	const owners = new Map(),
		warnings = new Set(partial ? [texts.partial] : []);
	let period = "";
	const readsSite = async () => call !== api || !!(await session).user?.auditor;

	/** Only the site's route finds deleted owners, the owner's deleted packages, and the package's admits its admins. */
	const request = async (/** @type {Target} */ {package: full, digest, cursor = ""}) => {
		const [login, ...rest] = full.split("/"),
			name = rest.join("/"),
			query = new URLSearchParams({per_page: "100", cursor, ...(digest && {digest}), ...filters}),
			encoded = encodeURIComponent(name),
			named = `${name && `package=${encoded}&`}${query}`;
		const refused = (/** @type {any} */ error) => ([403, 404].includes(error.status) ? null : Promise.reject(error));
		if (await readsSite())
			return call(`admin/pull-records?${login && `owner=${encodeURIComponent(login)}&`}${named}`).catch(refused);
		if (login && !owners.has(login))
			owners.set(login, (await api(`users/${encodeURIComponent(login)}`).catch(refused))?.data.type);
		if (!owners.get(login)) return null;
		const owner = `${owners.get(login) === "Organization" ? "orgs" : "users"}/${login}`,
			own = login === (await session).user?.login;
		const found = await api(`${own ? "user" : owner}/pull-records?${named}`).catch(refused);
		if (found || !name) return found;
		return api(`${owner}/packages/container/${encodeURIComponent(encoded)}/pull-records?${query}`).catch(refused);
	};

	/** Reads a page of each target in turn. Two indexes can list the same image, whose records appear once. */
	const read = async (/** @type {{queue: Target[], seen: Set<string>} | null} */ position) => {
		const {queue: [target, ...queue], seen} = position ?? {queue: targets, seen: new Set()};
		/** @type {Api.PullRecords | undefined} */
		const page = (await request(target))?.data;
		if (page) period ||= texts.period(exact(page.since), exact(page.until));
		else if (await readsSite()) warnings.add(texts.unknownName(target.package, filters.account));
		else warnings.add(target.package ? texts.refused(target.package) : texts.needsOwner);
		const known = target.known || !page?.digest_unknown;
		if (!known && !page?.cursor) warnings.add(texts.unknownDigest(target.package));
		for (const code of page?.omitted ?? []) warnings.add(texts.omitted[code]);
		for (const gap of page?.gaps ?? []) warnings.add(texts.gap(exact(gap.from), exact(gap.to), texts.gaps[gap.reason]));
		if (page?.cursor) queue.push({...target, cursor: page.cursor, known});
		// Each row of an export states what the list lacks, because a CSV file has no other place for it.
		const coverage = {covered_since: page?.since, covered_until: page?.until, warnings: [...warnings].join(" ")};
		const items = (page?.totals ?? (page?.records ?? []).filter(one => !seen.has(one.id) && seen.add(one.id)))
			.map(one => ({record_count: 1, ...one, ...coverage}));
		return {items, next: queue.length > 0 ? {queue, seen} : null, gap: warnings.size > 0 && texts.incomplete};
	};

	const top = el("div"),
		end = el("div");
	/** @type {Row[]} */
	let rows = [];
	/** @type {Parameters<typeof read>[0]} */
	let next = null;
	const more = async () => {
		const wanted = filters.totals ? Infinity : rows.length + ROWS;
		for (let sent = 0; sent < REQUESTS && rows.length < wanted; sent++) {
			const page = await read(next);
			rows.push(...page.items);
			next = page.next;
			if (next === null) break;
		}
		if (filters.totals) rows = addUp(rows);
		rows.sort((one, other) => other.last_at.localeCompare(one.last_at));
		const details = filters.totals ? [texts.records] : [texts.image, texts.address],
			headings = [texts.client, ...details, texts.first, texts.last, texts.pulls],
			title = (filters.totals ? texts.accounts : texts.found)(rows.length, next !== null);
		const button = !filters.totals ? exportButton("pull-records", columns, read) : next === null &&
			exportButton("pull-totals", totalColumns,
				async () => ({items: rows, next: null, gap: warnings.size > 0 && texts.incomplete}));
		fill(
			top,
			rows.length > 0 && el("div", {class: "tools"}, el("h2", null, title), button),
			el("p", {class: "hint"}, period),
			warnings.size > 0 && notice("warning", el("strong", null, texts.incomplete),
				...[...warnings].map(text => el("div", null, text))),
			rows.length > 0 && table(headings, rows.map(recordRow)),
		);
		if (next !== null)
			return el("div", {class: "pages"}, el("button", {type: "button", click: () => loadInto(end, more)}, texts.more));
		return rows.length === 0 && period && el("div", {class: "empty"}, icon("find"),
			el("h2", null, warnings.size > 0 ? texts.noneFound : texts.none));
	};
	loadInto(end, more);
	return el("section", {id: "pull-records", class: "part"}, top, end);
}

/**
 * Reads [HOST/]OWNER[/NAME][:TAG][@DIGEST], or a digest alone. A tag can move, so it selects nothing.
 * @param {string} text @param {string} owner applies if the text names none
 */
function parseImage(text, owner) {
	const [reference, digest] = text.trim().toLowerCase().replace(/^(?=sha\d+:)/, "@").split("@"),
		parts = reference.replace(/^https?:\/\//, "").split("/");
	if (parts.length > 1 && (parts[0] === location.host || parts[0].includes(":"))) parts.shift();
	const [name, tag] = parts.join("/").split(":");
	return {target: {package: name || owner, digest}, ignoresTag: !!tag && !digest};
}

/**
 * A form that selects records, even of deleted images, and its results.
 * @param {typeof api} call @param {string} owner is searched unless the form names another
 */
export function pullSearch(call, owner) {
	const asked = new URLSearchParams(location.search),
		value = (/** @type {string} */ name) => asked.get(name) ?? "",
		{target, ignoresTag} = parseImage(value("image"), owner);
	/** The form has local times, to the minute. @param {string} key @param {number} seconds */
	const time = (key, seconds) =>
		value(key) && (new Date(Date.parse(value(key)) + seconds * 1000).toJSON() ?? value(key));
	const filters = Object.entries({account: value("account").trim(), token_last_eight: value("token").trim(),
		from: time("from", 0), to: time("to", 59), totals: value("totals")}).filter(([, text]) => text);
	const field = (/** @type {string} */ key, /** @type {string} */ label, /** @type {object} */ more) =>
		el("input", {type: "search", name: key, value: value(key), placeholder: label, "aria-label": label, ...more});
	const format = "[OWNER[/NAME]][@DIGEST]",
		siteLink = el("div");
	session.then(({user}) => call === api && user?.site_admin && !user.auditor && fill(siteLink,
		notice("", el("a", {href: `/admin/security${location.search}`}, texts.searchSite))));
	return [
		el("form", {class: "filters security-search pull-search", role: "search", "aria-label": texts.show},
			el("input", {type: "hidden", name: "view", value: "pulls"}),
			field("image", texts.image, {value: value("image") || owner, required: call === api,
				placeholder: format, title: format}),
			field("account", texts.account, {}),
			field("token", texts.tokenEnd, {pattern: " *\\S{8} *", title: texts.tokenEnd}),
			el("label", null, texts.from, field("from", texts.from, {type: "datetime-local"})),
			el("label", null, texts.to, field("to", texts.to, {type: "datetime-local"})),
			el("label", null, el("input", {type: "checkbox", name: "totals", value: "true", checked: !!value("totals")}),
				texts.totals),
			el("button", {type: "submit", class: "main"}, texts.show)),
		siteLink,
		ignoresTag && el("p", {class: "hint"}, texts.allVersions),
		asked.has("image")
			? pullRecords([target], call, false, Object.fromEntries(filters))
			: el("p", {class: "quiet"}, texts.searchWhy),
	];
}
