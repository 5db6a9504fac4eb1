// The Chinese texts of site/sign_in_failed.js.

export const texts = {
	title: "未能登录",
	thisPage: "此页面",
	back: "返回登录页",
};
