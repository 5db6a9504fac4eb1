// The Chinese texts of site/changes.js.
import {count, words} from "./grammar";

export const texts = {
	/** @param {string} verdict @param {string} name @param {string} fixed @param {string} introduced */
	verdict: (verdict, name, fixed, introduced) =>
		words({
			better: `${name} 修复了 ${fixed}，且未引入新漏洞。`,
			same: `${name} 既未修复也未引入已知漏洞。`,
			mixed: `${name} 修复了 ${fixed}，引入了 ${introduced}。`,
			worse: `${name} 引入了 ${introduced}。`,
			incomplete: `比较不完整，${name} 可能含有新漏洞。`,
			unknown: "无法比较漏洞和组件。",
		})[verdict],
	refused: (/** @type {string} */ name) => `拉取策略拒绝拉取 ${name}。`,
	/** @param {number} introduced @param {number} fixed @param {boolean} incomplete */
	summary: (introduced, fixed, incomplete) =>
		`新增 ${count(introduced)}，${incomplete ? "不完整" : `修复 ${count(fixed)}`}`,
	changed: (/** @type {number} */ n) => `${count(n)} 项变更`,
	notCompared: "此次比较的局限：",
	gaps: words({
		waiting: " 尚未扫描。",
		failed: " 扫描失败。",
		off: " 未经扫描，因为没有注册扫描器。",
		unsupported: " 不是镜像。",
		partial: " 仅部分经过扫描。",
		stale: " 使用了过期的漏洞数据。",
		no_components: " 中没有扫描器能识别的组件。",
		older_database: " 使用的漏洞数据比另一个版本的旧。",
		platforms: " 含有另一个版本没有的平台：",
		hidden: " 的报告仅成员可见。",
	}),
	kinds: words({introduced: "新引入的漏洞", fixed: "已修复的漏洞", remaining: "两个版本共有的漏洞"}),
	notReported: "不再报告的漏洞",
	onlyOn: (/** @type {string} */ platforms) => `仅限 ${platforms}`,
	severity: "严重程度",
	vulnerability: "漏洞",
	component: "组件",
	components: "变更的组件",
	version: "版本",
	change: "变更",
	changes: words({added: "新增", removed: "移除", changed: "已更改", same: "未更改"}),
	noDifferences: "没有差异。",
	showMore: (/** @type {string} */ n) => `显示更多（${n}）`,
	files: "文件",
	path: "路径",
	filter: "按路径筛选",
	types: words({file: "文件", directory: "目录", symlink: "符号链接", hardlink: "硬链接", special: "特殊文件"}),
	/** @param {string} added @param {string} removed @param {string} changed */
	fileCounts: (added, removed, changed) => `新增 ${added} 个，移除 ${removed} 个，更改 ${changed} 个`,
	sameFiles: "所有文件的内容、权限和所有者均相同。",
	firstFiles: (/** @type {string} */ n) => `只列出和搜索前 ${n} 个文件。`,
	compareFiles: "比较文件",
	large: (/** @type {string} */ bytes) => `比较文件需要读取 ${bytes} 的层。`,
	reading: "正在读取两个版本的层…",
	canceled: "未比较文件。",
	filesFailed: (/** @type {string} */ why) => `无法比较文件。${why}`,
	described: (/** @type {number} */ n, /** @type {string} */ severities) => `${count(n)} 个已知漏洞（${severities}）`,
	noListedFile: "列出的文件中没有匹配项。",
};
