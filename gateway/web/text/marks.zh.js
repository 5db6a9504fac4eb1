// The Chinese texts of site/marks.js.
const texts = {
	signed: "已签名",
	signedWhy: "已附加签名。镜像仓库不会验证签名。",
	sbomWhy: "已附加软件物料清单。",
	immutable: "不可变",
	immutableWhy: (/** @type {string} */ tags) => `不能移动或删除：${tags}`,
};
