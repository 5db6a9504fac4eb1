// The tabs of the Security section. An organization's pull policy and signers are two of them.
import {tabs} from "./core.js";
import {texts} from "../text/security_tabs";

/**
 * @param {string} now the key of the current tab
 * @param {string} base the address of the overview, which may have a query
 * @param {Record<string, string>} more the keys and addresses of the tabs after the lists
 */
export function securityTabs(now, base, more) {
	const lists = ["vulnerabilities", "images", "violations", "pulls"]
		.map(view => [view, `${base}${base.includes("?") ? "&" : "?"}view=${view}`]);
	const all = [["overview", base], ...lists, ...Object.entries(more)];
	return tabs(texts.label, now, all.map(([key, href]) => [key, href, texts.views[key]]));
}

/** @param {string} now @param {string} org */
export function organizationSecurityTabs(now, org) {
	const policy = `/organizations/${org}/settings/policy`;
	const more = {rules: policy, signers: `${policy}?view=signers`, blocks: `${policy}?view=blocks`};
	return securityTabs(now, `/orgs/${org}/security`, more);
}
