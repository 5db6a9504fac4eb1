// The Chinese texts of site/version.js.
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
};
