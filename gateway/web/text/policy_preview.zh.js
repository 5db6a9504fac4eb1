// The Chinese texts of site/policy_preview.js.
import {count} from "./grammar";

export const texts = {
	title: "强制执行此策略？",
	enforce: "强制执行策略",
	checking: "仍在检查其余镜像…",
	failed: "预览不完整。",
	none: "已检查的镜像都不会被拒绝。",
	refused: (/** @type {number} */ n, /** @type {boolean} */ complete) => `${complete ? "" : "至少 "}${count(n)} 个镜像将被拒绝。`,
	pulled: (/** @type {number} */ n) => `其中 ${count(n)} 个在过去 24 小时内被拉取过。`,
	running: (/** @type {number} */ n) => `${count(n)} 个正在运行，将无法拉取到新节点。`,
	already: (/** @type {number} */ n) => `${count(n)} 个目前已被拒绝。`,
	waiting: (/** @type {number} */ n) => `${count(n)} 个镜像正在等待扫描或签名验证，完成前将被拒绝。`,
	spared: (/** @type {number} */ n) => `${count(n)} 个运行中的镜像违反策略，但仍可拉取。`,
	stillRefused: (/** @type {number} */ n, /** @type {string} */ names) => `${names} 的策略仍会拒绝 ${count(n)} 个镜像。`,
	blocked: (/** @type {number} */ n) => `${count(n)} 个镜像已被封禁。`,
	policyOf: (/** @type {string} */ name) => `${name} 的策略：`,
	staysAvailable: "仍可拉取",
	showMore: (/** @type {number} */ n) => `再显示 ${count(n)} 个`,
	image: "镜像",
	runningIn: (/** @type {string} */ clusters) => `运行于 ${clusters}`,
};
