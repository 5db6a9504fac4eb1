// The Chinese texts of site/sign_in_failed.js.

export const texts = {
	title: "未能登录",
	linkPage: "关联页面",
	newPage: "注册页面",
	back: "返回登录页",
};
