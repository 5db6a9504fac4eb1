// The Chinese texts of site/paging.js.
export const texts = {
	onlyNewest: (/** @type {number} */ n) => `仅显示最新的 ${n} 项。REST API 可列出全部内容。`,
};
