// The Chinese texts of site/patterns.js.
export const texts = {
	/** @param {string} pattern @param {number} n @param {string} unit @param {boolean} complete */
	matches: (pattern, n, unit, complete) =>
		n === 0 && !complete
			? `计数达到上限时，${pattern} 尚无匹配项。`
			: `${pattern} ${complete ? "" : "至少"}匹配 ${n} 个已存储的${unit === "tag" ? "标签" : "软件包"}。`,
	/** @param {string} pattern @param {string} prefix */
	mistaken: (pattern, prefix) => `${pattern} 以 ${prefix} 开头，但通配符不含所有者和镜像仓库。`,
};
