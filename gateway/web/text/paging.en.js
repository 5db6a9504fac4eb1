// The English texts of site/paging.js.
export const texts = {
	onlyNewest: (/** @type {number} */ n) => `Only the newest ${n} entries are shown. The REST API lists all of them.`,
};
