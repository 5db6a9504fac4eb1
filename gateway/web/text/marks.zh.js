// The Chinese texts of site/marks.js.
export const texts = {
	/** The label and the explanation of each state. @type {Record<string, string[]>} */
	states: {
		deleted: ["已删除", "此版本已被删除。"],
		blocked: ["已封禁", "此版本已被封禁，拉取将会失败。"],
		refused: ["已拒绝", "拉取策略拒绝了此版本，拉取将会失败。"],
		checking: ["等待检查", "拉取策略尚未检查此版本，拉取可能失败。"],
		audit: ["将被拒绝", "此版本违反了处于审计模式的拉取策略。"],
		spared: ["运行中，暂予放行", "此版本违反拉取策略，但有集群正在运行它。"],
		grace: ["宽限期", "宽限期结束后，拉取策略将拒绝此版本。"],
		exempted: ["已豁免", "拉取策略为此版本设置了例外。"],
		waiting: ["等待中", "缓存尚未以其上游标签提供此版本。"],
		update_waiting: ["更新等待中", "上游有较新的镜像，缓存尚未提供。"],
		partly_scanned: ["仅部分扫描", "此版本有部分内容未做漏洞检查。"],
		held: ["已锁定", "此版本已被锁定，不会被删除。"],
	},
	/** What precedes the reason. @type {Record<string, string>} */
	reasons: {exempted: "例外：", waiting: "标签：", update_waiting: "标签：", partly_scanned: "扫描失败：", held: "锁定方："},
	reason: "原因：",
	until: (/** @type {string} */ time) => `截至 ${time}。`,
	details: "查看版本",
	signed: "已签名",
	signedWhy: "已附加签名。镜像仓库尚未验证该签名。",
	sbomWhy: "已附加软件物料清单。",
	immutable: "不可变",
	immutableWhy: (/** @type {string} */ tags) => `不能移动或删除：${tags}`,
	layers: "镜像层",
	missing: (/** @type {string} */ size) => `${size} 未缓存`,
	missingWhy: "客户端拉取这些层时，才会从对方镜像仓库获取。",
};
