// The English texts of site/admin_settings.js.

export const texts = {
	why: "The settings of the running gateways, keepers and storage daemons. Secrets appear as ***.",
	value: "Value",
	empty: "Not set",
	differs: "Differs",
	unreported: (/** @type {string} */ names) => `Not included (starting): ${names}`,
};
