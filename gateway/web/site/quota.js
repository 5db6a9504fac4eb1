// The dialog that shows and sets the quota of an account or a package.
import {el, fieldError, showDialog, t} from "./core.js";

const GB = 1e9;

/**
 * @param {string} path the account or package, below /api/v3
 * @param {(path: string, options?: any) => Promise<any>} call sends the API requests
 */
export async function askQuota(path, call) {
	const {data: now} = await call(`${path}/quota`);
	const field = (/** @type {string} */ id, /** @type {string} */ label, /** @type {number | null} */ value, /** @type {number} */ unit) =>
		el(
			"div",
			{class: "field"},
			el("label", {for: id}, label),
			el("input", {id, type: "number", min: "0", step: unit === 1 ? "1" : "any", value: value === null ? "" : value / unit}),
		);
	const fields = el(
		"div",
		{class: "fields"},
		field("size", texts.most, now.size, GB),
		field("warn", texts.warn, now.warn_size, GB),
		field("versions", texts.versions, now.versions, 1),
	);
	const number = (/** @type {string} */ id, /** @type {number} */ unit) => {
		const {value} = /** @type {HTMLInputElement} */ (fields.querySelector(`#${id}`));
		return value === "" ? null : Math.round(Number(value) * unit);
	};
	return showDialog(texts.title, [fields, el("p", {class: "quiet"}, texts.why)], t.save, () => {
		const body = {size: number("size", GB), warn_size: number("warn", GB), versions: number("versions", 1)};
		if ((body.warn_size ?? 0) > (body.size ?? Infinity)) throw fieldError("warn", texts.warnTooHigh);
		return call(`${path}/quota`, {method: "PUT", body});
	});
}
