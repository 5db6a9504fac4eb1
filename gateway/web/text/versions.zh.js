// The Chinese texts of site/versions.js.
import {words} from "./core.js";

const texts = {
	compare: "比较",
	compareSelected: "比较所选版本",
	selected: (/** @type {string} */ number) => `已选择 ${number} 个`,
	views: "版本筛选",
	attachedTo: (/** @type {string} */ name) => `附加到 ${name}`,
	orders: words({
		created: "最新推送", oldest: "最早推送", version: "版本号最高", size: "体积最大",
		severity: "漏洞最严重", downloads: "拉取最多", last_downloaded: "最近拉取",
	}),
	totalSize: "总大小",
	noneOnPage: "本页没有匹配项，请查看其他页",
	prefixLimit: "缩写的摘要只在最新的 100 个版本中查找。输入完整摘要可搜索所有版本。",
};
