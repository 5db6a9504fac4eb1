// The Chinese texts of site/effect.js.
import {count, words} from "./grammar";

/** @typedef {Api.EffectEntry} Entry */

const ROLES = words({
	read: "读取", triage: "分类", write: "写入", maintain: "维护", admin: "管理",
	member: "成员", maintainer: "维护者", owner: "所有者", auditor: "审计员",
});

/** @param {Entry} entry @param {boolean} own */
function accessSentence({type, name, target_type, target, before, after}, own) {
	const who = words({
		team: `团队 ${name} `,
		workflow: `${name} 的工作流`,
		codespace: `${name} 的 codespace `,
		anyone: "匿名用户",
		all_accounts: "所有已登录用户",
	})[type] ?? (own ? `${name}（您）` : `${name} `);
	const where = words({
		pattern: `在匹配 ${target} 的软件包上`,
		repository: `在代码仓库 ${target} 上`,
		team: `在团队 ${target} 中`,
		organization: `在组织 ${target} 中`,
		site: "在本站点",
	})[target_type ?? ""] ?? `在 ${target} 上`;
	if (before && after) return `${who}${where}的角色从${ROLES[before]}变为${ROLES[after]}。`;
	return `${who}${before ? "失去" : "获得"}${where}的${ROLES[before ?? after ?? ""]}角色。`;
}

/** @param {Entry} entry */
function loginSentence({type, name, target_type, target}) {
	if (type === "token") return `${target} 的${name ? `令牌“\u2068${name}\u2069”` : "未命名令牌"}`;
	const issuer = target_type === "issuer" ? `（通过 ${target}）` : "";
	return `${type === "robot" ? `机器人 ${name}` : `${name} 的 CI 作业`}${issuer}`;
}

const OBJECTS = words({
	package: "软件包", repository: "代码仓库", team: "团队", robot: "机器人", user: "用户", organization: "组织",
	alias: "旧名称", webhook: "Webhook",
});

/** @param {Entry} entry */
function deletedSentence({type, name, before}) {
	const versions = before === null ? null : `${count(Number(before))} 个版本`;
	if (type === "versions") return `${name} 的 ${versions}`;
	return `${OBJECTS[type]} ${name}${versions ? `，含 ${versions}` : ""}`;
}

const RULES = words({
	exception: "策略例外",
	exemption: "策略豁免",
	creation: "允许创建软件包",
	policy: "拉取策略",
	token_limit: "令牌限制",
	hold: "锁定",
	webhook: "Webhook",
	remote: "缓存或复制规则",
	retention: "保留规则",
	immutable_tags: "不可变标签",
});

/** @param {Entry} entry */
const ruleSentence = ({type, name, target}) => `${RULES[type]}“\u2068${name}\u2069”${target ? `（${target}）` : ""}`;

/** @param {string | null} digest */
const short = digest => digest?.slice(0, 19);

/** @param {string} text */
const heading = text => (/** @type {number} */ n, /** @type {string} */ prefix) => `${prefix}${count(n)} ${text}：`;

export const texts = {
	/** @type {Record<string, [(n: number, prefix: string) => string, (entry: Entry, own: boolean) => string | null]>} */
	sections: {
		access_lost: [heading("个角色将被移除或降低"), accessSentence],
		access_gained: [heading("个角色将被授予或提升"), accessSentence],
		tags_stopped: [heading("个标签将无法拉取"), ({name, reason}) => (reason ? `${name}（${reason}）` : name)],
		tags_served: [heading("个标签将可以拉取"), ({name}) => name],
		tags_moved: [
			heading("个标签将指向其他版本"),
			({name, before, after}) => `${name} 从 ${short(before)} 移到 ${short(after)}。`,
		],
		logins_stopped: [heading("种登录方式将失效"), loginSentence],
		pushes_stopped: [heading("个名称将不再接受推送"), ({name}) => name],
		deleted: [heading("项内容将被删除"), deletedSentence],
		rules_ended: [heading("条规则将不再适用"), ruleSentence],
		rules_started: [heading("条规则将开始适用"), ruleSentence],
	},
	atLeast: "至少 ",
	showMore: "显示更多",
	outdated: "此更改的影响刚刚发生了变化，尚未做任何更改。请查看新的影响。",
	review: "查看影响",
	computing: "正在计算影响…",
	nothing: "未发现角色、标签或登录方式有任何变化。",
	incomplete: "此更改范围过大，未能全部检查。实际影响可能多于所列内容。",
	restricted: "您无权查看的软件包和账户也可能受影响，此处未列出。",
	unknown: (/** @type {string} */ why) => `无法计算影响。如果继续，此更改可能会收回权限或删除内容。${why}`,
};
