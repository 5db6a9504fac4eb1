// The Chinese texts of site/security_tabs.js.
import {words} from "./grammar";

export const texts = {
	label: "安全视图",
	views: words({overview: "概览", vulnerabilities: "漏洞", images: "镜像", violations: "违规",
		pulls: "拉取记录", policies: "策略和签名者", rules: "拉取策略", signers: "签名者", blocks: "封禁"}),
};
