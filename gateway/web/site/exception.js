// The dialog for an exception of a pull policy. The policy form and a version's page load it on demand.
import {api, el, field, fieldError, redrawSoon, showDialog, showInfo, showToast, splitList, t} from "./core.js";
import {policyBody} from "./policy_document";
import {texts} from "../text/exception";

/** @typedef {Api.PolicyException} Exception */

/** One advisory of any database, such as CVE-2021-44228, GHSA-jfh8-c2jp-5v3q or RHSA-2021:5128. */
const ADVISORY = /^(CVE-\d{4}-\d+|GHSA(-[a-z\d]{4}){3}|(?!CVE|GHSA)[a-z][\w.-]*-\d[\w.:-]*)$/i;

/** The value of a datetime-local field. @param {string | null} [time] */
function localTime(time) {
	if (!time) return "";
	const date = new Date(time);
	return new Date(date.getTime() - date.getTimezoneOffset() * 60000).toISOString().slice(0, 16);
}

/**
 * The fields of an exception. `read` keeps the members of `old` that have no field, and its exact time unless edited.
 * @param {Partial<Exception>} old @param {boolean} withPackages
 */
function exceptionFields(old, withPackages) {
	const subject = el("input", {id: "exception-subject", required: true, spellcheck: "false", value: old.vulnerability ?? old.digest}),
		packages = el("input", {id: "exception-packages", spellcheck: "false", value: old.packages?.join(", ")}),
		until = el("input", {id: "exception-until", type: "datetime-local", max: "9999-12-30T00:00", value: localTime(old.until)}),
		reason = el("input", {id: "exception-reason", required: true, maxlength: "500", value: old.reason});
	const read = () => {
		const name = subject.value.replace(/\p{Dash}/gu, "-"),
			isDigest = /^sha\d+:/.test(name),
			globs = splitList(packages.value);
		if (isDigest && !/^(sha256:[\da-f]{64}|sha512:[\da-f]{128})$/.test(name)) throw fieldError(subject.id, texts.shortDigest);
		if (!isDigest && name !== old.vulnerability && !ADVISORY.test(name)) throw fieldError(subject.id, texts.oneId);
		const edited = until.value !== until.defaultValue;
		if (edited && until.value !== "" && new Date(until.value).getTime() <= Date.now()) throw fieldError(until.id, texts.past);
		return /** @type {Exception} */ ({
			...old,
			vulnerability: isDigest ? undefined : name,
			digest: isDigest ? name : undefined,
			packages: globs.length > 0 ? globs : undefined,
			until: !edited ? old.until : until.value === "" ? undefined : new Date(until.value).toISOString().replace(".000", ""),
			reason: reason.value,
		});
	};
	const content = [
		field(texts.subject, subject, texts.subjectWhy),
		withPackages && field(t.packages, packages, texts.packagesWhy),
		field(texts.reason, reason),
		field(texts.until, until, texts.untilWhy),
	];
	return {content, read};
}

/** Returns the edited or new exception, without saving it. @param {Exception | undefined} old @param {boolean} ofOwner */
export function editException(old, ofOwner) {
	const {content, read} = exceptionFields(old ?? {}, ofOwner);
	return showDialog(old ? texts.edit : texts.add, content, texts.apply, async () => read(), {guard: true});
}

/**
 * Asks for an exception, and saves it in the package's or the owner's policy. In the latter, it covers only this package.
 * @param {ReturnType<typeof import("./listing.js").packageHere>} here @param {import("./core.js").Session} state
 * @param {{vulnerability: string} | {digest: string}} subject
 */
export async function addException(here, {user, owned_organizations}, subject) {
	const candidates = [{name: here.full, path: `${here.path}/policy`, limit: {}}];
	if ([user?.login, ...owned_organizations].includes(here.owner))
		candidates.push({name: here.owner, path: `${here.owner === user?.login ? "user" : `orgs/${here.owner}`}/policy`, limit: {packages: [here.name]}});
	const documents = await Promise.all(candidates.map(async one => (await api(one.path)).data));
	const policies = candidates.filter((_, at) => documents[at].mode !== "off" && ("digest" in subject || documents[at].vulnerabilities));
	if (policies.length === 0) return void showInfo(texts.add, el("p", null, texts.noPolicy(here.owner)));
	const {content, read} = exceptionFields(subject, false);
	const boxes = policies.map(() => el("input", {type: "checkbox", name: "exception-policy", checked: true}));
	const labels = policies.map((one, at) => el("label", null, boxes[at], texts.policyOf(one.name)));
	const save = async () => {
		const exception = read();
		if (!boxes.some(box => box.checked)) throw fieldError("exception-policy", texts.choosePolicy);
		for (const [at, {path, limit}] of policies.entries()) {
			if (!boxes[at].checked || boxes[at].disabled) continue;
			const body = policyBody((await api(path)).data);
			await api(path, {method: "PUT", body: {...body, exceptions: [...(body.exceptions ?? []), {...exception, ...limit}]}});
			boxes[at].disabled = true; // a retry after the next one fails must not add it twice
		}
	};
	showDialog(texts.add, [content, el("fieldset", null, el("legend", null, texts.addTo), labels)], t.save, save, {guard: true}).then(() => {
		showToast(t.saved);
		redrawSoon(5); // the keeper applies a policy with a delay
	});
}
