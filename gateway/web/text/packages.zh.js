// The Chinese texts of site/packages.js.
export const texts = {
	hidden: (/** @type {string} */ org) => `${org} 要求单点登录：其非公开的软件包已隐藏。`,
	dashboard: "仪表板",
	sort: "排序",
	created: "创建时间",
	sortBy: (/** @type {string} */ column) => `排序：${column}`,
	findPackage: "筛选软件包",
	overQuota: "存储配额已用完，推送将被拒绝。请删除一些版本，或请站点管理员提高配额。",
	manageStorage: "管理存储",
	repository: "代码仓库",
	repositoryLike: "代码仓库的名称，前面是所有者和斜杠",
	creator: "创建者",
	pushExample: "然后创建一个示例并推送：",
	showPushed: "刷新以查看软件包",
	showOwners: "查看所有者",
	needsRole: (/** @type {string} */ org) => `${org} 可能有您看不到的私有软件包。请让所有者为您或您的团队授予相应的角色。`,
};
