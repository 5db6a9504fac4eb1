// The Chinese texts of site/packages.js.
const texts = {
	hidden: (/** @type {string} */ org) => `${org} 要求单点登录：其非公开的软件包已隐藏。`,
	dashboard: "仪表板",
	sort: "排序",
	newestFirst: "最新创建优先",
	sortBy: (/** @type {string} */ column) => `排序：${column}`,
	findPackage: "按名称筛选",
	overQuota: "存储配额已用完，推送将被拒绝。请删除一些版本，或请站点管理员提高配额。",
	manageStorage: "管理存储",
	repository: "代码仓库",
	repositoryLike: "代码仓库的名称，前面是所有者和斜杠",
	creator: "创建者",
};
