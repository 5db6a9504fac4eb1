// The Chinese texts of site/findings.js.
import {words} from "./grammar";

export const texts = {
	vulnerability: "漏洞",
	severity: "严重程度",
	component: "组件",
	version: "版本",
	fixedIn: "修复版本",
	noFix: "暂无修复",
	exploited: "存在在野利用",
	excepted: "已设例外",
	anySeverity: "所有严重程度",
	atLeast: (/** @type {string} */ name, /** @type {boolean} */ worst) => (worst ? name : `${name}及以上`),
	onlyFixable: "仅显示可修复的",
	noMatch: "没有符合条件的记录",
	views: words({upgrades: "按升级分组", vulnerabilities: "全部漏洞", components: "组件"}),
	find: "按编号或组件筛选",
	affected: "受影响的镜像",
	noFixYet: "暂无修复",
	/** @param {string} fixed @param {string} all */
	fixes: (fixed, all) => (fixed === all ? `升级可修复 ${fixed} 个` : `升级可修复 ${all} 个中的 ${fixed} 个`),
	staleExport: "漏洞库已过期，因此文件可能不完整。",
	partialExport: "镜像仅部分经过扫描，因此文件不完整。",
};
