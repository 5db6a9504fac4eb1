// The Chinese texts of site/policy.js.
import {words} from "./grammar";

export const texts = {
	views: words({rules: "规则", signers: "签名者", violations: "违规版本", blocks: "封禁"}),
	viewsLabel: "策略视图",
	purpose: "拉取策略会拒绝拉取违反其规则的版本。",
	guardRail: "它是防护措施，不是访问控制：镜像层仍可按摘要读取，已有镜像的节点仍可启动它。",
	inherited: (/** @type {string} */ owner) => `如果 ${owner} 也有策略，版本必须同时符合两者。`,
	pending: "镜像仓库仍在按策略检查版本。尚未检查的版本可能仍可拉取。",
	ownerPolicy: "查看所有者的策略",
};
