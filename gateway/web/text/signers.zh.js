// The Chinese texts of site/signers.js.
import {words} from "./grammar";

export const texts = {
	why: "扫描器使用这些密钥和身份验证 cosign 签名。",
	none: "没有签名者",
	add: "添加签名者",
	edit: "编辑",
	editTitle: "编辑签名者",
	editWhy: "所有签名将重新验证，在此之前沿用旧结果。如需立即撤销签名者，请将其从策略中移除。",
	nameRule: "请使用小写字母、数字、句点、连字符或下划线，并以字母或数字开头。",
	types: words({key: "公钥", keyless: "无密钥身份"}),
	publicKey: "公钥",
	publicKeyWhy: "cosign.pub 的内容。",
	privateKey: "这是私钥。请改为粘贴公钥。",
	issuer: "OIDC 签发者",
	issuerWhy: "例如 https://token.actions.githubusercontent.com",
	identity: "证书身份",
	identityWhy: "* 匹配任意文本，例如 https://github.com/acme/*@refs/heads/main",
	/** @type {Record<string, string[]>} */
	source: {
		repositories: [
			"来源代码仓库",
			"允许其作业签名的代码仓库，例如 https://github.com/acme/*，用逗号分隔。" +
				"对于工作流，默认为其身份中的所有者的全部代码仓库。",
		],
		owner_ids: ["来源所有者 ID", "可选。与名称不同，组织的数字 ID 不会被重新使用。"],
		repository_ids: ["来源代码仓库 ID", "可选。代码仓库的数字 ID。"],
		refs: ["来源引用", "可选。通配符，例如 refs/heads/main 或 refs/tags/v*。"],
	},
	noSource: "无，因此不接受任何签名",
	root: "信任根",
	rootWhy: "“cosign trusted-root create”生成的 JSON 文档；使用公共实例时请加上“--with-default-services”。镜像仓库不会自行获取。",
	invalidRoot: "这不是有效的 JSON。",
	delete: "删除",
	deleteTitle: (/** @type {string} */ name) => `删除签名者 ${name}？`,
	deleteWhy: "其签名将不再视为已验证。",
	inUse: "有策略正在使用此签名者。请先将其从账户及其软件包的策略中移除。",
};
