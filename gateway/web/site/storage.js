// Storage usage and retention rules of an organization, a user (/settings/storage) or a package (PKG/NAME/storage).
// Edited rules are a draft, which can be previewed, until they are saved.
import {
	accountTabs,
	ago,
	api,
	choice,
	count,
	el,
	fill,
	icon,
	loadInto,
	notFoundPage,
	nullIfNotFound,
	page,
	redirectTo,
	session,
	showDialog,
	showToast,
	signInAddress,
	size,
	t,
	table,
	whileBusy,
	words,
} from "./core.js";
import {packageHere} from "./listing.js";
import {org, organizationPage, rule} from "./organization.js";

/** @typedef {{name: string, tags?: string[], untagged?: boolean, kinds?: string[], keep: Record<string, any>}} Rule */
/** @typedef {{fixed_tags: string[], protect: string[], minimum_age: string, rules: Rule[]}} Rules */

const OF_PACKAGE = location.pathname.includes("/packages/container/"),
	OWN = location.pathname === "/settings/storage";
const here = OF_PACKAGE ? packageHere(true) : null;
const path = here?.path ?? (OWN ? "user" : `orgs/${org}`);
const SHOWN = 100; // images of a preview

/** @param {string} id @param {string} label @param {Record<string, any>} attributes */
function field(id, label, attributes) {
	return el(
		"div",
		{class: "field"},
		el("label", {for: id}, label),
		el("input", {id, name: id, spellcheck: "false", autocomplete: "off", ...attributes}),
	);
}

/** @param {string} text @returns {string[]} */
const list = text => text.split(/[\s,]+/).filter(Boolean);

// Storage used

/** 12 GB of 50 GB. @param {any} used */
function usageSummary(used) {
	return el(
		"p",
		{class: "line"},
		el("strong", null, size(used.size)),
		used.quota_size !== null && texts.ofQuota(size(used.quota_size)),
		used.unique_size !== null && el("span", {class: "quiet"}, texts.unique(size(used.unique_size))),
		used.deleted_size > 0 && el("span", {class: "quiet"}, texts.deleted(size(used.deleted_size))),
		!used.complete && el("span", {class: "soon"}, texts.incomplete),
	);
}

/** Owners set those of their packages, site admins the others: not whom one binds. Few need it, so it comes when it is asked for. @param {any} used */
function quota(used) {
	const mayChange = OF_PACKAGE ? used.unique_size !== null : used.by_site_admin;
	const change = async () => {
		const [{askQuota}, {admin}] = await Promise.all([import("./quota.js"), import("./admin.js")]);
		await askQuota(OWN ? `users/${mine}` : path, OF_PACKAGE ? api : admin);
		location.reload();
	};
	return (
		mayChange &&
		el("button", {type: "button", click: () => change().catch(error => showToast(error.message))}, texts.quota)
	);
}

/** @param {Required<Api.StorageUsed>["packages"][0][]} packages the largest ones */
function largestPackages(packages) {
	const home = `/${OWN ? "users" : "orgs"}/${OWN ? mine : org}/packages/container/`;
	return (
		packages.length > 0 &&
		table(
			[[t.name], [texts.storage, "number"], [texts.deletedHead, "number"]],
			packages.map(one =>
				el(
					"tr",
					{"data-row": true},
					el(
						"td",
						{class: "wide"},
						el(
							"a",
							{class: "name", href: `${home}package/${encodeURIComponent(one.name)}`},
							el("bdi", null, one.name),
						),
					),
					el("td", {class: "number"}, size(one.size)),
					el("td", {class: "number"}, size(one.deleted_size)),
				),
			),
		)
	);
}

// Rules

/** "newest 3 by version of each minor version, or pulled within 30d" @param {Record<string, any>} keep */
function describeKeep(keep) {
	const newest =
		keep.newest !== undefined &&
		texts.newest(count(keep.newest)) +
			(keep.order === "version" ? texts.byVersion : "") +
			(keep.per && keep.per !== "rule" ? texts.pers[keep.per] : "") +
			(keep.group_suffixes ? texts.grouped : "");
	return [
		newest,
		keep.pushed_within && texts.pushedWithin(keep.pushed_within),
		keep.pulled_within && texts.pulledWithin(keep.pulled_within),
	]
		.filter(Boolean)
		.join(texts.or);
}

/** @param {Rule} one */
function describeMatch(one) {
	return [...(one.tags ?? []), ...(one.untagged ? [texts.untagged] : []), ...(one.kinds ?? []).map(kind => `(${kind})`)].join(" ");
}

/** Asks for a rule, with the one before in the fields. @param {Rule | null} old @returns {Promise<Rule>} */
function editRule(old) {
	const keep = old?.keep ?? {pushed_within: "30d"};
	const per = choice(texts.per, Object.entries(texts.perChoices), keep.per ?? "rule", () => undefined),
		order = choice(texts.order, Object.entries(texts.orderChoices), keep.order ?? "pushed", () => undefined);
	const untagged = el("input", {type: "checkbox", checked: old?.untagged === true});
	const group = el("input", {type: "checkbox", id: "group", checked: keep.group_suffixes === true});
	const span = {placeholder: "30d", maxlength: "40"};
	const fields = el(
		"div",
		null,
		field("name", t.name, {value: old?.name ?? "", required: true, maxlength: "100"}),
		field("tags", texts.tags, {value: (old?.tags ?? []).join(" "), placeholder: "pr-* tmp-?"}),
		el("label", null, untagged, texts.alsoUntagged),
		el("h3", null, texts.keep),
		el(
			"div",
			{class: "fields"},
			field("newest", texts.newestField, {type: "number", min: "0", max: "1000000", value: keep.newest ?? ""}),
			order,
			per,
			field("pushed", texts.pushedField, {...span, value: keep.pushed_within ?? ""}),
			field("pulled", texts.pulledField, {...span, value: keep.pulled_within ?? ""}),
		),
		el("label", null, group, texts.groupSuffixes),
	);
	const text = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (fields.querySelector(`#${id}`)).value.trim();
	return showDialog(old === null ? texts.add : texts.change, [fields, el("p", {class: "quiet"}, texts.how)], texts.apply, async () => {
		const newest = text("newest"),
			tags = list(text("tags"));
		return {
			...(old?.kinds && {kinds: old.kinds}),
			name: text("name"),
			...(tags.length > 0 && {tags}),
			...(untagged.checked && {untagged: true}),
			keep: {
				...(newest !== "" && {newest: Number(newest)}),
				...(newest !== "" && order.value !== "pushed" && {order: order.value}),
				...(newest !== "" && per.value !== "rule" && {per: per.value}),
				...(newest !== "" && order.value === "version" && group.checked && {group_suffixes: true}),
				...(text("pushed") !== "" && {pushed_within: text("pushed")}),
				...(text("pulled") !== "" && {pulled_within: text("pulled")}),
			},
		};
	});
}

/** What rules would do, of all pages; of very many packages those of the first minute. @param {Record<string, any>} draft */
async function previewRules(draft) {
	const end = Date.now() + 60000,
		found = {gone: 0, bytes: 0, images: 0, cursor: null, going: /** @type {any[]} */ ([]), staying: /** @type {any[]} */ ([])};
	do {
		const {data} = await api(`${path}/retention/preview`, {method: "POST", body: {...draft, cursor: found.cursor}});
		for (const one of data.packages) {
			found.gone += one.deleted;
			found.bytes += one.freed_size;
		}
		for (const one of data.images) {
			const rows = one.deleted ? found.going : found.staying;
			if (rows.length < SHOWN) rows.push(one);
		}
		found.images += data.images.length;
		found.cursor = data.cursor;
	} while (found.cursor !== null && Date.now() < end);
	return found;
}

/** What goes stands first. @param {Awaited<ReturnType<typeof previewRules>>} found */
function previewResults({gone, bytes, images, cursor, going, staying}) {
	const rows = [...going, ...staying].slice(0, SHOWN);
	return [
		el("p", null, el("strong", null, texts.goes(gone, size(bytes))), cursor !== null && ` ${texts.andMore}`),
		rows.length > 0 &&
			table(
				[[texts.image], [texts.why]],
				rows.map(one =>
					el(
						"tr",
						null,
						el(
							"td",
							{class: "wide"},
							!OF_PACKAGE && el("span", {class: "quiet"}, el("bdi", null, one.package), " "),
							one.tags.length > 0
								? el("strong", null, one.tags.slice(0, 5).join(", "))
								: el("code", null, one.name.slice(0, 19)),
						),
						el("td", null, one.deleted ? texts.letGo(one.rule) : texts.reasons[one.reason](one.rule, one.tag)),
					),
				),
			),
		images > rows.length && el("p", {class: "quiet"}, texts.notShown(count(images - rows.length))),
	];
}

/** What clusters have said that they run, and ending that. */
async function showHolds() {
	const {data, last} = await api(`${path}/holds?per_page=100`);
	/** @type {Map<string, {images: number, until: string}>} */
	const clusters = new Map();
	for (const {cluster, until} of data) {
		const {images, until: before} = clusters.get(cluster) ?? {images: 0, until};
		clusters.set(cluster, {images: images + 1, until: until > before ? until : before});
	}
	const end = (/** @type {string} */ cluster) =>
		api(`${path}/holds/${encodeURIComponent(cluster)}`, {method: "DELETE"}).then(
			() => location.reload(),
			error => showToast(error.message),
		);
	const rows = [...clusters].map(([cluster, {images, until}]) =>
		el(
			"tr",
			null,
			el("td", {class: "wide"}, el("bdi", null, cluster)),
			el("td", {class: "number"}, count(images)),
			el("td", {class: "time"}, ago(until, "short")),
			el("td", {class: "act"}, el("button", {type: "button", click: () => end(cluster)}, texts.endHold)),
		),
	);
	return showDialog(
		texts.holds,
		[
			el("p", {class: "quiet"}, rows.length > 0 ? texts.holdsWhy : texts.noHolds),
			rows.length > 0 && table([[texts.cluster], [texts.images, "number"], [texts.until], ["", "act"]], rows),
			last > 1 && el("p", {class: "quiet"}, texts.firstHolds),
		],
		t.close,
		async () => null,
	);
}

/** @param {Rules} now as they are stored @param {boolean} mayChange */
function editor(now, mayChange) {
	/** @type {Rules} */
	let draft = structuredClone(now);
	const rows = el("div"),
		seen = el("div", {"aria-live": "polite"}),
		wrong = el("p", {class: "wrong", role: "alert"});
	const changed = () => {
		fill(seen);
		save.disabled = JSON.stringify(draft) === JSON.stringify(now);
		fill(
			rows,
			draft.rules.length > 0
				? table(
						[[t.name], [texts.takes], [texts.keeps], ["", "act"]],
						draft.rules.map((one, place) =>
							el(
								"tr",
								null,
								el("td", null, el("bdi", null, one.name)),
								el("td", null, describeMatch(one)),
								el("td", {class: "wide"}, describeKeep(one.keep)),
								el(
									"td",
									{class: "act"},
									el("button", {type: "button", click: () => edit(place)}, texts.edit),
									el("button", {type: "button", click: () => put(place)}, texts.remove),
								),
							),
						),
					)
				: el("p", {class: "quiet"}, OF_PACKAGE ? texts.noneOfPackage : texts.none),
		);
	};
	/** In the place of one; without a new one it is gone. @param {number} place @param {...Rule} made */
	const put = (place, ...made) => {
		draft.rules.splice(place, 1, ...made);
		changed();
	};
	const edit = (/** @type {number} */ place) => editRule(draft.rules[place] ?? null).then(made => put(place, made));
	/** Tags of one kind, with blanks between them. @param {"fixed_tags" | "protect"} key */
	const tags = key =>
		field(key, texts[key], {
			value: draft[key].join(" "),
			placeholder: "latest *.*.*",
			input: (/** @type {any} */ event) => {
				draft[key] = list(event.target.value);
				changed();
			},
		});
	const days = choice(texts.when, Object.entries(texts.whenChoices), "0", () => fill(seen));
	const look = el(
		"button",
		{
			type: "button",
			click: () =>
				whileBusy(look, async () => {
					const at = new Date(Date.now() + Number(days.value) * 86400000).toISOString().replace(/\.\d+/, "");
					const body = {...draft, kept: OF_PACKAGE, ...(days.value !== "0" && {at})};
					fill(seen, previewResults(await previewRules(body)));
					fill(wrong);
				}).catch(error => fill(wrong, error.message)),
		},
		t.preview,
	);
	const save = el(
		"button",
		{
			type: "button",
			class: "main",
			click: () =>
				whileBusy(save, async () => {
					// Somebody else may have changed the rest since it was loaded.
					const body = Object.fromEntries(
						Object.entries(draft).filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(/** @type {any} */ (now)[key])),
					);
					now = (await api(`${path}/retention`, {method: "PUT", body})).data;
					draft = structuredClone(now);
					fill(wrong);
					changed();
					showToast(t.saved);
				}).catch(error => fill(wrong, error.message)),
		},
		t.save,
	);
	changed();
	return el(
		"fieldset",
		{class: "tidy", disabled: !mayChange},
		rows,
		el(
			"div",
			{class: "line"},
			el("button", {type: "button", click: () => edit(draft.rules.length)}, texts.add),
			OF_PACKAGE &&
				el("button", {type: "button", click: () => showHolds().catch(error => showToast(error.message))}, texts.holds),
		),
		tags("protect"),
		tags("fixed_tags"),
		el("div", {class: "line"}, days, look, save),
		wrong,
		seen,
	);
}

// The page

let mine = "";

/** All that the page shows. */
async function load() {
	const {data} = await api(`${path}/storage?include=${OF_PACKAGE ? "" : "packages,"}quota,retention`);
	return {...data, by_site_admin: (await session).user?.site_admin};
}

/**
 * The text is the same whether or not the owner has rules, because a package's admins may be unable to read them.
 * @param {string} owner @param {string[]} owned the organizations that the viewer owns
 */
function inheritedRules(owner, owned) {
	const href = owner === mine ? "/settings/storage" : `/organizations/${owner}/settings/storage`;
	return el("p", null, texts.inherited(owner), " ", [mine, ...owned].includes(owner) && el("a", {href}, texts.ownerRules));
}

/** @param {any} used @param {boolean} mayChange @param {HTMLElement} [inherited] */
function draw(used, mayChange, inherited) {
	return [
		rule(texts.storage, texts.storageWhy, [usageSummary(used), quota(used)]),
		!OF_PACKAGE && largestPackages(used.packages),
		el("section", {class: "part"}, el("h2", null, texts.rules), el("p", {class: "quiet"}, texts.rulesWhy), inherited, editor(used.retention, mayChange)),
	];
}

if (OWN || here !== null)
	page(here ? `${here.full} · ${texts.storage.toLowerCase()}` : t.accountPages.storage, async ({user, read_only, owned_organizations}) => {
		if (user === null) return redirectTo(signInAddress());
		mine = user.login;
		const content = el("div");
		if (here !== null) {
			const found = await load().catch(error => (error.status === 403 ? error.message : nullIfNotFound(error)));
			if (found === null) return notFoundPage();
			fill(
				content,
				typeof found === "string"
					? el("div", {class: "empty"}, icon("lock"), el("p", null, found))
					: draw(found, read_only === null, inheritedRules(here.owner, owned_organizations)),
			);
			return [el("div", {class: "title"}, here.heading(texts.storage.toLowerCase())), content];
		}
		await loadInto(content, async () => draw(await load(), read_only === null));
		return [el("div", {class: "title"}, el("h1", null, t.settings)), accountTabs("storage"), content];
	});
else organizationPage("storage", load, (found, {manages}) => [null, ...draw(found, manages)]);
