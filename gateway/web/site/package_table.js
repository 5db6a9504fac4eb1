// The table of packages in lists and search results.
import {ago, chip, count, el, kindIcon, size, t, table} from "./core.js";
import {visibilityMark} from "./listing";
import {statusMarks} from "./marks";
import {severityBar, trustCell} from "./trust_marks";
import {texts} from "../text/package_table";

/** The values of the API's `sort`, and their columns. @type {Record<string, string>} */
export const sortNames = {
	name: t.name,
	tag_severity: texts.vulnerabilities,
	severity: texts.allVersions,
	size: texts.size,
	pulls: texts.pulls,
	updated: t.changed,
};

export const defaultSort = "updated";
const sorted = new URLSearchParams(location.search).get("sort") || defaultSort;

/** @param {Api.Package} one with its summary @param {boolean} named with its owner @param {boolean} scanned */
function packageRow(one, named, scanned) {
	const {tags, version_id, status, trust, vulnerabilities, truncated, recent_pulls, size: bytes} =
		/** @type {Api.PackageSummary} */ (one.summary);
	const path = one.html_url ? new URL(one.html_url).pathname : null; // empty if the viewer cannot open the package
	const prefix = named && el("span", {class: "owner"}, `${one.owner.login}/`);
	const link = el(path ? "a" : "span", {class: "name", href: path}, prefix, el("bdi", null, one.name));
	const about = one.description && el("span", {class: "about brief"}, el("bdi", null, one.description));
	// PKG/package/NAME becomes PKG/NAME/ID, as in packageHere().
	const version = path?.replace(/^((?:\/[^/]+){4})\/package(?!\/package(?:$|\/|%))/, "$1")
		.concat(`/${version_id}`);
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wide"}, el("div", {class: "entry"}, kindIcon(one.kind), el("div", null, link, " ", visibilityMark(one.visibility), about))),
		el("td", {class: "newest"}, tags.map(tag => Object.assign(chip(tag), {title: tag})), statusMarks({status}, version)),
		scanned && trustCell({trust: trust ?? undefined}, version && `${version}?tab=vulnerabilities`),
		sorted === "severity" && el("td", {"data-label": texts.allVersions},
			vulnerabilities && severityBar(vulnerabilities, path, truncated ? "critical" : null)),
		el("td", {class: sorted === "size" ? "number" : "number minor"}, size(bytes)),
		el("td", {class: sorted === "pulls" ? "number" : "number minor", "data-label": t.pulls}, count(recent_pulls)),
		el("td", {class: "time"}, ago(one.updated_at, "short")),
	);
}

/**
 * @param {Api.Package[]} rows from a request with include=summary @param {boolean} named with their owners
 * @param {(sort: string) => string} [addressOf] makes the headings links that set `sort` in the page's URL
 */
export function packageTable(rows, named, addressOf) {
	const scanned = rows.some(one => one.summary?.trust);
	/** @param {string} sort @param {string} style @param {string} [title] */
	const heading = (sort, style, title) =>
		el(
			"th",
			{scope: "col", class: style, title,
				"aria-sort": addressOf && sort === sorted && (sort === "name" ? "ascending" : "descending")},
			addressOf ? el("a", {href: addressOf(sort === sorted ? "" : sort)}, sortNames[sort]) : sortNames[sort],
		);
	return table(
		[
			heading("name", ""),
			texts.tag,
			scanned && heading("tag_severity", "", texts.vulnerabilitiesWhy),
			sorted === "severity" && heading("severity", ""),
			heading("size", "number", texts.sizeWhy),
			heading("pulls", "number"),
			heading("updated", "time"),
		],
		rows.map(one => packageRow(one, named, scanned)),
	);
}
