// The English texts of site/missing.js.
export const texts = {
	deleted: (/** @type {string} */ reference, /** @type {Node} */ time) => [`“${reference}” was deleted `, time, "."],
	title: (/** @type {string} */ name) => `${name} was deleted`,
	permanent: "Permanent deletion: ",
	byRule: (/** @type {string} */ name) => ` The retention rule “${name}” deleted it.`,
	live: " Its image still exists.",
	restorable: " A package admin can restore it.",
	gone: " It can no longer be restored.",
	until: (/** @type {Node} */ time) => [" It will be deleted permanently ", time, "."],
};
