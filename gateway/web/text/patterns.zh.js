// The Chinese texts of site/patterns.js.
const texts = {
	/** @param {string} pattern @param {number} n @param {string} unit @param {boolean} complete */
	matches: (pattern, n, unit, complete) =>
		`${pattern} ${complete ? "" : "在前 1,000 项中"}匹配 ${n} 个已存储的${unit === "tag" ? "标签" : "软件包"}。`,
	/** @param {string} pattern @param {string} corrected */
	mistaken: (pattern, corrected) => `${pattern} 不匹配任何内容，因为通配符不含所有者和镜像仓库。请使用 ${corrected}。`,
};
