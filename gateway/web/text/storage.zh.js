// The Chinese texts of site/storage.js.
export const texts = {
	storage: "存储",
	storageWhy: "所有未删除版本的层，每个层只计算一次。配额还计入清单和未完成的上传。",
	pushesBlocked: "在删除镜像或提高配额之前，推送会被拒绝。",
	unique: (/** @type {string} */ bytes) => `其中 ${bytes} 为独有`,
	deleted: (/** @type {string} */ bytes) => `已删除的版本另占 ${bytes}`,
	largestOnly: (/** @type {number} */ n) => `以上是最大的 ${n} 个软件包。`,
	allBySize: "按大小查看全部软件包",
	deletedHead: "已删除",
	incomplete: "用量仍在统计中。",
	quota: "配额",
	versions: (/** @type {number} */ n) => `${n} 个版本`,
	toRules: "使用保留规则自动释放空间",
	rules: "保留规则",
	rulesWhy: "每小时清理一次：每个标签都匹配某条规则、且不满足任何保留条件的镜像会被删除。删除后一段时间内可以恢复。",
	inherited: (/** @type {string} */ owner) => `${owner} 的规则（如有）同样适用，可能删除此软件包的镜像。预览包含这些规则。`,
	ownerRules: "查看所有者的规则",
};
