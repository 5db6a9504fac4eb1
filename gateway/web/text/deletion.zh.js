// The Chinese texts of site/deletion.js.
const texts = {
	canBeRestored: (/** @type {string} */ time) => `删除后 ${time}内可以在“已删除”标签页中恢复。`,
	partly: (/** @type {number} */ deleted, /** @type {number} */ failed) => `已删除 ${deleted} 个，${failed} 个失败。`,
	attached: "在镜像删除之前仍然有效",
	attachedWhy: "这些签名和证明属于带标签或被锁定的镜像。",
	revokeNow: "立即撤销。拉取策略随后可能会拒绝该镜像。",
	revokeTitle: "撤销此附件？",
	revokeWhy: "将不再适用于其镜像。拉取策略随后可能会拒绝该镜像。",
	notDeleted: "未删除",
	removeWhy: "删除版本会移除它的所有标签。如需保留该版本及其他标签，可以只移除标签。",
	removeOnly: (/** @type {string} */ tags) => `只移除 ${tags}`,
	removeMatching: (/** @type {number} */ n) => `只移除匹配的 ${n} 个标签`,
	example: "例如 pr-*, edge-*",
	durationExample: "例如 90d",
	invalidDuration: (/** @type {string} */ text) => `“${text}”不是 0s 到 3650d 之间的时长，例如 12h 或 30d。`,
	tagsAdded: (/** @type {string} */ tags) => `未删除任何版本，因为对话框打开期间新增了标签：${tags}。请检查列表后再次确认。`,
	tagMoved: (/** @type {string} */ tag) => `未移除：${tag} 现已指向其他版本。请刷新页面。`,
};
