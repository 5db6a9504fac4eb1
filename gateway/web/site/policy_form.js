// The form for the rules and exceptions of a pull policy. Saving reads the policy again and replaces only the edited
// members, so it keeps members that the form does not show and those that another user has changed meanwhile.
import {
	ago,
	api,
	ApiError,
	autocompleteField,
	badge,
	card,
	changeDialog,
	dangerZone,
	el,
	field,
	fieldError,
	fill,
	guardUnsaved,
	keep,
	normalizeDuration,
	notice,
	onSubmit,
	settingRow,
	showDialog,
	showResult,
	showToast,
	splitList,
	t,
	table,
} from "./core.js";
import {policyBody} from "./policy_document";
import {texts} from "../text/policy_form";

/** @typedef {{mayChange: boolean, ofOwner: boolean, signersPath: string}} Options */
/** @typedef {Api.PolicyWorkflow} Workflow */

/** @param {any} a @param {any} b */
const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/** @param {any[]} items */
const unlessEmpty = items => (items.length > 0 ? items : undefined);

/** @param {string} id @param {Record<string, string>} choices @param {string} now */
function select(id, choices, now) {
	const all = now in choices ? choices : {...choices, [now]: now};
	return el("select", {id}, Object.entries(all).map(([value, text]) => el("option", {value, selected: value === now}, text)));
}

/** @param {Workflow} workflow @returns {string[]} one CLAIM=PATTERN for each pattern */
function claimLines({match}) {
	return Object.entries(match ?? {}).flatMap(([claim, patterns]) => [patterns].flat().map(pattern => `${claim}=${pattern ?? texts.hidden}`));
}

/** @param {Workflow} [old] @returns {Promise<Workflow>} */
function editWorkflow(old = {repository: "linked"}) {
	const repository = el("input", {id: "workflow-repository", required: true, spellcheck: "false", value: old.repository}),
		claims = el("textarea", {id: "workflow-claims", rows: "4", spellcheck: "false"}, claimLines(old).join("\n"));
	const parse = () => {
		/** @type {Map<string, string | string[]>} */
		const match = new Map();
		for (const line of claims.value.split("\n").filter((/** @type {string} */ one) => one.trim() !== "")) {
			const [, claim, pattern] = /^\s*([^\s=]+)\s*=(.+)$/.exec(line) ?? [];
			if (!claim) throw fieldError(claims.id, texts.invalidClaim(line));
			match.set(claim, match.has(claim) ? [match.get(claim) ?? [], pattern.trim()].flat() : pattern.trim());
		}
		return match.size > 0 ? Object.fromEntries(match) : undefined;
	};
	const content = [field(texts.repository, repository, texts.repositoryWhy), field(texts.claims, claims, texts.claimsWhy)];
	return showDialog(texts.workflow, content, texts.apply, async () => ({
		...old,
		repository: repository.value.trim(),
		match: claims.value === claims.defaultValue ? old.match : parse(),
	}));
}

/**
 * A card with a list whose items are edited in a dialog. It changes `items` in place, and then sends an input event.
 * @param {{title: string, why: string, add: string, headings: string[]}} labels @param {any[]} items @param {boolean} mayChange
 * @param {(item: any) => HTMLElement[]} cells @param {(item?: any) => Promise<any>} edit
 */
function listCard({title, why, add, headings}, items, mayChange, cells, edit) {
	const place = el("div");
	/** @param {string} label @param {() => any} change */
	const button = (label, change) => {
		const click = async () => {
			await change();
			draw();
			place.dispatchEvent(new Event("input", {bubbles: true}));
		};
		return mayChange && el("button", {type: "button", click: () => click()}, label);
	};
	const row = (/** @type {any} */ item, /** @type {number} */ at) =>
		el("tr", null, cells(item), el("td", {class: "number"}, button(texts.edit, async () => (items[at] = await edit(item))), " ", button(t.remove, () => items.splice(at, 1))));
	const draw = () => {
		place.hidden = items.length === 0;
		fill(place, table([...headings, ""], items.map(row)));
	};
	draw();
	return card(title, [el("p", {class: "quiet"}, why), place], button(add, async () => items.push(await edit())));
}

/** @param {Workflow} workflow */
function workflowCells(workflow) {
	return [
		el("td", {class: "wraps"}, workflow.repository === "linked" ? texts.linked : (workflow.repository ?? texts.hidden)),
		el("td", {class: "wide"}, workflow.match ? claimLines(workflow).map(line => el("div", null, el("code", null, line))) : texts.anyJob),
	];
}

/** @param {Api.PolicyException} exception */
function exceptionCells({vulnerability, digest, packages, reason, until}) {
	return [
		el(
			"td",
			{class: "wide"},
			el("bdi", {class: "name", title: digest}, vulnerability ?? digest?.slice(0, 19)),
			packages && [" ", el("code", null, packages.join(", ") || texts.hidden)],
			el("span", {class: "detail"}, el("bdi", null, reason)),
		),
		el("td", {class: "time", "data-label": texts.exceptions.headings[1]}, !until ? t.never : new Date(until).getTime() > Date.now() ? ago(until) : badge(texts.expired)),
	];
}

/** The cards of the form, and a function that reads the members that they show. @param {Record<string, any>} policy @param {Options} options */
function controls(policy, {mayChange, ofOwner, signersPath}) {
	const text = (/** @type {string} */ id, /** @type {string[] | undefined} */ values) => el("input", {id, spellcheck: "false", value: values?.join(", ")});
	const box = (/** @type {boolean} */ checked) => el("input", {type: "checkbox", checked});
	const signerField = (/** @type {string} */ id, /** @type {string[] | undefined} */ values) =>
		autocompleteField({id, value: values?.join(", ")}, async (words, read) => {
			const before = decodeURIComponent(words).replace(/[^\s,]*$/, "");
			return (await read(signersPath)).map((/** @type {Api.Signer} */ one) => [before + one.name, ""]);
		});
	const rule = policy.vulnerabilities ?? {},
		workflows = [...(policy.workflows ?? [])],
		exceptions = [...(policy.exceptions ?? [])];
	const mode = select("mode", texts.modes, policy.mode === "off" ? "audit" : policy.mode),
		packages = text("packages", policy.packages),
		exempt = text("exempt", policy.exempt),
		spare = box(policy.spare_running ?? true),
		holders = text("hold_accounts", policy.hold_accounts),
		signers = signerField("signers", policy.signers),
		provenance = signerField("provenance", policy.provenance),
		severity = select("vulnerabilities.severity", texts.severities, rule.severity ?? ""),
		fixable = box(rule.fixable ?? false),
		grace = text("vulnerabilities.grace", [rule.grace ?? "0h"]),
		maxAge = text("vulnerabilities.max_database_age", [rule.max_database_age ?? ""]),
		unscanned = select("vulnerabilities.unscanned", texts.unscannedChoices, rule.unscanned ?? "refuse"),
		vex = signerField("vulnerabilities.vex", rule.vex);
	const details = el(
		"div",
		{class: "tidy", hidden: severity.value === ""},
		el("label", null, fixable, texts.fixable),
		field(texts.unscanned, unscanned),
		field(texts.grace, grace, texts.graceWhy),
		field(texts.maxAge, maxAge, texts.maxAgeWhy),
		field(texts.vex, vex[0], vex[1], texts.vexWhy),
	);
	severity.addEventListener("change", () => (details.hidden = severity.value === ""));
	const listOf = (/** @type {HTMLInputElement} */ input) => unlessEmpty(splitList(input.value));
	const read = () => ({
		mode: mode.value,
		packages: listOf(packages),
		exempt: listOf(exempt),
		spare_running: spare.checked,
		hold_accounts: listOf(holders),
		signers: listOf(signers[0]),
		provenance: listOf(provenance[0]),
		workflows: unlessEmpty([...workflows]),
		exceptions: unlessEmpty([...exceptions]),
		vulnerabilities:
			severity.value === ""
				? undefined
				: {
						...rule,
						severity: severity.value,
						fixable: fixable.checked,
						grace: normalizeDuration(grace.value) || "0h",
						unscanned: unscanned.value,
						max_database_age: normalizeDuration(maxAge.value) || undefined,
						vex: listOf(vex[0]),
					},
	});
	const cards = [
		card(texts.enforcement, [
			field(texts.mode, mode, texts.modeWhy),
			ofOwner && field(t.packages, packages, texts.packagesWhy),
			field(texts.exempt, exempt, texts.exemptWhy),
			el("label", null, spare, texts.spare),
			field(texts.holders, holders, policy.hold_accounts?.length === 0 ? texts.holdersNone : texts.holdersWhy),
		]),
		listCard(texts.workflows, workflows, mayChange, workflowCells, editWorkflow),
		card(texts.signatures, [
			field(texts.signers, signers[0], signers[1], texts.signersWhy),
			field(texts.provenance, provenance[0], provenance[1], texts.provenanceWhy),
		]),
		card(texts.vulnerabilities, [field(texts.severity, severity), details]),
		listCard(texts.exceptions, exceptions, mayChange, exceptionCells, async old => (await import("./exception.js")).editException(old, ofOwner)),
	];
	return {cards, read};
}

/** @param {string} path of the policy @param {Api.Policy} policy @param {Options} options */
export function policyForm(path, policy, options) {
	if (policy.redacted) options = {...options, mayChange: false};
	const base = policyBody(policy),
		exists = policy.mode !== "off";
	const {cards, read} = controls(base, options);
	/** @type {Record<string, any>} */
	const initial = read();
	const edits = () => Object.entries(read()).filter(([key, value]) => !same(value, initial[key]));
	let sent = initial;
	const isDirty = () => !same(read(), sent);
	guardUnsaved(isDirty);
	const save = async () => {
		const current = policyBody((await api(path)).data),
			values = structuredClone(read()),
			edited = Object.fromEntries(edits());
		const conflict = Object.keys(edited).some(key => !same(current[key], base[key]));
		if (conflict || exists !== (current.mode !== "off")) throw new ApiError(texts.conflict, 409);
		const body = {...(exists ? current : initial), ...edited};
		if (body.mode === "enforce" && !same(body, current)) {
			await api(`dry-run/${path}`, {method: "PUT", body}); // refuses what saving would, such as a missing scanner
			if (!(await (await import("./policy_preview.js")).confirmEnforcement(path, body))) return;
			// The dialog may have been open for a long time.
			if (!same(policyBody((await api(path)).data), current)) throw new ApiError(texts.conflict, 409);
		}
		await api(path, {method: "PUT", body});
		sent = values;
		showToast(t.saved);
		if (options.ofOwner)
			showResult("matches", await (await import("./patterns.js")).storedMatches(path.replace(/\/policy$/, ""), "policy"));
	};
	const remove = () =>
		changeDialog(texts.deleteTitle, null, texts.delete, {method: "DELETE", path}).then(() => (sent = read()));
	const wrong = el("p", {class: "wrong", role: "alert"}),
		unsaved = Object.assign(badge(t.unsaved, "warning"), {hidden: true});
	const form = el(
		"form",
		{class: "tidy", input: () => (unsaved.hidden = !isDirty())},
		!exists && notice("", texts.noPolicy),
		!options.mayChange && notice("", texts.readOnly, policy.redacted && [" ", texts.redacted]),
		(exists || options.mayChange) && el("fieldset", {class: "tidy", disabled: !options.mayChange}, cards),
		el("div", {id: "matches"}),
		wrong,
		options.mayChange && el("div", {class: "switch"}, el("button", {type: "submit", class: "main"}, exists ? texts.save : texts.create), el("span", null, unsaved)),
	);
	return el(
		"div",
		null,
		keep("policy-form", onSubmit(form, wrong, save), isDirty),
		exists && options.mayChange && dangerZone(settingRow(texts.delete, texts.deleteWhy, el("button", {type: "button", class: "danger", click: remove}, texts.delete))),
	);
}
