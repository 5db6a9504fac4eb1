// The Chinese texts of site/artifact.js.
const a = {
	chart: "Helm Chart",
	chartVersion: "Chart 版本",
	appVersion: "应用版本",
	kubeVersion: "Kubernetes 版本",
	chartReadme: "Chart 的 README",
	copyValues: "复制 values.yaml",
	artifact: "制品",
	type: "制品类型",
	file: "文件",
	mediaType: "媒体类型",
	download: "下载",
	browse: "浏览文件",
	foreign: (/** @type {string} */ bytes) => `（存储于此）；外部层：${bytes}`,
};
