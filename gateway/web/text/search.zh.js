// The Chinese texts of site/search.js.

const search = {
	title: "搜索",
	how: "请输入词的开头：软件包名称或说明中的词，或者人员、组织名称的一部分。使用斜线（如 acme/w）时，只查找该所有者的软件包。也可以粘贴镜像引用、摘要或 CVE 编号。",
	allOf: (/** @type {string} */ owner) => `${owner} 的全部软件包`,
	nothing: (/** @type {string} */ words) => `没有符合“${words}”的内容`,
	inImages: "在镜像的组件中搜索",
	shortDigest: "摘要太短",
	shortDigestWhy: "请至少输入 7 位十六进制数字。",
	signInWhy: "没有账户时只能找到公开的软件包。",
	people: "人员和组织",
	organization: "组织",
};
