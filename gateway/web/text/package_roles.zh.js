// The Chinese texts of site/package_roles.js.
const texts = {
	add: "添加角色",
	grantee: "团队或机器人",
	team: "团队",
	robot: "或机器人",
	robotHint: "机器人可以属于其他组织。即使本组织要求单点登录，其角色仍然有效。",
	packages: "软件包",
	all: "所有软件包",
	repeats: (/** @type {string} */ name) => `通配符不包含组织名称，因此该通配符仅匹配 ${name}。`,
	patternHint: "* 表示所有软件包，web/* 表示名称以 web/ 开头的软件包。不要包含组织名称。",
	role: "角色",
	roles: {read: "读取", write: "写入", admin: "管理"},
	roleHint: "写入和管理角色还可以创建匹配的软件包。",
	roleOf: (/** @type {string} */ name, /** @type {string} */ pattern) => `${name} 对 ${pattern} 的角色`,
	removeTitle: "移除此角色？",
	none: "还没有软件包角色",
	noneHint: "授予团队或机器人对所有现有及将来的软件包（或匹配某个通配符的软件包）的角色。",
};
