// Translates the registry's problems by their codes. The API's English text is the fallback.
import {el, withParams} from "./core.js";
import {detailTexts, onHost, problemTexts} from "../text/problem_text";

/** @param {{code: string, summary: string}} problem */
export function problemSummary({code, summary}) {
	return problemTexts[code]?.[0] ?? summary;
}

/** Puts the server's commands into the translation. @param {Api.RegistryProblem} problem */
export function problemRemedy({code, remedy, commands = {}}) {
	const sentences = problemTexts[code]?.[1].split("。").filter(one => one.split("`").every(at => commands[at] !== ""));
	return sentences?.join("。").replace(/`(packhouse [^`]*)`/g, (same, command) => commands[command] ?? same) ?? remedy;
}

/** Translates the server's name of a process, NAME on HOST. @param {string} text */
export const processName = text => text.replace(/^(\S+) on (\S+)$/, onHost);

/** The original is the tooltip of a translation, for searching the logs. @param {Api.RegistryProblem} problem */
export function problemDetails({details, detail_codes = []}) {
	return details.map((detail, at) => {
		const {message_code: code = "", message_params: params = {}} = detail_codes[at] ?? {};
		if (!detailTexts[code]) return el("bdi", {lang: "en"}, detail);
		const text = withParams(detailTexts[code], {...params, name: processName(params.name ?? "")});
		return el("bdi", {title: detail}, params.process && `${processName(params.process)}: `, text);
	});
}
