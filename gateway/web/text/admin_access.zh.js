// The Chinese texts of site/admin_access.js.
const texts = {
	noTokens: "该用户没有令牌。",
};
