// /admin/packages: lists all packages, regardless of their visibility.
import {a, adminPage, findField, pageOf, pages} from "./admin.js";
import {el, t} from "./core.js";
import {packageTable} from "./listing.js";

adminPage(async () => {
	const {data, next} = await pageOf("admin/packages", ["q", "visibility"]);
	return [
		el("div", {class: "tools"}, findField(a.findPackage)),
		el("p", {class: "quiet"}, a.noRole),
		data.length > 0 ? packageTable(data, true) : el("p", {class: "lead"}, t.noPackageFits),
		pages(next),
	];
});
