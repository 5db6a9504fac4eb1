// The Chinese texts of site/marks.js.
export const texts = {
	blocked: "已封禁",
	signed: "已签名",
	signedWhy: "已附加签名。镜像仓库尚未验证该签名。",
	sbomWhy: "已附加软件物料清单。",
	immutable: "不可变",
	immutableWhy: (/** @type {string} */ tags) => `不能移动或删除：${tags}`,
	layers: "镜像层",
	missing: (/** @type {string} */ size) => `${size} 未缓存`,
	missingWhy: "客户端拉取这些层时，才会从对方镜像仓库获取。",
};
