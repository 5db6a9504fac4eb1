// The Chinese texts of site/effective_access.js.
export const texts = {
	about: "列出谁可以访问每个软件包及其原因。令牌的权限范围和限制可能使其权限低于角色。",
	filters: {package: "软件包", user: "用户", robot: "机器人", team: "团队", repository: "代码仓库"},
	filter: "筛选",
	who: "访问者",
	why: "角色和原因",
	hidden: "对您不可见",
	lastSignIn: "上次登录",
	lastTokenUse: "上次使用令牌",
	types: {
		user: "用户", robot: "机器人", team: "团队", workflow: "工作流", codespace: "Codespaces",
		site_admin: "站点管理员", auditor: "审计员", anyone: "任何人", all_accounts: "所有账户",
		owners: "所有者", members: "所有成员", push_rule: "推送规则",
	},
	issuer: (/** @type {string} */ url) => `工作负载可以通过 ${url} 的规则登录`,
	everyPerson: "逐人列出，不按群组合并",
	more: "显示更多",
	none: "无权访问任何软件包。",
};
