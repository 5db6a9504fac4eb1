// The English texts of site/admin_access.js.
export const texts = {
	noTokens: "This user has no tokens.",
};
