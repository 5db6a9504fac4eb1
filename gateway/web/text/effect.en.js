// The English texts of site/effect.js.
import {count, plural, words} from "./grammar";

/** @typedef {Api.EffectEntry} Entry */

/** @param {Entry} entry @param {boolean} own */
function accessSentence({type, name, target_type, target, before, after}, own) {
	const who = words({
		team: `The team ${name}`,
		workflow: `Each workflow of ${name}`,
		codespace: `Each codespace of ${name}`,
		anyone: "Every anonymous user",
		all_accounts: "Every signed-in user",
	})[type] ?? (own ? `${name} (you)` : name);
	const where = words({
		pattern: `on packages that match ${target}`,
		repository: `on the repository ${target}`,
		team: `in the team ${target}`,
		organization: `in the organization ${target}`,
		site: "on this registry",
	})[target_type ?? ""] ?? `on ${target}`;
	if (before && after) return `${who} goes from ${before} to ${after} ${where}.`;
	return `${who} ${before ? "loses" : "gets"} the ${before ?? after} role ${where}.`;
}

/** @param {Entry} entry */
function loginSentence({type, name, target_type, target}) {
	if (type === "token") return `${name ? `The token “\u2068${name}\u2069”` : "An unnamed token"} of ${target}`;
	const issuer = target_type === "issuer" ? `, through ${target}` : "";
	return `${type === "robot" ? "The robot" : "CI jobs of"} ${name}${issuer}`;
}

/** @param {Entry} entry */
function deletedSentence({type, name, before}) {
	const versions = before === null ? null : plural(Number(before), "version", "versions");
	if (type === "versions") return `${versions} of ${name}`;
	return `The ${type} ${name}${versions ? `, with ${versions}` : ""}`;
}

const RULES = words({
	exception: "Policy exception",
	exemption: "Policy exemption for",
	creation: "Package creation by",
	policy: "Pull policy",
	token_limit: "Token restriction",
	hold: "Hold",
	webhook: "Webhook",
	remote: "Cache or replication rule",
	retention: "Retention rule",
	immutable_tags: "Immutable tags",
});

/** @param {Entry} entry */
const ruleSentence = ({type, name, target}) => `${RULES[type]} “\u2068${name}\u2069”${target ? `, for ${target}` : ""}`;

/** @param {string | null} digest */
const short = digest => digest?.slice(0, 19);

/** @param {string} one @param {string} more */
const heading = (one, more) => (/** @type {number} */ n, /** @type {string} */ prefix) =>
	`${prefix}${count(n)} ${n === 1 ? one : more}:`;

export const texts = {
	/** @type {Record<string, [(n: number, prefix: string) => string, (entry: Entry, own: boolean) => string | null]>} */
	sections: {
		access_lost: [heading("role is removed or lowered", "roles are removed or lowered"), accessSentence],
		access_gained: [heading("role is granted or raised", "roles are granted or raised"), accessSentence],
		tags_stopped: [
			heading("tag can no longer be pulled", "tags can no longer be pulled"),
			({name, reason}) => (reason ? `${name} (${reason})` : name),
		],
		tags_served: [heading("tag becomes available", "tags become available"), ({name}) => name],
		tags_moved: [
			heading("tag moves to another version", "tags move to other versions"),
			({name, before, after}) => `${name} moves from ${short(before)} to ${short(after)}.`,
		],
		logins_stopped: [heading("login stops working", "logins stop working"), loginSentence],
		pushes_stopped: [heading("name no longer accepts pushes", "names no longer accept pushes"), ({name}) => name],
		deleted: [heading("item is deleted", "items are deleted"), deletedSentence],
		rules_ended: [heading("rule no longer applies", "rules no longer apply"), ruleSentence],
		rules_started: [heading("rule starts to apply", "rules start to apply"), ruleSentence],
	},
	atLeast: "At least ",
	showMore: "Show more",
	outdated: "Someone has just changed what this would do. Nothing was changed; review the new effect.",
	review: "Review effect",
	computing: "Computing the effect…",
	nothing: "The registry found no change to roles, tags or logins.",
	incomplete: "This change is too large to examine completely. It may affect more than is listed.",
	restricted: "Packages and accounts that you cannot see may be affected too, and are not listed.",
	unknown: (/** @type {string} */ why) =>
		`The effect could not be computed. If you continue, the change may take something away. ${why}`,
};
