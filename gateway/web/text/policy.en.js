// The English texts of site/policy.js.
import {words} from "./grammar";

export const texts = {
	views: words({rules: "Rules", signers: "Signers", violations: "Violations", blocks: "Blocks"}),
	viewsLabel: "Policy views",
	purpose: "A pull policy refuses pulls of versions that break its rules.",
	guardRail: "It is a guard rail, not access control: layers stay readable by digest, and a node that already has an image can start it.",
	inherited: (/** @type {string} */ owner) => `If ${owner} has a policy, a version must meet both.`,
	pending: "The registry is still checking versions against the policy. Until it has checked a version, pulls of it may succeed.",
	ownerPolicy: "View the owner's policy",
};
