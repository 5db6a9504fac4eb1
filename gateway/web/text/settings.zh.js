// The Chinese texts of site/settings.js.
import {words} from "./grammar";

export const s = {
	change: "更改…",
	add: "添加",
	role: "角色",
	roleOf: (/** @type {string} */ name) => `${name} 的角色`,
	roles: words({read: "读取", write: "写入", admin: "管理"}),
	rolesWhy: "读取：拉取 · 写入：还可推送 · 管理：还可删除和更改设置",

	source: "源代码仓库",
	noSource: "没有关联代码仓库。",
	copiedLink: "此关联由复制的镜像中的标注创建，该代码仓库因此获得了软件包的访问权限。",
	keepLink: "保留关联",
	connect: "关联…",
	disconnect: "取消关联",
	repository: "代码仓库",

	access: "访问权限",
	asIn: (/** @type {string} */ repository) => `继承 ${repository} 的访问权限`,
	asInWhy: "人员和团队在此处的角色与在该仓库中相同。默认情况下，组织的所有成员都可以读取其代码仓库。",
	ownList: "单独设置权限",
	inheritWhy: "此软件包自己的访问列表将被删除。",
	onlyOwners: (/** @type {string} */ owner) => `列表为空：只有 ${owner} 的所有者可以访问。`,
	onlyOwner: (/** @type {string} */ owner) => `列表为空：只有 ${owner} 可以访问。`,
	who: "人员或团队",
	noSuchGrantee: (/** @type {string} */ name) => `用户或团队“${name}”不存在。`,
	foreignTeam: (/** @type {string} */ org) => `只能添加 ${org} 的团队。`,
	ambiguousGrantee: (/** @type {string} */ team, /** @type {string} */ login) => `有同名的团队和用户。团队请输入 ${team}，用户请输入 @${login}。`,
	person: "人员",
	team: (/** @type {string} */ name) => `团队 ${name}`,
	patternRoles: (/** @type {string} */ owner) => `以下角色同样适用。所有者可在 ${owner} 设置的“软件包角色”中更改。`,
	noEffect: "不属于该组织：软件包未公开时没有访问权限",
	removeFrom: (/** @type {string} */ name) => `移除 ${name}`,

	why: "权限检查",
	everyone: "列出所有访问者",
	whyWhat: "某人可以做什么，依据是什么？",
	auditing: "作为审计员，您可以查看这些设置，但不能更改。",
	explain: "检查",

	actions: "管理 Actions 访问权限",
	actionsWhy: "这些代码仓库的工作流可以用作业令牌访问此软件包。",
	codespaces: "管理 Codespaces 访问权限",
	codespacesWhy: "这些代码仓库的 codespace 可以拉取。",

	name: "重命名软件包",
	nameRule: "请使用小写字母和数字，可用点、下划线、连字符或斜杠分隔。",
	rename: "重命名…",
	renameIt: "重命名",
	renameWhy: "旧名称将成为别名，不能向其推送。",
	newName: "新名称",
	fullName: "软件包的完整名称将是 ",
	former: "仍指向此处的旧名称",
	end: (/** @type {string} */ name) => `停用 ${name}`,
	endWhy: "该名称可以由其他软件包使用。",
	endIt: "停用",

	publicWhy: (/** @type {string} */ owner) =>
		`任何能访问此镜像仓库的人都可以拉取。只有 ${owner} 的所有者可以撤回。`,

	owner: "转移软件包",
	transferWhat: "将软件包转移给其他用户或组织。",
	transfer: "转移…",
	transferIt: "转移",
	newOwner: "新所有者",
	chooseOwner: "请选择所有者",
	noOtherOwner: "没有可以接收它的组织。",

	deletePackage: "删除软件包…",
	deleteIt: "删除软件包",
	contents: (/** @type {number} */ versions, /** @type {number} */ pulls) =>
		`${versions} 个版本，已拉取 ${pulls} 次。`,
	lastPulled: "最近拉取：",
	deleteWhy: "在永久清除之前（默认 30 天）可以恢复。",
};
