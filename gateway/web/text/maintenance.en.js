// The English texts of site/maintenance.js.

export const texts = {
	title: "The registry is down for maintenance",
};
