// The Chinese texts of site/teams.js.
const texts = {
	create: "创建团队",
	add: "新建团队",
	name: "名称",
	about: "说明",
	seen: "可见范围",
	privacy: {closed: "组织的所有成员", secret: "仅团队成员和所有者"},
	parent: "上级团队",
	parentWhy: "其成员还将拥有上级团队获得的权限。留空表示没有上级团队。",
	team: "团队",
	below: (/** @type {string} */ name) => `隶属于 ${name}`,
	secret: "保密",
	find: "名称的一部分",
	none: "还没有团队",
	noneWhy: "团队作为整体获得仓库和软件包的访问权限，加入的人立即拥有这些权限。",
	nothing: (/** @type {string} */ part) => `没有团队的名称包含“${part}”`,
};
