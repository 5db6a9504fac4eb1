// The Chinese texts of site/admin_sites.js.

export const texts = {
	why: "第二站点无报告时，按最近拉取的保留清理和缓存淘汰会暂停。",
	none: "尚未注册第二站点。站点会在其第一个网关启动时注册。",
	reported: "最近报告",
	silent: "无报告",
	lag: "延迟",
	unknown: "未知",
	seconds: (/** @type {string} */ n) => `${n} 秒`,
	removeTitle: (/** @type {string} */ name) => `移除站点 ${name}？`,
	removeWhy: "清理将不再等待此站点的拉取计数。如果其网关仍在运行，该站点会重新注册。",
};
