// The Chinese texts of site/findings.js.
const texts = {
	vulnerabilities: "漏洞",
	components: "组件",
	vulnerability: "漏洞",
	severity: "严重程度",
	component: "组件",
	version: "版本",
	fixedIn: "修复版本",
	noFix: "暂无修复",
	exploited: "已被利用",
	excepted: "已设例外",
	anySeverity: "所有严重程度",
	atLeast: (/** @type {string} */ name, /** @type {boolean} */ worst) => (worst ? name : `${name}及以上`),
	onlyFixable: "仅显示可修复的",
	findVulnerability: "按编号或组件筛选",
	findComponent: "按名称筛选",
	noMatch: "没有符合条件的记录",
};
