// The Chinese texts of site/search.js.

export const search = {
	title: "搜索",
	how: "请输入名称的一部分、标签、提交或摘要，也可以粘贴 CVE 编号或含有镜像引用的一行文本。加上所有者或名称可以缩小范围，如 acme/web 2.5.4。",
	images: "镜像",
	deleted: "已删除的镜像",
	matched: {tag: "标签匹配", commit: "提交匹配", digest: "摘要匹配"},
	moreImages: "还有更多镜像符合条件。请加上所有者或名称，如 acme/web latest。",
	allOf: (/** @type {string} */ owner) => `${owner} 的全部软件包`,
	nothing: (/** @type {string} */ words) => `没有符合“${words}”的内容`,
	inImages: "在镜像的组件中搜索",
	shortDigest: "摘要太短",
	shortDigestWhy: "请至少输入 7 位十六进制数字。",
	signInWhy: "没有账户时只能找到公开的软件包。",
	people: "人员和组织",
	organization: "组织",
};
