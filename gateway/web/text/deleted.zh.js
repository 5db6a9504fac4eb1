// The Chinese texts of site/deleted.js.
export const texts = {
	package: "软件包",
	deleted: "删除时间",
	until: "彻底清除",
	by: (/** @type {string} */ login) => ` 由 ${login}`,
	none: "没有可恢复的内容",
	noneWhy: "已删除的软件包会向其原管理员显示在这里，直到镜像仓库将其清除。",
	restored: (/** @type {string} */ name) => `${name} 已恢复`,
	purge: "清除…",
	purgeTitle: (/** @type {string} */ name) => `彻底删除 ${name}？`,
	purgeWhy: "其所有版本立即消失，任何人都无法恢复。",
	typeName: (/** @type {string} */ name) => `请输入 ${name} 以确认`,
	purgeIt: "彻底删除",
	otherName: "这不是它的名称。",
};
