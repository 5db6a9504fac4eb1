// The Chinese texts of site/admin_settings.js.

export const texts = {
	why: "正在运行的网关、keeper 和存储服务所用的设置。机密显示为 ***。",
	value: "值",
	empty: "未设置",
	differs: "不一致",
	unreported: (/** @type {string} */ names) => `未包括（正在启动）：${names}`,
};
