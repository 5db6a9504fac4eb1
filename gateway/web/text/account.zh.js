// The Chinese texts of site/account.js.

export const s = {
	profileWhy: "其他人会在您的用户名旁看到您的姓名，并可以用两者找到您。",
	emailTaken: "此邮箱地址已被其他账户使用。",
	email: "邮箱地址",

	changePassword: "更改密码",
	passwordsOff: "密码登录已关闭。只有应急账户可以使用和更改密码。",
	passwordWhy: "至少 10 个字符。您的其他登录会话都会结束。",
	wrongPassword: "密码错误，或者您的账户没有密码。",
	oldPassword: "当前密码",
	passwordChanged: "密码已更改，其他登录会话都已结束",

	groups: "用户组",
	linkGitHub: "关联 GitHub 账户",
	linkGitHubWhy: "如果您尚未使用 GitHub 登录，关联后即可用它登录并获得相应角色。",
	showGroups: "显示身份提供商上次报告的用户组",
	noIdentity: "您的账户未关联身份提供商。",
	sessions: "登录会话",
	sessionsWhy: "以您的身份登录的浏览器。请结束您不认识的会话，然后更改密码。",
	browser: "浏览器",
	unknownBrowser: "未标明的浏览器",
	/** @type {(name: string, system: string) => string} */
	onSystem: (name, system) => `${system} 上的 ${name}`,
	address: "地址",
	signedIn: "登录时间",
	lastUse: "最近使用",
	thisOne: "当前会话",
	end: "结束",
	endOthers: "结束其他所有会话",
	endOthersTitle: "结束其他所有会话？",
	endOthersWhy: "使用这些会话的人需要重新登录。令牌仍然有效。",
	signOutAll: "在所有设备上退出",
	signOutAllTitle: "在所有设备上退出？",
	signOutAllWhy: "您的所有登录会话都会结束，包括当前会话。令牌仍然有效。",
	ended: "已结束",
};
