// The Chinese texts of site/pull_records.js.
import {words} from "./grammar";

export const texts = {
	client: "拉取者",
	image: "镜像",
	address: "最近的地址",
	first: "首次请求",
	last: "最近请求",
	pulls: "拉取次数",
	anonymous: "匿名",
	deleted: "已删除的账户",
	deletedOwner: "所有者已删除",
	records: "记录数",
	account: "账户",
	tokenEnd: "令牌的最后 8 个字符",
	from: "从",
	to: "至",
	totals: "按账户汇总",
	accounts: (/** @type {number} */ n, /** @type {boolean} */ partial) => `${n} 个账户的${partial ? "部分" : ""}汇总`,
	unknownName: (/** @type {string} */ name, /** @type {string} */ account) =>
		`找不到名称 ${[name, account].filter(Boolean).join(" 或 ")}。`,
	needsOwner: "只有站点管理员和审计员可以搜索整个站点。请输入 OWNER@DIGEST。",
	searchSite: "此处不包含已删除的所有者和他人的软件包。请在“管理”中搜索。",
	allVersions: "标签可能被移动，因此列表包含所有版本。如需选择某个版本，请输入摘要。",
	hidden: "（已隐藏）",
	layer: "层或文件",
	omitted: words({
		merged_tokens: "合并了多个令牌的记录无法按令牌匹配。请同时按其账户搜索。",
		hidden_tokens: "令牌对您隐藏的记录不会被匹配。请向站点管理员查询这些记录。",
		hidden_accounts: "用户名有误时不会匹配任何记录。如需查找其他组织的机器人，请输入该组织。",
		transferred_packages: "有软件包已转移给其他所有者，其记录也随之转移。",
	}),
	merged: "多个令牌或地址",
	redacted: "详情请咨询站点管理员",
	workflow: (/** @type {string} */ name) => `${name} 的工作流`,
	codespace: (/** @type {string} */ name) => `${name} 的 Codespace`,
	token: (/** @type {string} */ end) => `令牌 …${end}`,
	checks: (/** @type {string} */ n) => `仅检查未下载：${n}`,
	found: (/** @type {number} */ n, /** @type {boolean} */ orMore) =>
		`${orMore ? "至少 " : ""}${n} 条拉取记录`,
	none: "没有拉取记录",
	noneFound: "未找到记录，但仍可能发生过拉取",
	more: "加载更多",
	show: "查看拉取记录",
	searchWhy: "查看谁拉取过某个所有者的软件包、某个软件包或某个版本，删除之后也可以查看。",
	period: (/** @type {string} */ from, /** @type {string} */ to) =>
		`记录涵盖 ${from} 至 ${to}。此前和此后的拉取可能未列出。`,
	incomplete: "此列表可能不完整。",
	partial: "其中只包含目前已搜索到的镜像。",
	refused: (/** @type {string} */ name) => `您不是 ${name} 的管理员，或者它不存在。`,
	unknownDigest: (/** @type {string} */ name) =>
		`${name || "本站点"} 中没有此摘要对应的版本或记录。该摘要有误、已被彻底删除，或属于其他软件包。`,
	gap: (/** @type {string} */ from, /** @type {string} */ to, /** @type {string} */ why) =>
		`${from} 至 ${to}：${why}。`,
	gaps: words({
		disabled: "记录功能已关闭",
		gateway_lost: "某个网关被强制终止或与数据库断开",
		old_gateway: "仍有旧版本的网关在运行",
		outage: "数据库、keeper 或第二站点不可用",
		overflow: "某个账户或匿名客户端的记录数超出上限",
		restore: "数据库经过恢复或故障转移",
	}),
};
