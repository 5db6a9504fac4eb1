// The English texts of site/admin_access.js.
const texts = {
	noTokens: "This user has no tokens.",
};
