// The English texts of site/policy_preview.js.
import {count} from "./grammar";

/** "1 image is" or "2 images are". @param {number} n @param {string} one @param {string} many */
const counted = (n, one, many) => `${count(n)} ${n === 1 ? one : many}`;

export const texts = {
	title: "Enforce this policy?",
	enforce: "Enforce policy",
	checking: "Still checking the other images…",
	failed: "The preview is incomplete.",
	none: "None of the checked images will be refused.",
	refused: (/** @type {number} */ n, /** @type {boolean} */ complete) => `${complete ? "" : "At least "}${counted(n, "image", "images")} will be refused.`,
	pulled: (/** @type {number} */ n) => `${counted(n, "was", "were")} pulled in the last 24 hours.`,
	running: (/** @type {number} */ n) => `${counted(n, "is", "are")} running, and cannot be pulled to new nodes.`,
	already: (/** @type {number} */ n) => `${counted(n, "is", "are")} refused already.`,
	waiting: (/** @type {number} */ n) => `${counted(n, "image is", "images are")} waiting for a scan or a signature check, and will be refused until it ends.`,
	spared: (/** @type {number} */ n) => `${counted(n, "running image violates the policy, but stays", "running images violate the policy, but stay")} available.`,
	stillRefused: (/** @type {number} */ n, /** @type {string} */ names) =>
		`The policy of ${names} still refuses ${counted(n, "image", "images")}.`,
	blocked: (/** @type {number} */ n) => `${counted(n, "image is", "images are")} blocked.`,
	policyOf: (/** @type {string} */ name) => `Policy of ${name}: `,
	staysAvailable: "Stays available",
	showMore: (/** @type {number} */ n) => `Show ${count(n)} more`,
	image: "Image",
	runningIn: (/** @type {string} */ clusters) => `Running in ${clusters}`,
};
