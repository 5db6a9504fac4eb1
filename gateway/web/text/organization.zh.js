// The Chinese texts of site/organization.js.
const texts = {
	places: {
		packages: "软件包",
		repositories: "代码仓库",
		general: "常规",
		people: "成员",
		teams: "团队",
		rules: "软件包设置",
		robots: "机器人",
		storage: "存储",
		hooks: "Webhook",
		remotes: "远程镜像仓库",
		delegations: "委托",
		deleted: "已删除的软件包",
		sso: "单点登录",
		audit: "审计日志",
	},
	placesOf: "组织的页面",
	delete: "删除组织",
	deleteTitle: (/** @type {string} */ login) => `删除组织 ${login}？`,
	deleteWhy: "其软件包、代码仓库、团队和机器人将被立即删除，且无法恢复。成员的账户不受影响。",
};
