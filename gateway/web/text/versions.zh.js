// The Chinese texts of site/versions.js.
import {words} from "./grammar";

export const texts = {
	compare: "比较",
	compareSelected: "比较所选版本",
	selected: (/** @type {string} */ number) => `已选择 ${number} 个`,
	views: "版本筛选",
	attachedTo: (/** @type {string} */ name) => `附加到 ${name}`,
	orders: words({
		created: "最新推送", oldest: "最早推送", version: "版本号最高", size: "体积最大",
		severity: "漏洞最严重", downloads: "拉取最多", last_downloaded: "最近拉取",
	}),
	held: "等待锁定结束",
	heldWhy: "有集群正在运行此镜像。锁定结束前仍可拉取，之后将被删除。",
	deleteNow: "立即删除…",
	runs: "最近的删除操作",
	automatic: "自动清理",
	rule: (/** @type {string} */ name) => `规则“${name}”`,
	undoEverywhere: "在所有软件包中撤回",
	runOf: (/** @type {string} */ number) => `${number} 个版本`,
	imagesOf: (/** @type {string} */ number) => `${number} 个镜像`,
	undo: "撤回…",
	purgeRun: "清除…",
	restoreAll: "全部恢复…",
	purgeAll: "全部清除…",
	restoreSelected: "恢复所选…",
	purgeSelected: "清除所选…",
	withParts: "平台镜像和签名随其镜像一起恢复或清除。",
	totalSize: "总大小",
	noneOnPage: "本页没有匹配项，请查看其他页",
	noneDeleted: (/** @type {string} */ text) => `没有与“${text}”匹配的已删除镜像`,
};
