// The Chinese texts of site/admin_access.js.
export const texts = {
	noTokens: "该用户没有令牌。",
};
