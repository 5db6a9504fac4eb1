// One retention rule: its validation, its description in words, and the dialog that edits it.
import {
	ApiError, choice, count, el, field, fill, normalizeDuration, notice, parseDuration, showDialog, spellDuration,
	splitList, t,
} from "./core.js";
import {texts} from "../text/retention_rule";

/** @typedef {{name: string, packages?: string[], tags?: string[], untagged?: boolean, kinds?: string[],
 *	keep: Record<string, any>}} Rule */
/** @typedef {{fixed_tags: string[], protect: string[], minimum_age: string, rules: Rule[]}} Rules */

const OF_PACKAGE = location.pathname.includes("/packages/container/");
const TAG_PATTERN = /^!?[\w.*?-]{1,128}$/,
	PACKAGE_PATTERN = /^!?[a-z\d_./*?-]{1,255}$/,
	SAFEGUARD_PATTERN = OF_PACKAGE ? TAG_PATTERN : /^!?([a-z\d_./*?-]{1,255}:)?[\w.*?-]{1,128}$/;

/** @param {string} id @param {string} label @param {Record<string, any>} attributes @param {string} [hint] */
export function textField(id, label, attributes, hint) {
	return field(label, el("input", {id, name: id, spellcheck: "false", autocomplete: "off", ...attributes}), hint);
}

export const isExclusion = (/** @type {string} */ pattern) => pattern.startsWith("!");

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

export const inWords = (/** @type {string} */ duration) => spellDuration(parseDuration(duration));

/** Warns about durations below the minimum age, which may be meant as months. @param {Rule} rule @param {number} age seconds */
export function shortDurations({name, keep}, age) {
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

/** @param {Rule["keep"]} keep */
const ignoresPulls = keep => keep.pulled_within !== undefined && parseDuration(keep.pulled_within) === 0;

/** "newest 3 by version of each minor version, or pulled within 30 days" @param {Record<string, any>} keep */
export function describeKeep(keep) {
	const newest =
		keep.newest !== undefined &&
		texts.newest(count(keep.newest)) +
			(keep.order === "version" ? texts.byVersion : "") +
			(keep.per && keep.per !== "rule" ? texts.pers[keep.per] : "") +
			(keep.group_suffixes ? texts.grouped : "");
	return [
		newest,
		keep.pushed_within && texts.pushedWithin(inWords(keep.pushed_within)),
		keep.pulled_within && !ignoresPulls(keep) && texts.pulledWithin(inWords(keep.pulled_within)),
	]
		.filter(Boolean)
		.join(texts.and);
}

/** @param {Rule} one */
export function describeMatch(one) {
	const images = [one.tags ?? [], one.untagged ? texts.untagged : [], (one.kinds ?? []).map(kind => `(${kind})`)];
	const scope = one.packages ? texts.inPackages(one.packages) : "";
	return images.flat().join(", ") + scope + (ignoresPulls(one.keep) ? texts.evenIfPulled : "");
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
		el("p", null, ignoresPulls(keep) ? texts.pullsIgnored : texts.pullsKeep),
		excluded.length > 0 && el("p", null, texts.excludedTags(excluded)),
		!OF_PACKAGE && keep.newest > 0 && el("p", null, texts.perPackage),
		tags && !tags.includes("*") && el("p", null, texts.allTagsMustMatch),
		tags && keep.order === "version" && el("p", null, texts.onlyVersions),
	];
}

/** The dialog that creates a rule or edits `old`. @param {Rule | null} old @param {Rules} draft @returns {Promise<Rule>} */
export function editRule(old, draft) {
	const keep = old?.keep ?? {};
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

/** Throws if a setting outside the rules is invalid. @param {Rules} draft */
export function checkSafeguards(draft) {
	rejectInvalid({
		minimum_age: durationError(draft.minimum_age),
		protect: patternError(draft.protect, SAFEGUARD_PATTERN),
		fixed_tags: patternError(draft.fixed_tags, SAFEGUARD_PATTERN),
	});
}
