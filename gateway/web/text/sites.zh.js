// The Chinese texts of site/sites.js.

const texts = {
	title: "第二站点",
	reported: "最近报告",
	silent: "无报告",
	lag: "延迟",
	unknown: "未知",
	seconds: (/** @type {string} */ n) => `${n} 秒`,
	removeTitle: (/** @type {string} */ name) => `移除站点 ${name}？`,
	removeWhy: "清理将不再等待此站点的拉取计数。如果其网关仍在运行，该站点会重新注册。",
};
