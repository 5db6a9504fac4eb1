// The Chinese texts of site/markdown.js.

export const markdown = {
	copy: "复制代码",
	/** @type {Record<string, string>} */
	alerts: {note: "注意", tip: "提示", important: "重要", warning: "警告", caution: "小心"},
	linkTo: (/** @type {string} */ heading) => `链接到 ${heading}`,
	tooComplex: "此文档过大或过于复杂，无法渲染，以下为其源文本。",
};
