// The Chinese texts of site/package_table.js.
const texts = {
	tag: "标签",
	vulnerabilities: "漏洞",
	vulnerabilitiesWhy: "涵盖所有已扫描的版本，而不仅是此标签",
	allVersions: "所有版本",
	size: "大小",
	sizeWhy: "所有版本的总大小，包括与其他软件包共享的层",
	pulls: "30 天拉取次数",
};
