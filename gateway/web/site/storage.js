// Storage usage and retention rules. An account has a page for each, and a package has one for both (PKG/NAME/storage).
// Edited rules are a draft, which can be previewed, until they are saved.
import {
	accountAddress,
	accountHeader,
	api,
	ApiError,
	badge,
	card,
	choice,
	count,
	el,
	field,
	fill,
	guardUnsaved,
	icon,
	loadInto,
	normalizeDuration,
	notFoundPage,
	notice,
	nullIfNotFound,
	onSubmit,
	page,
	parseDuration,
	quotaBar,
	redirectTo,
	session,
	showDialog,
	showErrors,
	showToast,
	signInAddress,
	size,
	spellDuration,
	splitList,
	t,
	table,
	whileBusy,
	words,
} from "./core.js";
import {mayChangeSettings, packageHeader, packageHere, tagChips} from "./listing.js";
import {org, organizationPage} from "./organization.js";
import {addPartialMatches, partialMatchNotice, pauseNotice} from "./cleanup_notices.js";

/** @typedef {{name: string, packages?: string[], tags?: string[], untagged?: boolean, kinds?: string[],
 *	keep: Record<string, any>}} Rule */
/** @typedef {{fixed_tags: string[], protect: string[], minimum_age: string, rules: Rule[],
 *	protect_referrers?: boolean}} Rules */

const OF_PACKAGE = location.pathname.includes("/packages/container/"),
	OWN = location.pathname.startsWith("/settings/"),
	PLACE = location.pathname.endsWith("/retention") ? "retention" : "storage";
const here = OF_PACKAGE ? packageHere(true) : null;
const path = here?.path ?? (OWN ? "user" : `orgs/${org}`);
const header = here && packageHeader(here, "storage");
const SHOWN = 100; // images of a preview
const PATTERN_LISTS = /** @type {const} */ (["protect", "fixed_tags"]);
const TAG_PATTERN = /^!?[\w.*?-]{1,128}$/,
	PACKAGE_PATTERN = /^!?[a-z\d_./*?-]{1,255}$/,
	SAFEGUARD_PATTERN = OF_PACKAGE ? TAG_PATTERN : /^!?([a-z\d_./*?-]{1,255}:)?[\w.*?-]{1,128}$/;

/** @param {string} id @param {string} label @param {Record<string, any>} attributes @param {string} [hint] */
function textField(id, label, attributes, hint) {
	return field(label, el("input", {id, name: id, spellcheck: "false", autocomplete: "off", ...attributes}), hint);
}

const isExclusion = (/** @type {string} */ pattern) => pattern.startsWith("!");

/** The error text for a list of patterns, or false. @param {string[]} patterns */
function patternError(patterns, syntax = TAG_PATTERN) {
	const invalid = patterns.filter(one => !syntax.test(one) || /[*?]{9}/.test(one.replace(/[^*?:]/g, "")));
	if (invalid.length > 0) return (syntax === PACKAGE_PATTERN ? texts.invalidPackages : texts.invalidPatterns)(invalid);
	if (patterns.length > 0 && patterns.every(isExclusion)) return texts.onlyExclusions;
	return patterns.length > 20 && texts.tooManyPatterns;
}

/** The error text for a duration, or false. @param {string} [text] */
function durationError(text = "") {
	return !(parseDuration(text) <= 3650 * 86400) && texts.errors.minimum_age;
}

const inWords = (/** @type {string} */ duration) => spellDuration(parseDuration(duration));

/** Warns about durations below the minimum age, which may be meant as months. @param {Rule} rule @param {number} age seconds */
function shortDurations({name, keep}, age) {
	const short = new Set([keep.pushed_within, keep.pulled_within].map(text => parseDuration(text ?? "")).filter(seconds => seconds > 0 && seconds < age));
	return [...short].map(seconds => notice("warning", texts.belowMinimumAge(name, spellDuration(seconds), spellDuration(age))));
}

/**
 * Reports all invalid fields of a form together, because the API reports only the first.
 * @param {Record<string, string | false>} messages by field
 */
function rejectInvalid(messages) {
	const errors = Object.entries(messages).flatMap(([name, message]) => (message ? [{field: name, code: "local", message}] : []));
	if (errors.length > 0) throw Object.assign(new ApiError(errors[0].message, 0), {errors});
}

// Storage used

/** @param {any} used */
function usageSummary(used) {
	const {versions} = used,
		counted = used.quota_used ?? used.size;
	const details = [
		used.unique_size !== null && texts.unique(size(used.unique_size)),
		used.deleted_size > 0 && texts.deleted(size(used.deleted_size)),
	].filter(Boolean);
	return [
		quotaBar(counted, used.quota_size),
		versions && quotaBar(versions.used, versions.limit, {format: texts.versions, label: texts.quota}),
		(counted >= (used.quota_size ?? Infinity) || (versions && versions.used >= versions.limit)) &&
			notice("danger", texts.pushesBlocked),
		details.length > 0 && el("p", null, details.join(" · ")),
		!used.complete && el("p", {class: "soon"}, texts.incomplete),
		el("p", {class: "quiet"}, texts.storageWhy),
	];
}

/**
 * The quota button. Owners set the quotas of their packages and site admins all others, so no one sets their own.
 * The dialog is rarely needed and is loaded on demand.
 * @param {any} used
 */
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
					el("td", {class: "number minor"}, size(one.deleted_size)),
				),
			),
		)
	);
}

/** The API lists at most 30 packages. @param {number} listed */
function linkToAll(listed) {
	return listed >= 30 && el("p", {class: "more"}, texts.largestOnly(listed), el("a", {href: `${accountAddress(OWN ? mine : org)}?sort=size`}, texts.allBySize));
}

// Rules

/** "newest 3 by version of each minor version, or pulled within 30 days" @param {Record<string, any>} keep */
function describeKeep(keep) {
	const newest =
		keep.newest !== undefined &&
		texts.newest(count(keep.newest)) +
			(keep.order === "version" ? texts.byVersion : "") +
			(keep.per && keep.per !== "rule" ? texts.pers[keep.per] : "") +
			(keep.group_suffixes ? texts.grouped : "");
	return [
		newest,
		keep.pushed_within && texts.pushedWithin(inWords(keep.pushed_within)),
		keep.pulled_within && texts.pulledWithin(inWords(keep.pulled_within)),
	]
		.filter(Boolean)
		.join(texts.and);
}

/** @param {Rule} one */
function describeMatch(one) {
	const images = [one.tags ?? [], one.untagged ? texts.untagged : [], (one.kinds ?? []).map(kind => `(${kind})`)];
	return images.flat().join(", ") + (one.packages ? texts.inPackages(one.packages) : "");
}

/** The error text for an order that contradicts the rule, or false. @param {Rule["keep"]} keep @param {boolean} [untagged] */
function orderError({order, per}, untagged) {
	if (order !== "version") return ["major", "minor"].includes(per) && texts.needsVersionOrder;
	return (per === "prefix" || untagged === true) && texts.needsPushOrder;
}

/** The error text for a rule's name, or false. @param {Rule} rule @param {Rule[]} others */
function nameError({name, packages}, others) {
	if (name === "" || new Blob([name]).size > 100) return texts.invalidName;
	return others.some(one => one.name === name && (packages ?? one.packages)) && texts.nameTaken;
}

/** The error texts of the rule dialog, by field. @param {Rule} rule */
function ruleErrors({packages = [], tags = [], untagged, keep}) {
	return {
		packages: patternError(packages, PACKAGE_PATTERN),
		tags: tags.length > 0 || untagged ? patternError(tags) : texts.noSelection,
		newest: Object.keys(keep).length === 0 && texts.noCondition,
		order: orderError(keep, untagged),
		pushed: durationError(keep.pushed_within),
		pulled: durationError(keep.pulled_within),
	};
}

/** Says what a valid rule deletes and what it leaves. @param {Rule} rule */
function ruleSentences({packages, tags: patterns, untagged, kinds, keep}) {
	const tags = patterns?.filter(one => !isExclusion(one)),
		excluded = (patterns ?? []).filter(isExclusion).map(one => one.slice(1));
	const selection = [tags && texts.taggedImages(tags), tags && untagged && texts.and, untagged && texts.untaggedImages, kinds && texts.ofKinds(kinds)];
	if (packages) selection.push(texts.inPackages(packages));
	const exceptions = describeKeep({...keep, newest: keep.newest || undefined});
	return [
		el("p", null, el("strong", null, texts.deletes(selection.filter(Boolean).join(""), exceptions))),
		excluded.length > 0 && el("p", null, texts.excludedTags(excluded)),
		!OF_PACKAGE && keep.newest > 0 && el("p", null, texts.perPackage),
		tags && !tags.includes("*") && el("p", null, texts.allTagsMustMatch),
		tags && keep.order === "version" && el("p", null, texts.onlyVersions),
	];
}

/** The dialog that creates a rule or edits `old`. @param {Rule | null} old @param {Rules} draft @returns {Promise<Rule>} */
function editRule(old, draft) {
	const keep = old?.keep ?? {pushed_within: "30d"};
	const per = choice(texts.per, Object.entries(texts.perChoices), keep.per ?? "rule", () => undefined),
		order = choice(texts.order, Object.entries(texts.orderChoices), keep.order ?? "pushed", () => undefined);
	const untagged = el("input", {type: "checkbox", checked: old?.untagged === true});
	const group = el("input", {type: "checkbox", id: "group", checked: keep.group_suffixes === true});
	order.id = "order";
	per.id = "per";
	const scope = {value: (old?.packages ?? []).join(", "), placeholder: texts.example("ci/*, !ci/base")};
	const span = {placeholder: texts.example("30d"), maxlength: "40"};
	const fields = el(
		"div",
		{class: "tidy"},
		textField("name", t.name, {value: old?.name ?? "", required: true, maxlength: "100"}),
		!OF_PACKAGE && textField("packages", texts.packages, scope, texts.packagesWhy),
		textField("tags", texts.tags, {value: (old?.tags ?? []).join(", "), placeholder: texts.example("pr-*, sha-*")}, texts.tagsWhy),
		el("label", null, untagged, texts.alsoUntagged),
		el("h3", null, texts.keep),
		el(
			"div",
			{class: "fields"},
			textField("newest", texts.newestField, {type: "number", min: "0", max: "1000000", value: keep.newest ?? ""}),
			field(texts.order, order),
			field(texts.per, per),
			textField("pushed", texts.pushedField, {...span, value: keep.pushed_within ?? ""}),
			textField("pulled", texts.pulledField, {...span, value: keep.pulled_within ?? ""}),
		),
		el("label", null, group, texts.groupSuffixes),
	);
	const text = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (fields.querySelector(`#${id}`)).value.trim();
	/** @returns {Rule} */
	const read = () => {
		const newest = text("newest"),
			tags = splitList(text("tags")),
			packages = OF_PACKAGE ? [] : splitList(text("packages") || (old?.packages ? "*" : ""));
		return {
			...(old?.kinds && {kinds: old.kinds}),
			name: text("name"),
			...(packages.length > 0 && {packages}),
			...(tags.length > 0 && {tags}),
			...(untagged.checked && {untagged: true}),
			keep: {
				...(newest !== "" && {newest: Number(newest)}),
				...(newest !== "" && order.value !== "pushed" && {order: order.value}),
				...(newest !== "" && per.value !== "rule" && {per: per.value}),
				...(newest !== "" && order.value === "version" && group.checked && {group_suffixes: true}),
				...(text("pushed") !== "" && {pushed_within: normalizeDuration(text("pushed"))}),
				...(text("pulled") !== "" && {pulled_within: normalizeDuration(text("pulled"))}),
			},
		};
	};
	const summary = el("div", {id: "rule-summary"}),
		warnings = el("div", {id: "rule-warnings", class: "tidy", "aria-live": "polite"});
	const describe = () => {
		const rule = read();
		fill(summary, Object.values(ruleErrors(rule)).find(Boolean) || ruleSentences(rule));
		fill(warnings, shortDurations(rule, parseDuration(draft.minimum_age)));
	};
	const apply = async () => {
		rejectInvalid({name: nameError(read(), draft.rules.filter(one => one !== old)), ...ruleErrors(read())});
		return read();
	};
	fields.addEventListener("input", describe);
	describe();
	const content = [fields, notice("", summary), warnings, el("p", {class: "quiet"}, texts.applyWhy)];
	return showDialog(old === null ? texts.add : texts.change, content, texts.apply, apply, {guard: true});
}

// Previews

/**
 * Evaluates the rules at a time in the future, or now if `seconds` is 0. Stops reading pages after one minute.
 * @param {Rules} draft @param {number} seconds
 */
async function previewRules(draft, seconds) {
	const end = Date.now() + 60000;
	// The extra minutes allow for a browser whose clock is behind the server's.
	const at = seconds > 0 && {at: new Date(Date.now() + (seconds + 300) * 1000).toISOString().replace(/\.\d+/, "")};
	const found = {gone: 0, bytes: 0, age: 0, cursor: null, pause: null, going: /** @type {any[]} */ ([]), staying: /** @type {any[]} */ ([])};
	/** @type {Api.PartialMatches | undefined} */
	let partial;
	/** @type {Record<string, number>} */
	const kept = {};
	do {
		const body = {...draft, ...at, kept: OF_PACKAGE, cursor: found.cursor};
		const {data} = await api(`${path}/retention/preview`, {method: "POST", body});
		for (const one of data.packages) {
			found.gone += one.deleted;
			found.bytes += one.freed_size;
			partial = addPartialMatches(partial, one.partial_matches);
			for (const [reason, images] of Object.entries(one.kept_matches ?? {})) kept[reason] = (kept[reason] ?? 0) + images;
		}
		for (const one of data.images) {
			const rows = one.deleted ? found.going : found.staying;
			if (rows.length < SHOWN) rows.push(one);
		}
		found.age = Math.max(found.age, data.minimum_age_seconds ?? 0);
		found.cursor = data.cursor;
		found.pause = data.cleanup_pause;
	} while (found.cursor !== null && Date.now() < end);
	return {...found, partial, kept};
}

/** Why the rules keep images whose tags all match. @param {Record<string, number>} kept images by reason */
function keptMatches(kept) {
	const reasons = Object.entries(kept).sort(([, a], [, b]) => b - a);
	return reasons.length > 0 && el("p", null, texts.keptMatches(reasons.map(([reason, images]) => texts.keptBecause[reason].replace("#", count(images)))));
}

/** @param {any[]} images */
function imageTable(images) {
	return table(
		[[texts.image], [texts.why]],
		images.map(one =>
			el(
				"tr",
				null,
				el(
					"td",
					{class: "wide"},
					!OF_PACKAGE && el("span", {class: "quiet"}, el("bdi", null, one.package), " "),
					one.tags.length > 0 ? tagChips(one.tags, null) : el("code", null, one.name.slice(0, 19)),
				),
				el("td", null, one.deleted ? texts.letGo(one.rule) : texts.reasons[one.reason](one.rule, one.tag)),
			),
		),
	);
}

/**
 * Previews the rules twice: now, and at a later time. By default, that is when all existing images have passed the
 * minimum age, because the first preview alone makes a rule look harmless on images that were just pushed.
 * @param {Rules} draft @param {number} [days]
 */
async function previewEffects(draft, days = 0) {
	rejectInvalid({
		minimum_age: durationError(draft.minimum_age),
		protect: patternError(draft.protect, SAFEGUARD_PATTERN),
		fixed_tags: patternError(draft.fixed_tags, SAFEGUARD_PATTERN),
	});
	const now = await previewRules(draft, 0),
		age = Math.max(parseDuration(draft.minimum_age), now.age),
		seconds = days > 0 ? days * 86400 : age;
	const later = seconds > 0 ? await previewRules(draft, seconds) : now;
	const line = (/** @type {string} */ when, /** @type {typeof now} */ {gone, bytes}) =>
		el("p", null, when, " ", el("strong", null, texts.goes(gone, size(bytes))));
	const deletes = now.gone + later.gone > 0;
	const content = [
		pauseNotice(now.pause),
		notice(
			deletes ? "warning" : "",
			line(texts.nextRun, now),
			seconds > 0 && line(days > 0 ? texts.inDays(days) : texts.afterAge(spellDuration(age)), later),
			keptMatches(later.kept),
			(now.cursor ?? later.cursor) !== null && el("p", null, texts.andMore),
		),
		...draft.rules.flatMap(rule => shortDurations(rule, age)),
		partialMatchNotice(later.partial, !deletes),
		later.gone > 0 && imageTable(later.going),
		later.gone > SHOWN && el("p", {class: "quiet"}, texts.notShown(count(later.gone - SHOWN))),
		later.staying.length > 0 && el("details", null, el("summary", null, texts.keptImages), imageTable(later.staying)),
	];
	return {deletes, content};
}

/** @param {unknown} a @param {unknown} b */
const differ = (a, b) => JSON.stringify(a) !== JSON.stringify(b);

/** Lists the settings that another user has changed. @param {Rules} stored @param {(keyof Rules)[]} keys */
function conflictNotice(stored, keys) {
	const describeRule = (/** @type {Rule} */ one) => `${one.name} (${describeMatch(one)}: ${describeKeep(one.keep)})`;
	const item = (/** @type {keyof Rules} */ key) => {
		const value = key === "rules" ? stored.rules.map(describeRule).join("; ") : [stored[key]].flat().join(", ");
		return el("p", null, el("strong", null, texts[key], ": "), el("bdi", null, key === "minimum_age" ? inWords(value) : value || texts.empty));
	};
	return notice("warning", el("p", null, texts.theirs), keys.map(item));
}

/** One line for each list that has patterns in `a` that it lacks in `b`. @param {Rules} a @param {Rules} b @param {Record<string, string>} labels */
function patternsOnlyIn(a, b, labels) {
	return PATTERN_LISTS.flatMap(key => {
		const patterns = a[key].filter(one => !b[key].includes(one));
		return patterns.length > 0 ? [el("p", null, labels[key], " ", el("strong", null, patterns.join(", ")))] : [];
	});
}

/** @param {string} label @param {(holds: typeof import("./holds.js")) => Promise<void>} show */
function holdsButton(label, show) {
	return el("button", {type: "button", click: () => import("./holds.js").then(show).catch(error => showToast(error.message))}, label);
}

/** @param {Rules} now as they are stored @param {boolean} mayChange @param {boolean} protects referrers, in effect */
function editor(now, mayChange, protects) {
	/** @type {Rules} */
	let draft = structuredClone(now);
	const rows = el("div"),
		seen = el("div", {class: "tidy", "aria-live": "polite"}),
		conflict = el("div"),
		unsaved = el("span", {role: "status"}),
		save = el("button", {type: "submit", class: "main"}, t.save),
		wrong = el("p", {class: "wrong", role: "alert"});
	const differences = (/** @type {Rules} */ other) =>
		/** @type {(keyof Rules)[]} */ (Object.keys({...now, ...other})).filter(key => differ(now[key], other[key]));
	const edits = () => differences(draft);
	guardUnsaved(() => edits().length > 0);
	const toggle = () => {
		draft.protect_referrers = referrers.checked;
		changed();
	};
	const referrers = el("input", {type: "checkbox", id: "protect_referrers", change: toggle}),
		advice = el("span");
	const changed = () => {
		fill(seen);
		referrers.checked = draft.protect_referrers ?? protects;
		fill(advice, !referrers.checked && badge(texts.recommended, "warning"));
		save.disabled = edits().length === 0;
		if (!save.disabled) showToast("");
		fill(unsaved, !save.disabled && badge(t.unsaved, "warning"));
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
									" ",
									el("button", {type: "button", click: () => put(place)}, texts.remove),
								),
							),
						),
					)
				: el("p", {class: "quiet"}, OF_PACKAGE ? texts.noneOfPackage : texts.none),
		);
	};
	/** Replaces a rule, or removes it if there is no new one. @param {number} place @param {...Rule} made */
	const put = (place, ...made) => {
		draft.rules.splice(place, 1, ...made);
		changed();
	};
	const edit = (/** @type {number} */ place) => editRule(draft.rules[place] ?? null, draft).then(made => put(place, made));
	/** @param {"fixed_tags" | "protect" | "minimum_age"} key @param {string} example */
	const setting = (key, example) => {
		const input = (/** @type {any} */ {target}) => {
			if (key === "minimum_age") draft[key] = normalizeDuration(target.value);
			else draft[key] = splitList(target.value);
			changed();
		};
		const attributes = {value: [draft[key]].flat().join(", "), placeholder: texts.example(example), input};
		return textField(key, texts[key], {...attributes, required: key === "minimum_age"}, texts.hints[key]);
	};
	const days = choice(texts.when, Object.entries(texts.whenChoices), "0", () => fill(seen));
	days.id = "when";
	const preview = async () => {
		const shown = JSON.stringify(draft),
			{content} = await previewEffects(structuredClone(draft), Number(days.value));
		if (shown === JSON.stringify(draft)) fill(seen, content);
		fill(wrong, showErrors(form, new ApiError("", 0)) || null); // clears the errors of an earlier attempt
	};
	const look = el(
		"button",
		{
			type: "button",
			click: () => whileBusy(look, preview).catch(error => fill(wrong, showErrors(form, error, texts.errors))),
		},
		t.preview,
	);
	// Takes other users' changes into the draft, and fails if they have changed a field that was also edited here.
	const mergeStored = async () => {
		const stored = (await api(`${path}/retention`)).data,
			theirs = differences(stored),
			ours = edits();
		for (const key of theirs.filter(one => !ours.includes(one))) {
			Object.assign(draft, {[key]: structuredClone(stored[key])});
			if (key !== "rules") form.elements[key].value = [stored[key]].flat().join(", ");
		}
		now = stored;
		changed();
		const both = theirs.filter(key => edits().includes(key));
		if (both.length === 0) return;
		fill(conflict, conflictNotice(stored, both));
		throw new ApiError(texts.conflict, 409);
	};
	const confirmAndSave = async () => {
		await mergeStored();
		// The user can keep typing during the preview, so only the previewed state is saved.
		const previewed = structuredClone(draft),
			body = {...previewed, base: now};
		const store = async () => {
			const {data} = await api(`${path}/retention`, {method: "PUT", body}).catch(error => {
				throw error.status === 409 ? new ApiError(texts.changedMeanwhile, 409) : error;
			});
			now = data;
			if (!differ(draft, previewed)) draft = structuredClone(now);
			fill(conflict);
			changed();
			showToast(t.saved);
		};
		const {deletes, content} = await previewEffects(previewed);
		const removed = patternsOnlyIn(now, previewed, texts.removedFrom),
			changes = [...removed, ...patternsOnlyIn(previewed, now, texts.addedTo)];
		const excludes = PATTERN_LISTS.some(key => previewed[key].some(one => isExclusion(one) && !now[key].includes(one))),
			weakens = excludes || removed.length > 0;
		const summary = [
			changes.length > 0 && notice(weakens ? "warning" : "", changes),
			content,
			el("p", {class: "quiet"}, texts.saveWhy),
		];
		if (!deletes && !weakens && previewed.rules.length === 0) await store();
		else showDialog(texts.saveTitle, summary, texts.saveRules, store, {danger: deletes});
	};
	const form = el(
		"form",
		null,
		el(
			"fieldset",
			{class: "tidy", disabled: !mayChange},
			rows,
			el(
				"div",
				null,
				el("button", {type: "button", click: () => edit(draft.rules.length)}, texts.add),
				" ",
				OF_PACKAGE && holdsButton(texts.holds, ({showHolds}) => showHolds(path)),
				OWN && holdsButton(texts.clusters, ({showClusters}) => showClusters()),
			),
			setting("minimum_age", "24h"),
			setting("protect", "latest, stable"),
			setting("fixed_tags", "v*.*.*"),
			el("p", {class: "quiet"}, texts.exclusionsWhy, !OF_PACKAGE && texts.qualifiedWhy),
			!OF_PACKAGE && el("label", null, referrers, texts.protect_referrers, " ", advice),
			!OF_PACKAGE && el("p", {class: "quiet"}, texts.hints.protect_referrers),
			el("div", {class: "line"}, el("label", {for: "when"}, texts.when), days, look, unsaved, save),
			conflict,
			wrong,
			seen,
		),
	);
	changed();
	return onSubmit(form, wrong, confirmAndSave, texts.errors);
}

// The page

let mine = "";

/** Returns everything that the page shows. */
async function load() {
	const {data} = await api(`${path}/storage?include=${OF_PACKAGE ? "" : "packages,"}quota,retention`);
	const limit = data.quota_versions ?? null;
	if (OF_PACKAGE && limit !== null) data.versions = {limit, used: (await api(path)).data.version_count};
	return {...data, by_site_admin: (await session).user?.site_admin};
}

/**
 * The text is the same whether or not the owner has rules, because a package's admins may be unable to read them.
 * @param {string} owner @param {string[]} owned the organizations that the viewer owns
 */
function inheritedRules(owner, owned) {
	const href = owner === mine ? "/settings/retention" : `/organizations/${owner}/settings/retention`;
	return el("p", null, texts.inherited(owner), " ", [mine, ...owned].includes(owner) && el("a", {href}, texts.ownerRules));
}

/** @param {any} used @param {boolean} mayChange @param {HTMLElement} [inherited] */
function draw(used, mayChange, inherited) {
	const usage = card(texts.storage, usageSummary(used), mayChange && quota(used));
	if (!OF_PACKAGE && PLACE === "storage")
		return [usage, el("p", {class: "part"}, el("a", {href: "retention"}, texts.toRules)), largestPackages(used.packages), linkToAll(used.packages.length)];
	const form = editor(used.retention, mayChange, used.protect_referrers);
	const rules = [el("p", {class: "quiet"}, texts.rulesWhy), inherited, pauseNotice(used.cleanup_pause), form];
	return [OF_PACKAGE && usage, el("section", {class: OF_PACKAGE ? "part tidy" : "tidy"}, (OF_PACKAGE || OWN) && el("h2", null, texts.rules), rules)];
}

if (OWN || here !== null)
	page(here ? `${here.full} · ${t.packageTabs.storage}` : t.accountPages[PLACE], async ({user, owned_organizations}) => {
		if (user === null) return redirectTo(signInAddress());
		const mayChange = await mayChangeSettings(here);
		mine = user.login;
		const content = el("div");
		if (here !== null) {
			const found = await load().catch(error => (error.status === 403 ? error.message : nullIfNotFound(error)));
			if (found === null) return notFoundPage();
			fill(
				content,
				typeof found === "string"
					? el("div", {class: "empty"}, icon("lock"), el("p", null, found))
					: draw(found, mayChange, inheritedRules(here.owner, owned_organizations)),
			);
			return [await header, content];
		}
		await loadInto(content, async () => draw(await load(), mayChange));
		return [accountHeader(PLACE), content];
	});
else organizationPage(PLACE, load, (found, {manages}) => [null, ...draw(found, manages)]);
