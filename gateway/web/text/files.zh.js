// The Chinese texts of site/files.js.
export const f = {
	allLayers: "所有层（合并）",
	layer: (/** @type {number} */ number) => `第 ${number} 层`,
	filter: "按名称筛选",
	filterShort: "筛选",
	directory: "当前目录",
	root: "全部文件",
	mode: "权限",
	owner: "所有者",
	from: "来源",
	hardLink: "硬链接到 ",
	deleted: "已删除",
	opaque: "该层替换了整个目录",
	none: "没有文件",
	/** @param {string} first @param {string} last @param {string} all */
	range: (first, last, all) => `第 ${first}–${last} 项，共 ${all} 项`,
	reading: "正在读取…",
	/** @param {string} done @param {string} total @param {string} files */
	progress: (done, total, files) => `已读取 ${done}（共 ${total}）· 已找到 ${files} 个文件`,
	/** @param {number} number @param {string} why */
	failed: (number, why) => `无法读取第 ${number} 层，列表不完整。${why}`,
	canceled: "已取消读取，列表不完整。",
	tooMany: "文件过多，列表不完整。请选择单个层，或使用 REST API。",
	download: (/** @type {string} */ bytes) => `下载（${bytes}）`,
	escapedNames: "部分名称不是 UTF-8 编码，其字节显示为 \\xNN。",
	notUtf8: "该文件不是 UTF-8 编码，部分字符无法正确显示。请下载后用相应的编码（如 GBK）打开。",
	noPreview: "无法预览：该文件是二进制文件，或大于 512 kB。",
};
