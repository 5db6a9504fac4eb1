// The Chinese texts of site/maintenance.js.

export const texts = {
	title: "镜像仓库正在维护",
};
