// The English texts of site/maintenance.js.

export const texts = {
	title: "The registry is down for maintenance",
	why: "Pulls and pushes are rejected until it ends.",
	admin: "Site admins can end maintenance in Administration",
};
