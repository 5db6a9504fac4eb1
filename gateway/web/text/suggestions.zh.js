// The Chinese texts of site/suggestions.js.

export const suggestions = {
	title: "搜索建议",
	tag: "标签",
	commit: "提交",
	digest: "摘要",
	deleted: "已删除的镜像",
	package: "软件包",
	account: "账户",
};
