// /admin/packages: lists all packages, regardless of their visibility.
import {a, address, adminPage, findField, pageOf, pages} from "./admin";
import {el, t} from "./core.js";
import {packageTable} from "./package_table";

const FILTERS = ["q", "visibility", "sort"];

adminPage(async () => {
	// Both lists have the same order and cursors, so the second contains each package of the first that the admin can read.
	const [{data, next}, readable] = await Promise.all([pageOf("admin/packages", FILTERS, {include: "summary"}), pageOf("packages", FILTERS)]);
	const ids = new Set(readable.data.map((/** @type {Api.Package} */ one) => one.id)),
		rows = data.map((/** @type {Api.Package} */ one) => (ids.has(one.id) ? one : {...one, html_url: ""}));
	return [
		el("div", {class: "tools"}, findField(a.findPackage)),
		el("p", {class: "quiet"}, a.noRole),
		data.length > 0 ? packageTable(rows, true, sort => address({sort})) : el("p", {class: "lead"}, t.noPackageFits),
		pages(next),
	];
});
