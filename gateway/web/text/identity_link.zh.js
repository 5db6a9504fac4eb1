// The Chinese texts of site/identity_link.js.

export const n = {
	title: "关联您的账户",
	provider: "身份提供商",
	username: "在身份提供商的用户名",
	email: "邮箱地址",
	subject: "Subject",
	signInFirst: "已有账户使用此邮箱地址。如需关联，请先用密码或其他身份提供商登录该账户。",
	otherAccount: (/** @type {string} */ login) => `您当前登录的账户 ${login} 未使用此邮箱地址。请登录使用此地址的账户。`,
	signInAgain: "如需将此身份关联到您的现有账户，请现在登录该账户。",
	signInToConfirm: "登录以确认",
	askAdmin: "如果您没有其他登录方式，请将身份提供商和 subject 发送给站点管理员，由其关联账户。",
	warning: (/** @type {string} */ login) => `此身份将获得 ${login} 的全部权限。仅当它属于您、且您刚刚亲自用它登录时才继续。`,
	link: (/** @type {string} */ login) => `关联到 ${login}`,
	expired: "没有待确认的关联",
	expiredWhy: "请在 10 分钟内，在通过身份提供商登录时所用的浏览器中确认关联。",
};
