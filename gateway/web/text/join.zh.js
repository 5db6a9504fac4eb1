// The Chinese texts of site/join.js.
export const texts = {
	title: "邀请",
	join: (/** @type {string} */ org) => `加入 ${org}`,
	invited: (/** @type {string} */ inviter, /** @type {boolean} */ owner) => `${inviter} 邀请您成为${owner ? "所有者" : "成员"}。`,
	teams: (/** @type {string} */ teams) => `团队：${teams}。`,
	accept: (/** @type {string} */ login) => `以 ${login} 的身份接受`,
	authenticated: (/** @type {string} */ provider, /** @type {string} */ name) => `${provider} 已确认您是 ${name}。请选择您在此镜像仓库中的用户名。`,
	create: "创建账户并加入",
	existing: "已有账户？请登录",
	or: "或",
	email: "电子邮件地址（可选）",
	emailTaken: "另一个账户已使用此地址。请登录该账户，或使用其他地址。",
	passwordRule: "至少 10 个字符。",
	invalid: "此邀请无效",
	invalidWhy: "请打开完整的链接，包括 # 之后的部分。如果邀请已过期、已撤销或已被使用，请向所有者索取新的邀请。",
	access: "要拉取私有软件包，您或您的团队还需要拥有该软件包的角色。",
};
