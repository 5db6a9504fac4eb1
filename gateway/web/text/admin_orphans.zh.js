// The Chinese texts of site/admin_orphans.js.
export const texts = {
	about: "在恢复期限内，已删除的用户和组织的软件包可以恢复给其他所有者。",
	find: "已删除账户的完整名称",
	none: "没有无主软件包",
	account: (/** @type {number} */ id, /** @type {boolean} */ together) =>
		together ? `随账户（ID ${id}）一起删除` : `先于账户（ID ${id}）删除`,
	versions: "版本",
	deleted: "删除时间",
	until: "彻底清除",
	restore: "恢复…",
	restoreAll: "恢复此账户的全部软件包…",
	restoreTitle: (/** @type {string} */ name) => `恢复 ${name}`,
	restoreAllTitle: (/** @type {string} */ login) => `恢复随 ${login} 一起删除的全部软件包`,
	restoreWhy: "恢复后的软件包为私有，原有的角色、代码仓库关联和别名均不保留。",
	newOwner: "新的所有者（用户或组织）",
	force: "即使已删除的账户曾封禁其中的镜像，也仍然恢复",
	partly: (/** @type {number} */ done, /** @type {number} */ all) => `已恢复 ${done} 个，共 ${all} 个。`,
	purge: "清除…",
	purgeTitle: (/** @type {string} */ name) => `彻底删除 ${name}？`,
	purgeWhy: "此软件包的所有版本将被立即删除，且无法恢复。",
	purgeIt: "彻底删除",
};
