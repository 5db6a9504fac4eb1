// The English texts of site/identity_groups.js.
export const texts = {
	none: "The provider has reported no groups.",
	unknown: "The provider withheld the groups last time, so the roles were not updated.",
};
