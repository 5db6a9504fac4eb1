// The Chinese texts of site/history.js.
export const texts = {
	compare: "与上一个比较",
	rollBack: "回滚",
	rollBackTitle: (/** @type {string} */ tag) => `回滚 ${tag}？`,
	rollBackWhy: (/** @type {string} */ tag, /** @type {string} */ digest) => `标签 ${tag} 将指向 ${digest}。不会删除任何版本。`,
	compareFirst: (/** @type {string} */ digest) => `与当前版本（${digest}）比较`,
	tagChanged: (/** @type {string} */ tag) => `未回滚：${tag} 在您打开本页后已被更改。请刷新页面以查看其当前版本。`,
	versionDeleted: "该版本已被删除。请先恢复，再回滚。",
	waiting: (/** @type {string} */ tag) => `上游已变更 ${tag}，缓存仍提供较早的镜像。`,
	waitingTags: "以下标签有较新的上游镜像正在等待：",
	until: (/** @type {string} */ time) => `等待至 ${time}`,
	due: "将从下次拉取起提供",
	blocked: "已被封禁",
	release: "立即放行",
	releaseTitle: (/** @type {string} */ tag) => `放行 ${tag}？`,
	releaseWhy: (/** @type {string} */ digest) =>
		`除非上游先将其撤回，下次拉取将不经延迟得到 ${digest}。`,
};
