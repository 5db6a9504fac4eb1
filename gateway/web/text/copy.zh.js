// The Chinese texts of site/copy.js.
const texts = {
	title: "复制到其他软件包",
	explanation: "副本的摘要不变，并包含该版本的各个平台、签名和 SBOM。",
	package: "目标软件包",
	packageHint: "如果不存在，将自动创建。",
	invalidPackage: "请输入小写的“所有者/名称”，不要带标签。",
	tag: "标签",
	tagHint: "留空则副本不带标签。",
	invalidTag: "只能使用字母、数字、下划线、句点和连字符，且不能以句点或连字符开头。",
	copy: "复制版本",
	copied: "版本已复制",
	moveTitle: "移动已有的标签？",
	moveWhy: (/** @type {string} */ tag, /** @type {string} */ digest) => `${tag} 将改为指向此版本，不再指向 ${digest}。`,
	move: "复制并移动标签",
	revoked: (/** @type {string} */ digest) => `未复制附件 ${digest.slice(0, 19)}，因为目标软件包已撤销该附件或其中的签名。`,
	keptTag: (/** @type {string} */ tag) => `未复制 ${tag}，因为它会替换目标软件包自己的附件。`,
};
