// The sortable lists of users and organizations, and their columns for storage, quota and packages.
import {a, address, pages} from "./admin";
import {api, badge, count, el, size, t} from "./core.js";

const asked = new URLSearchParams(location.search),
	sort = /^(size|quota|packages|members|created|state)$/.exec(asked.get("sort") ?? "")?.[0] ?? "name";

/** Loads the page that the URL selects. @param {"user" | "organization"} type */
export async function accountPage(type) {
	const page = Number(/^[1-9]\d{0,5}$/.exec(asked.get("after") ?? "") ?? 1),
		{data, last} = await api(`admin/accounts?${new URLSearchParams({type, sort, q: asked.get("q") ?? "", page: String(page)})}`);
	return {accounts: /** @type {Api.AccountUsage[]} */ (data), pager: pages(page < last ? String(page + 1) : null)};
}

/** A column heading that sorts the list. @param {string} key @param {string} text @param {string} [style] */
export function sortHeading(key, text, style) {
	const order = key === sort && (key === "name" ? "ascending" : "descending");
	return el("th", {scope: "col", class: style, "aria-sort": order}, el("a", {href: address({sort: key})}, text));
}

/** The limit, and the share of it that is used, which includes manifests and uploads. @param {Api.AccountUsage} account */
export function quotaOf({quota_size: limit, quota_warn_size: warn, quota_used}) {
	const used = quota_used ?? 0;
	if (limit === null) return null;
	const mark = used >= limit ? badge(t.overQuota, "danger", "warning") : used >= (warn ?? limit * 0.9) && badge(t.nearQuota, "warning", "warning");
	return [size(limit), limit > 0 && el("span", {class: "quiet"}, ` (${count(Math.floor((100 * used) / limit))}%)`), mark && [" ", mark]];
}

export function usageHeadings() {
	return [sortHeading("size", a.storage, "number"), sortHeading("quota", a.quota), sortHeading("packages", t.packages, "number")];
}

/** @param {Api.AccountUsage} account */
export function usageCells(account) {
	return [
		el("td", {class: "number", "data-label": a.storage}, size(account.size)),
		el("td", {"data-label": a.quota}, quotaOf(account)),
		el("td", {class: "number", "data-label": t.packages}, count(account.packages)),
	];
}
