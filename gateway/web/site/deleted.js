// /organizations/ORG/settings/deleted and /settings/deleted: lists deleted packages, and restores or purges them.
import {
	accountHeader,
	ago,
	api,
	ApiError,
	deleteOrForce,
	el,
	fill,
	icon,
	list,
	loadInto,
	page,
	redirectTo,
	showDialog,
	showToast,
	signInAddress,
	t,
	table,
	whileBusy,
} from "./core.js";
import {org, organizationPage} from "./organization";
import {texts} from "../text/deleted";

/** @typedef {import("./organization.js").Scene} Scene */

const ROWS = 30;
const after = new URLSearchParams(location.search).get("after") ?? "";
const own = location.pathname === "/settings/deleted";
const path = `${own ? "user" : `orgs/${org}`}/deleted-packages`;

/** @param {Api.Package} one */
function purge(one) {
	const name = el("input", {id: "name", required: true, autocomplete: "off", autocapitalize: "none"});
	return showDialog(
		texts.purgeTitle(one.name),
		[
			el("p", null, texts.purgeWhy),
			el("div", {class: "field"}, el("label", {for: "name"}, texts.typeName(one.name)), name),
		],
		texts.purgeIt,
		async () => {
			if (name.value.trim() !== one.name) throw new ApiError(texts.otherName, 0);
			await deleteOrForce(api, `${path}/${one.id}/purge`, "POST");
		},
		{danger: true},
	);
}

/** @param {Required<Api.Package>} one @param {Scene} scene */
function row(one, scene) {
	const wrong = el("span", {class: "wrong", role: "alert"});
	const restore = el(
		"button",
		{
			type: "button",
			click: () =>
				whileBusy(restore, () =>
					api(`${path}/${one.id}/restore`, {method: "POST"}).then(
						() => showToast(texts.restored(one.name)),
						error => fill(wrong, error.message),
					),
				),
		},
		t.restore,
	);
	return el(
		"tr",
		{"data-row": true},
		el("td", {class: "wide"}, el("span", {class: "name"}, el("bdi", null, one.name)), wrong),
		el(
			"td",
			{class: "time", "data-label": texts.deleted},
			ago(one.deleted_at),
			one.deleted_by && texts.by(one.deleted_by.login),
		),
		el("td", {class: "time", "data-label": texts.until}, one.restorable_until && ago(one.restorable_until)),
		el(
			"td",
			null,
			scene.manages &&
				el("button", {type: "button", class: "link danger", click: () => purge(one)}, texts.purge),
		),
		el("td", {class: "act"}, scene.mayChange && restore),
	);
}

const load = () => list(`${path}?after=${after}&per_page=${ROWS}`, ROWS);

/** @param {{data: Required<Api.Package>[], next: string | null}} found @param {Scene} scene */
function draw({data, next}, scene) {
	return [
		null,
		data.length > 0
			? table(
					[[texts.package], [texts.deleted, "time"], [texts.until, "time"], [""], ["", "act"]],
					data.map(one => row(one, scene)),
				)
			: el("div", {class: "empty"}, icon("box"), el("h2", null, texts.none), el("p", null, texts.noneWhy)),
		(next !== null || after !== "") &&
			el(
				"nav",
				{class: "pages", "aria-label": t.pages},
				after !== "" && el("a", {href: location.pathname}, t.newest),
				next !== null && el("a", {rel: "next", href: `?after=${next}`}, t.older),
			),
	];
}

if (own)
	page(t.accountPages.deleted, async ({user, read_only}) => {
		if (user === null) return redirectTo(signInAddress());
		const content = el("div"),
			mayChange = read_only === null;
		await loadInto(content, async () => draw(await load(), {mine: user.login, mayChange, manages: mayChange}));
		return [accountHeader("deleted"), content];
	});
else organizationPage("deleted", load, draw);
