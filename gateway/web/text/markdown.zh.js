// The Chinese texts of site/markdown.js.

const markdown = {
	copy: "复制代码",
	linkTo: (/** @type {string} */ heading) => `链接到 ${heading}`,
	tooComplex: "此文档过大或过于复杂，无法渲染，以下为其源文本。",
};
