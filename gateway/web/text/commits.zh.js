// The Chinese texts of site/commits.js.

export const commits = {
	commit: "提交",
	same: "两者构建自同一提交 ",
	range: "提交：",
	compare: "比较源代码",
};
