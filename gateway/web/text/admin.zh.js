// The Chinese texts of site/admin.js.

const a = {
	title: "站点管理",
	health: "运行状况",
	users: "用户",
	issuers: "身份提供商",
	signIn: "登录规则",
	allPackages: "所有软件包",
	groups: "管理员用户组",
	scanners: "扫描器",
	directories: "LDAP 目录",
	sites: "第二站点",
	auditLog: "审计日志",
	confirm: "确认您的身份",
	confirmWhy: "确认后 15 分钟内可以管理整个镜像仓库。",
	confirmIt: "确认",
	noAuthTime: (/** @type {string} */ login) =>
		`您的身份提供方未报告认证时间，请通过它重新登录。如果此提示仍然存在，说明提供方不支持 auth_time，请使用密码。如果您没有密码，运维人员可以运行“packhouse user password ${login}”。`,
	change: "更改",
	manage: (/** @type {string} */ name) => `更改 ${name}`,
	save: "保存",
	state: "状态",

	findPackage: "名称或说明中的词",
	noRole: "这里列出所有软件包，但只有您能打开的软件包带有链接。站点管理员不会自动获得任何软件包的角色。",
	organizations: "组织",
	quota: "配额",
	rename: "重命名…",
	renameTitle: (/** @type {string} */ login) => `重命名 ${login}`,
	renameWhy: "镜像地址中的名称将随之更改。旧名称会重定向到此账户，其他账户不能使用。",
	newName: "新名称",
	delete: "删除…",
};
