// The Chinese texts of site/missing.js.
export const texts = {
	deleted: (/** @type {string} */ reference, /** @type {Node} */ time) => [`“${reference}”已删除（`, time, "）。"],
	title: (/** @type {string} */ name) => `${name} 已被删除`,
	permanent: "永久删除时间：",
	byRule: (/** @type {string} */ name) => `它是被保留规则“${name}”删除的。`,
	live: "它的镜像仍然存在。",
	restorable: "软件包管理员可以恢复它。",
	gone: "已无法恢复。",
	until: (/** @type {Node} */ time) => ["永久删除时间：", time, "。"],
};
