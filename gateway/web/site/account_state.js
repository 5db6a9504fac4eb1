// The badge that marks a suspended or blocked user in a list, or an active one who needs attention.
import {badge} from "./core.js";
import {stateTexts} from "../text/account_state";

/** @param {Pick<Api.Account, "account_state" | "account_state_reason">} user */
export function stateBadge({account_state, account_state_reason}) {
	if (!account_state_reason) return null;
	const [text, why] = stateTexts[account_state_reason] ?? stateTexts.sign_in_ended;
	return [" ", badge(text, account_state === "active" ? "warning" : "danger", undefined, why)];
}
