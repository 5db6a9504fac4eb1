// The Chinese texts of site/package.js.

export const overview = {
	cachedFrom: "缓存来源",
	repository: "仓库",
	releasesFirst: "最新的发布版本和标签",
	tagged: "带标签的镜像",
	taggedCount: (/** @type {{tags: number, images: number, complete: boolean}} */ {tags, images, complete}) =>
		`${images}${complete ? "" : "+"} 个，共 ${tags}${complete ? "" : "+"} 个标签`,
	overQuota: (/** @type {string} */ name) => `${name} 已达到存储配额，因此推送将会失败。请删除一些版本，或申请更大的配额。`,
	showStorage: "查看存储",
	missing: (/** @type {string} */ reference) => `此软件包没有版本“${reference}”。`,
};
