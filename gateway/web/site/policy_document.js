// Helpers for the pages that change a pull policy. PUT replaces the whole document.

/** A stored policy without the members that only responses have. @param {Api.Policy} policy @returns {Record<string, any>} */
export function policyBody(policy) {
	return Object.fromEntries(Object.entries(policy).filter(([key]) => key !== "pending"));
}
