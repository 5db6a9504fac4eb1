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
	partial: "仅部分扫描",
	stale: "数据已过期",
	signed: "已签名",
	signedBy: (/** @type {string} */ names) => `签名已验证：${names}`,
	unverified: "签名未验证",
	policyStates: words({passed: "已通过", waiting: "等待检查", grace: "宽限期", audit: "将被拒绝", spared: "运行中，暂予放行", refused: "已拒绝"}),
};
