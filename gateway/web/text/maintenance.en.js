// The English texts of site/maintenance.js.

const texts = {
	title: "The registry is down for maintenance",
};
