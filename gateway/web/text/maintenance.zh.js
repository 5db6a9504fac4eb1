// The Chinese texts of site/maintenance.js.

export const texts = {
	title: "镜像仓库正在维护",
	why: "维护结束前，拉取和推送均被拒绝。",
	admin: "站点管理员可在管理页面结束维护",
};
