// Lets the user force a move of a tag that the registry has refused, because pulls of the tag would fail.
import {notice, showDialog} from "./core.js";
import {texts} from "../text/tag_force";

/**
 * Resolves to the response. If the user cancels, it rejects with the registry's refusal.
 * @param {(more: {force?: boolean}) => Promise<any>} send sends the request with these further fields
 * @returns {Promise<any>}
 */
export function moveTag(send) {
	return send({}).catch(error => {
		if (!["tag_target_refused", "tag_target_unchecked"].includes(error.code)) throw error;
		return new Promise((resolve, reject) => {
			const options = {danger: true, cancelled: () => reject(error)};
			const force = () => send({force: true});
			showDialog(texts.title, notice("warning", error.message), texts.force, force, options).then(resolve);
		});
	});
}
