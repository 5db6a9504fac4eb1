// The Chinese texts of site/trust_marks.js.
import {words} from "./grammar";

export const texts = {
	trust: "安全",
	severities: words({critical: "严重", high: "高危", medium: "中危", low: "低危", unknown: "未知"}),
	severityLetters: words({critical: "严重", high: "高", medium: "中", low: "低", unknown: "?"}),
	counted: (/** @type {string} */ n, /** @type {string} */ severity) => `${n} 个${severity}`,
	comma: "、",
	noneFound: "未发现漏洞",
	noComponents: "未识别出组件",
	notScanned: "未扫描",
	failed: "扫描失败",
	stale: "数据已过期",
	signed: "已签名",
	signedBy: (/** @type {string} */ names) => `签名已验证：${names}`,
	passed: "已通过",
	unverified: "签名未验证",
};
