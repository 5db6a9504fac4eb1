// The Chinese texts of site/matches.js.
import {count} from "./grammar";

export const texts = {
	image: "镜像",
	components: "组件",
	violation: "违规原因",
	fixedIn: "修复版本：",
	running: "运行于",
	hidden: "不可见",
	hiddenWhy: "只有在您拥有角色的软件包中，您才能看到哪些镜像正在运行。",
	searching: "正在搜索…",
	whoPulled: "谁拉取过这些镜像？",
	more: "继续搜索",
	pending: "镜像仓库仍在按策略检查版本，此列表可能不完整。",
	formerName: (/** @type {string} */ name, /** @type {string | null} */ now) =>
		`${name} 是 ${now ?? "其他所有者的软件包"} 的旧名称。策略同样适用于按该名称的拉取。`,
	formerNameIncomplete: "此列表可能遗漏该名称下的违规。",
	noViolations: "没有违规版本",
	noViolationsYet: "目前没有违规版本",
	noPolicy: "这里没有策略，也没有违反其他策略的版本",
	below: "低于版本",
	type: "类型，如 deb",
	periods: {"": "不限拉取时间", "1d": "1 天内拉取过", "7d": "7 天内拉取过", "30d": "30 天内拉取过", "90d": "90 天内拉取过"},
	onlyRunning: "运行中",
	onlyTagged: "有标签",
	onlyInUse: "使用中",
	found: (/** @type {number} */ n, /** @type {number} */ running, /** @type {boolean} */ orMore, /** @type {boolean} */ hidden) =>
		`${orMore ? "至少 " : ""}${count(n)} 个镜像${(hidden || orMore) && running === 0 ? "" : `，${hidden || orMore ? "至少 " : ""}${count(running)} 个运行中`}`,
	searched: (/** @type {string} */ scope, /** @type {boolean} */ filtered) => `搜索范围：${scope}${filtered ? "（已应用上方的筛选条件）" : ""}。`,
	similar: "相似的名称：",
	noComponent: (/** @type {string} */ name) => `没有已扫描的镜像符合完整组件名称“${name}”`,
	noVulnerability: (/** @type {string} */ id) => `已扫描的镜像中没有与漏洞 ${id} 匹配的`,
	unscanned: (/** @type {number} */ n, /** @type {boolean} */ orMore) => `${orMore ? "至少 " : ""}${count(n)} 个镜像没有完整的扫描结果，因此搜索结果可能不完整。`,
	stale: "部分镜像使用的漏洞数据已过期，此结果可能不完整。",
	firstComponents: "文件只包含每个镜像的前 20 个匹配组件。如需全部内容，请导出该镜像的报告。",
};
