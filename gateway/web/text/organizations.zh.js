// The Chinese texts of site/organizations.js.
export const texts = {
	add: "新建组织",
	create: "创建组织",
	find: "搜索组织",
	login: "组织名称",
	loginWhy: (/** @type {string} */ host) => `名称是镜像地址的一部分，例如 ${host}/NAME/app。`,
	displayName: "显示名称（可选）",
	owner: "所有者",
	ownerWhy: "第一位所有者的用户名。所有者可以添加成员和其他所有者。",
	members: "成员",
	usage: "存储用量",
	none: "没有组织",
	noMatch: "没有匹配的组织",
	noneWhy: "组织让多个用户和团队共享软件包。",
};
