// The form for the retention settings of an account or a package.
// Edited rules are a draft, which can be previewed, until they are saved.
import {
	api, ApiError, badge, choice, el, fill, guardUnsaved, keep, normalizeDuration, notice, onSubmit, showDialog, showErrors,
	showResult, showToast, splitList, t, table, whileBusy,
} from "./core.js";
import {previewEffects} from "./retention_preview";
import {
	checkSafeguards, describeKeep, describeMatch, editRule, inWords, isExclusion, shortDurations, textField,
} from "./retention_rule";
import {texts} from "../text/retention";

/** @typedef {import("./retention_rule.js").Rule} Rule */
/** @typedef {import("./retention_rule.js").Rules} Rules */

const OF_PACKAGE = location.pathname.includes("/packages/container/");
const PATTERN_LISTS = /** @type {const} */ (["protect", "fixed_tags"]);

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
	return el("button", {type: "button", click: () => import("./holds.js").then(show)}, label);
}

/** @param {Rule[]} rules @param {(place: number) => void} edit @param {(place: number) => void} remove */
function ruleTable(rules, edit, remove) {
	if (rules.length === 0) return el("p", {class: "quiet"}, OF_PACKAGE ? texts.noneOfPackage : texts.none);
	return table(
		[[t.name], [texts.takes], [texts.keeps], ["", "act"]],
		rules.map((one, place) =>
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
					el("button", {type: "button", click: () => remove(place)}, texts.remove),
				),
			),
		),
	);
}

/** @param {string} path @param {Rules} draft @param {number} days */
function previewDraft(path, draft, days) {
	checkSafeguards(draft);
	return previewEffects(path, draft, days, age => draft.rules.flatMap(rule => shortDurations(rule, age)));
}

/**
 * Calls `store`, after a confirmation unless the change is harmless.
 * @param {string} path @param {Rules} now @param {Rules} previewed @param {() => Promise<void>} store
 */
async function confirmSave(path, now, previewed, store) {
	const {deletes, content} = await previewDraft(path, previewed, 0);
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
}

/**
 * @param {string} path the account or package @param {Rules} now as they are stored @param {boolean} mayChange
 */
export function retentionForm(path, now, mayChange) {
	/** @type {Rules} */
	let draft = structuredClone(now);
	const rows = el("div"),
		conflict = el("div"),
		unsaved = el("span", {role: "status"}),
		save = el("button", {type: "submit", class: "main"}, t.save),
		wrong = el("p", {class: "wrong", role: "alert"});
	const differences = (/** @type {Rules} */ other) =>
		/** @type {(keyof Rules)[]} */ (Object.keys({...now, ...other})).filter(key => differ(now[key], other[key]));
	const edits = () => differences(draft);
	guardUnsaved(() => edits().length > 0);
	const changed = () => {
		showResult("preview");
		showResult("matches");
		drawDraft();
		if (!save.disabled) showToast("");
	};
	const drawDraft = () => {
		save.disabled = edits().length === 0;
		fill(unsaved, !save.disabled && badge(t.unsaved, "warning"));
		fill(rows, ruleTable(draft.rules, edit, put));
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
	const days = choice(texts.when, Object.entries(texts.whenChoices), "0", () => showResult("preview"));
	days.id = "when";
	const preview = async () => {
		const shown = JSON.stringify(draft),
			{content} = await previewDraft(path, structuredClone(draft), Number(days.value));
		if (shown === JSON.stringify(draft)) showResult("preview", content);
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
			showResult("matches", await (await import("./patterns.js")).storedMatches(path, "retention"));
		};
		await confirmSave(path, now, previewed, store);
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
				path === "user" && holdsButton(texts.clusters, ({showClusters}) => showClusters()),
			),
			setting("minimum_age", "24h"),
			setting("protect", "latest, stable"),
			setting("fixed_tags", "v*.*.*"),
			el("p", {class: "quiet"}, texts.exclusionsWhy, !OF_PACKAGE && texts.qualifiedWhy),
			el("div", {class: "line"}, el("label", {for: "when"}, texts.when), days, look, unsaved, save),
			conflict,
			wrong,
			el("div", {id: "matches"}),
			el("div", {id: "preview", class: "tidy", "aria-live": "polite"}),
		),
	);
	drawDraft();
	return keep("retention-form", onSubmit(form, wrong, confirmAndSave, texts.errors), () => edits().length > 0);
}
