// The English texts of site/missing.js.
export const texts = {
	deleted: (/** @type {string} */ reference, /** @type {Node} */ time) => [`“${reference}” was deleted `, time, "."],
	live: " Its image still exists.",
	restorable: " A package admin can restore it.",
	gone: " It can no longer be restored.",
	until: (/** @type {Node} */ time) => [" It will be deleted permanently ", time, "."],
};
