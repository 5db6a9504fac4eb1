// The Chinese texts of site/delegation.js.
export const texts = {
	about: "以下项目以其创建者的名义生效。创建者失去访问权限后，大多数项目会停止工作（状态为“已禁用”）。机器人令牌、锁定、用户组映射和已重命名软件包的别名除外：它们继续有效，并移交给命名空间的所有者（状态为“已移交给所有者”）。如果创建者只是登录过期，工作流令牌、Webhook 和远程仓库也是如此。",
	creator: "创建者",
	creatorLogin: "创建者的用户名",
	state: "状态",
	anyState: "所有状态",
	states: {active: "有效", disabled: "已禁用", inherited: "已移交给所有者"},
	expires: "到期时间",
	kinds: {
		workflow_token: "工作流令牌",
		codespace_token: "Codespace 令牌",
		robot_token: "机器人令牌",
		issuer_rule: "签发者规则",
		personal_token: "个人令牌",
		invitation: "邀请",
		password_link: "密码设置链接",
		webhook: "Webhook",
		alias: "别名",
		group_mapping: "用户组映射",
		hold: "锁定",
		remote: "远程镜像仓库",
	},
	/** @type {Record<string, string>} */
	remoteModes: {cache: "缓存该镜像仓库的镜像", pull: "从该镜像仓库拉取镜像", push: "向该镜像仓库推送镜像"},
	allPackages: "所有软件包",
	none: "未找到委托",
	actions: {"take-over": "接管", revoke: "撤销"},
	confirm: {
		"take-over": (/** @type {number} */ n) => `接管 ${n} 项委托？`,
		revoke: (/** @type {number} */ n) => `撤销 ${n} 项委托？`,
	},
	effect: {
		"take-over": "您将成为创建者，已禁用的项目将恢复生效。原创建者可能仍持有令牌，或仍控制 Webhook 的接收方或别名所指向的镜像。远程镜像仓库可能会失去访问私有网络的权限，站点管理员可以恢复该权限。",
		revoke: "令牌、Webhook、复制规则、链接和别名将永久失效。缓存将停用，其登录凭据将被删除。保留规则可能会删除此前被锁定的镜像。",
	},
};
