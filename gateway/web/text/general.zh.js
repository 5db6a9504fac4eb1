// The Chinese texts of site/general.js.
export const texts = {
	profile: "资料",
	displayName: "显示名称",
	description: "说明",
	renameWhy: "站点管理员可以在“站点管理 → 组织”中更改镜像地址里的名称。",
	delete: "删除此组织",
	deleteWhy: "删除该组织及其所有软件包。只有站点管理员可以恢复这些软件包。",
	deleteIt: "删除组织…",
};
