// The Chinese texts of site/maintenance.js.

const texts = {
	title: "镜像仓库正在维护",
};
