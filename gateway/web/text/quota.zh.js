// The Chinese texts of site/quota.js.
export const texts = {
	title: "配额",
	most: "上限（GB）",
	warn: "超过时提醒（GB）",
	warnTooHigh: "提醒阈值不能超过存储上限。",
	sizeRule: (/** @type {number} */ max) => `请输入 0 到 ${max} 之间的数字，不要使用逗号，例如 1.5。`,
	countRule: (/** @type {number} */ max) => `请输入 0 到 ${max} 之间的整数。`,
	versions: "每个软件包的版本数",
	why: "超过配额的推送、转移和恢复会被拒绝。留空表示没有限制。1 GB 为 1,000,000,000 字节。",
};
