// The status badge and the table of remotes, shared by the settings and administration pages.
import {ago, badge, el, table} from "./core.js";
import {texts} from "../text/remote";

/** Whether a remote needs attention. @param {Api.Remote} remote */
export function isFailing({active, disabled, status}) {
	return disabled || (active && (status.state !== "ok" || status.failing + status.conflicts > 0 || status.quota_full));
}

/** @param {Api.Remote} remote */
export function statusBadge({active, disabled, status}) {
	if (disabled) return badge(texts.disabled, "warning", "warning");
	if (!active) return badge(texts.inactive);
	if (status.state !== "ok") return badge(stateName(status.state), status.state === "limited" ? "warning" : "danger", "warning");
	if (status.quota_full) return badge(texts.quotaFull, "warning", "warning");
	if (status.failing > 0) return badge(texts.failing(status.failing), "danger", "warning");
	if (status.conflicts > 0) return badge(texts.conflicts(status.conflicts), "warning", "warning");
	return status.succeeded_at === null ? badge(texts.unused) : badge(stateName("ok"), "good", "done");
}

/** @param {string} state */
export function stateName(state) {
	return texts.states[state];
}

/** @param {string} mode */
export function modeName(mode) {
	return texts.modes[mode];
}

/** @param {Api.Remote} remote */
function patternsOf({packages}) {
	return packages.includes("*") ? texts.allPackages : packages.join(", ");
}

/** @param {Api.Remote[]} remotes @param {(remote: Api.Remote) => string} addressOf @param {boolean} withOwner */
export function remoteTable(remotes, addressOf, withOwner) {
	const row = (/** @type {Api.Remote} */ remote) =>
		el(
			"tr",
			{"data-row": true},
			el(
				"td",
				{class: "wide"},
				el("a", {class: "name", href: addressOf(remote)}, el("bdi", null, remote.url)),
				el("span", {class: "about"}, el("bdi", null, (isFailing(remote) && remote.status.message) || patternsOf(remote))),
			),
			withOwner && el("td", null, remote.owner.login),
			el("td", null, modeName(remote.mode)),
			el("td", null, statusBadge(remote)),
			el("td", {class: "time minor"}, remote.status.succeeded_at && ago(remote.status.succeeded_at, "short")),
		);
	return table([texts.registry, withOwner && texts.owner, texts.mode, texts.status, [texts.lastSuccess, "time"]], remotes.map(row));
}
