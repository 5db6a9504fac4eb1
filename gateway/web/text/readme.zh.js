// The Chinese texts of site/readme.js.

export const readme = {
	write: "编辑",
	preview: "预览",
	content: "内容",
	hint: "支持 GitHub 风格的 Markdown，优先于关联仓库的 README。保存空内容即可删除。",
	theirs: "在您编辑期间 README 已被修改，当前内容为：",
	conflict: "未保存。请将这些修改合并到您的文本中，或再次保存以覆盖。",
};
