// The Chinese texts of site/bucket.js.

export const texts = {
	bucket: "存储桶",
	location: "位置",
	state: "状态",
	unknown: "未知",
	lastReport: "上次报告：",
	reachable: "可访问",
	unreachable: "无法访问",
	error: "错误",
	mode: "模式",
	modes: {
		none: "缺少 bucket.url 设置。",
		copy: "所有层都保存在磁盘上，并复制到存储桶。",
		tier: "层会复制到存储桶，不常用的层会从磁盘上移除。",
		primary: "推送的层保存在存储桶中，磁盘用作缓存。",
		drain: "所有层正在迁回磁盘，新的层不再复制。",
	},
	readOnly: "存储桶为只读，推送的层只保存在磁盘上。",
	layers: (/** @type {string} */ text, /** @type {number} */ n, /** @type {string} */ bytes) =>
		n === 0 ? "无" : `${text} 个层，${bytes}`,
	stored: "存储桶中",
	cold: "仅在存储桶中",
	waiting: "等待复制",
	oldest: "最早：",
	hot: "磁盘上的层",
	hotOnly: "已用磁盘空间还包括额外开销和尚未释放的数据。",
	limit: (/** @type {string} */ bytes) => `缓存大小：${bytes}`,
	adopted: "原地导入的层",
	dead: "待删除的对象",
};
