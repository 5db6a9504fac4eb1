// The Chinese texts of site/manual.js.

const manual = {
	contents: "目录",
	onThisPage: "本页内容",
	link: "本节的链接",
	search: "搜索手册",
	results: (/** @type {string} */ query) => `“${query}”的搜索结果`,
	found: (/** @type {number} */ shown, /** @type {number} */ all) =>
		all === 0 ? "没有找到结果。请用空格分隔关键词，或改用英文：手册的大部分内容为英文。" : `共 ${all} 条结果，显示 ${shown} 条。`,
	otherLanguage: "本页只有英文版。",
	start: "阅读中文快速入门",
	startPage: "quick-start-zh.md",
};
