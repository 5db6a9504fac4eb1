// The Chinese texts of site/cleanup_notices.js.
export const texts = {
	kept: (/** @type {number} */ n, /** @type {string} */ tag) => `${n} 个镜像匹配，但因带有其他标签（例如 ${tag}）而被保留。`,
	advice: "只有所有标签都匹配的镜像才会被删除。如需删除这些镜像，请为其他标签添加通配符。",
	deletesAgain: (/** @type {Node} */ time) => ["如果不更改保留规则，这些镜像可能在", time, "再次被删除。"],
	cleanupPaused: (/** @type {string | null} */ until) =>
		`拉取计数可能不完整，按最近拉取的删除已暂停，直到${until ? new Date(until).toLocaleString("zh") : "无报告的第二站点恢复报告或被移除"}。`,
};
