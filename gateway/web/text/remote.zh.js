// The Chinese texts of site/remote.js.
import {words} from "./grammar";

export const texts = {
	registry: "镜像仓库",
	owner: "所有者",
	mode: "类型",
	status: "状态",
	lastSuccess: "上次成功",
	modes: words({cache: "缓存", pull: "拉取规则", push: "推送规则"}),
	states: words({ok: "正常", unreachable: "无法连接", unauthorized: "登录被拒绝", limited: "已被限流", refused: "地址不被允许"}),
	allPackages: "所有软件包",
	disabled: "已禁用",
	inactive: "未启用",
	quotaFull: "配额已满",
	unused: "尚未使用",
	failing: (/** @type {number} */ n) => `${n} 个软件包失败`,
	conflicts: (/** @type {number} */ n) => `${n} 个冲突`,
};
