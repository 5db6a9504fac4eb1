// The Chinese texts of site/tokens.js.
export const texts = {
	authorized: (/** @type {string} */ org) => `已授权用于 ${org}`,
	notAuthorized: (/** @type {string} */ org) => `未授权用于 ${org}`,
	authorize: "授权",
	withdraw: "撤回",
	signOn: "请先在那里登录",
};
