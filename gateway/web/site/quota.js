// The dialog that shows and sets the quota of an account or a package.
import {el, field, fieldError, showDialog, t} from "./core.js";
import {texts} from "../text/quota";

const GB = 1e9;
const MAX = 9e6; // in GB, the number of bytes is still an exact integer
const FIELDS = [
	{id: "size", key: "size", label: texts.most, unit: GB},
	{id: "warn", key: "warn_size", label: texts.warn, unit: GB},
	{id: "versions", key: "versions", label: texts.versions, unit: 1},
];

/** Returns the limit in a field, or null if it is empty. @param {HTMLInputElement} input @param {number} unit */
function limitIn(input, unit) {
	const text = input.value.normalize("NFKC").trim();
	if (text === "") return null;
	const valid = (unit === GB ? /^\d*\.?\d+$/ : /^\d+$/).test(text) && Number(text) <= MAX;
	if (!valid && input.value !== input.defaultValue) throw fieldError(input.id, (unit === GB ? texts.sizeRule : texts.countRule)(MAX));
	return Math.round(Number(text) * unit);
}

/**
 * @param {string} path the account or package, below /api/v3
 * @param {(path: string, options?: any) => Promise<any>} call sends the API requests
 */
export async function askQuota(path, call) {
	// A number field would silently drop a decimal comma, and turn 1,5 into 15.
	const inputs = FIELDS.map(({id}) => el("input", {id, autocomplete: "off"}));
	// Shows the stored values in the fields that the user has not edited.
	const refresh = async () => {
		const {data} = await call(`${path}/quota`);
		for (const [at, {key, unit}] of FIELDS.entries()) {
			const input = inputs[at];
			if (input.value === input.defaultValue) input.value = input.defaultValue = data[key] === null ? "" : data[key] / unit;
		}
	};
	await refresh();
	const fields = el("div", {class: "fields"}, FIELDS.map(({label}, at) => field(label, inputs[at])));
	return showDialog(texts.title, [fields, el("p", {class: "quiet"}, texts.why)], t.save, async () => {
		await refresh(); // PUT replaces all fields, and another user may have changed some
		const body = Object.fromEntries(FIELDS.map(({key, unit}, at) => [key, limitIn(inputs[at], unit)]));
		if ((body.warn_size ?? 0) > (body.size ?? Infinity)) throw fieldError("warn", texts.warnTooHigh);
		return call(`${path}/quota`, {method: "PUT", body});
	});
}
