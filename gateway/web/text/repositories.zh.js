// The Chinese texts of site/repositories.js.
import {words} from "./core.js";

const texts = {
	add: "注册代码仓库",
	find: "搜索代码仓库",
	none: "没有代码仓库",
	noMatch: "没有匹配的代码仓库",
	noneWhy: "注册代码仓库后，可以关联软件包、继承其权限，并允许其 CI 作业推送。",
	edit: "编辑或重命名…",
	packages: "关联的软件包",
	noPackages: "没有关联的软件包。您可以在软件包的设置中关联。",
	inherits: "继承权限",
	user: {title: "用户", add: "添加用户", field: "用户名", none: "尚未添加用户。", why: "这里显示每个用户的最高角色，该角色也可能来自团队或所有者的设置。"},
	team: {title: "团队", add: "添加团队", field: "团队", none: "尚未添加团队。", why: "该角色适用于团队及其子团队的所有成员。"},
	role: "角色",
	roles: words({pull: "读取", triage: "分类", push: "写入", maintain: "维护", admin: "管理"}),
	rolesWhy: "对于继承权限的软件包：读取和分类可以拉取，写入和维护还可以推送，管理拥有全部权限。",
	roleOf: (/** @type {string} */ name) => `${name} 的角色`,
	remove: (/** @type {string} */ name) => `移除 ${name}`,
	removeTitle: (/** @type {string} */ name) => `从此代码仓库移除 ${name}？`,
	removeWhy: "该角色在所有继承此代码仓库权限的软件包上也将失效。",
	delete: "删除代码仓库",
	deleteTitle: (/** @type {string} */ name) => `删除代码仓库 ${name}？`,
	deleteWhy: "关联的软件包将保留，但会解除关联且不再继承权限。该代码仓库的工作流令牌将被撤销。此操作无法撤销。",
};
