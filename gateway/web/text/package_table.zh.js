// The Chinese texts of site/package_table.js.
export const texts = {
	tag: "标签",
	vulnerabilities: "漏洞",
	vulnerabilitiesWhy: "此标签所指版本中的漏洞",
	allVersions: "所有版本的漏洞",
	size: "大小",
	sizeWhy: "所有版本的总大小，包括与其他软件包共享的层",
	pulls: "30 天拉取次数",
};
