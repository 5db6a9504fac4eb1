// The Chinese texts of site/version.js.
import {words} from "./core.js";

const texts = {
	compare: "比较",
	immutable: "不可变标签",
	signatures: "签名",
	verify: "附加的签名须经验证才可信。如需自行验证，请使用签名者的公钥或身份进行验证：",
	tagFormat: "通过 cosign 标签附加",
	attachedTo: (/** @type {string} */ kind) => `此${kind}附加到`,
	partOf: "此版本属于",
	configuration: "配置",
	labels: "标记",
	annotations: "注解",
	tagMoved: (/** @type {string} */ tag) => `未移除：${tag} 现已指向其他版本。请刷新页面。`,
	tabs: words({label: "版本", overview: "概览", vulnerabilities: "漏洞", layers: "层", files: "文件", attachments: "附件"}),
	platform: "平台",
	ofAllPlatforms: "所有平台合计：",
	allPlatforms: "所有平台",
	platformDigest: "此平台的摘要",
	platformSignatures: "此平台的签名",
	noPlatform: (/** @type {string} */ name) => `此版本没有存储 ${name} 的镜像。`,
	noImage: "此索引列出的镜像均未存储在这里。",
	layerFiles: (/** @type {number} */ number) => `第 ${number} 层的文件`,
	layerTotal: (/** @type {number} */ n, /** @type {string} */ bytes) => `共 ${n} 层，下载大小 ${bytes}`,
	firstAttached: (/** @type {number} */ n) => `此页面仅列出前 ${n} 个附件。`,
	noAttachments: "此版本没有附件",
	noAttachmentsWhy: "使用 cosign 或 oras 等工具附加的签名、SBOM 和证明会显示在这里。",
};
