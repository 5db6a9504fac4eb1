// The English texts of site/signers.js.
import {words} from "./grammar";

export const texts = {
	why: "A scanner verifies cosign signatures with these keys and identities.",
	none: "No signers",
	add: "Add signer",
	edit: "Edit",
	editTitle: "Edit signer",
	editWhy: "All signatures are verified again, and the old results apply until then. To revoke a signer immediately, remove it from the policy.",
	nameRule: "Use lowercase letters, digits, periods, hyphens and underscores, and begin with a letter or digit.",
	types: words({key: "Public key", keyless: "Keyless identity"}),
	publicKey: "Public key",
	publicKeyWhy: "The contents of cosign.pub.",
	privateKey: "This is a private key. Paste the public key instead.",
	issuer: "OIDC issuer",
	issuerWhy: "For example https://token.actions.githubusercontent.com",
	identity: "Certificate identity",
	identityWhy: "* matches any text, as in https://github.com/acme/*@refs/heads/main",
	/** @type {Record<string, string[]>} */
	source: {
		repositories: [
			"Source repositories",
			"Whose jobs may sign, such as https://github.com/acme/*, separated by commas. " +
				"For a workflow, the default is all repositories of the owner in its identity.",
		],
		owner_ids: ["Source owner IDs", "Optional. Unlike a name, an organization's numeric ID is never reused."],
		repository_ids: ["Source repository IDs", "Optional. The numeric IDs of the repositories."],
		refs: ["Source refs", "Optional. Patterns such as refs/heads/main or refs/tags/v*."],
	},
	noSource: "none, so no signature is accepted",
	root: "Trusted root",
	rootWhy: "The JSON document that “cosign trusted-root create” writes; for the public instance, add “--with-default-services”. The registry never fetches one.",
	invalidRoot: "This is not valid JSON.",
	delete: "Delete",
	deleteTitle: (/** @type {string} */ name) => `Delete the signer ${name}?`,
	deleteWhy: "Its signatures will no longer count as verified.",
	inUse: "A policy uses this signer. Remove it from the policies of the account and its packages first.",
};
