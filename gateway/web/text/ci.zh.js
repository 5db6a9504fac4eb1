// The Chinese texts of site/ci.js.
export const texts = {
	title: "设置 CI",
	why: "作业使用所在平台的 OIDC 令牌登录，无需保存密钥。",
	platform: "平台",
	issuer: "签发者 URL",
	issuerWhy: "仅自托管服务器需要更改：GitHub 为 https://HOST/_services/token，GitLab 为 https://HOST。",
	source: "平台上的代码仓库",
	sourceWhy: "例如 acme/web，大小写须与平台上一致，且不含 .git。输入 acme/* 表示 acme 的所有代码仓库。",
	id: "其所有者的数字 ID",
	branchRule: "请输入分支名称，例如 main 或 release/1.0，而不是标签或通配符。",
	idRule: "请输入数字 ID，而不是名称。",
	idWhy: {
		github: "即 https://api.github.com/users/OWNER 中的 id 字段。该 ID 可防止他人日后冒用同一名称。",
		gitlab: "即项目所在群组的 ID。该 ID 可防止他人日后冒用同一名称。",
	},
	target: "本镜像仓库中的代码仓库",
	targetWhy: "OWNER/NAME。如果与平台上的名称相同，请留空。",
	branch: "可以推送的分支",
	branchWhy: "此分支以及以 v 开头的标签上的作业可以推送，其他作业只能拉取。这将替换同一名称或通配符的原有规则。",
	replaced: (/** @type {number} */ n) => `已替换 ${n} 条原有规则。`,
	narrower: (/** @type {string} */ names) => `${names} 的原有规则仍然有效，且优先适用。如需更改，请使用该名称重复此设置。`,
	hides: (/** @type {number} */ rule) => `新规则排在最前，因此该身份提供商的第 ${rule} 条规则不再生效。请将其上移或删除。`,
	stillPushes: (/** @type {number} */ rule, /** @type {string} */ audience) =>
		`受众 ${audience} 的第 ${rule} 条规则可能仍允许其他作业推送。请检查所有者 ID 和代码仓库名称的大小写，或编辑该规则。`,
	register: "在新代码仓库首次运行作业时自动注册",
	names: "要注册的代码仓库",
	namesWhy: "不含所有者的名称，例如 web, api。随后可以授予它们对现有软件包的访问权限。",
	noOwner: (/** @type {string} */ owner) => `本镜像仓库中没有名为 ${owner} 的组织或用户。请先创建，或在此输入其他所有者的代码仓库。`,
	finish: (/** @type {string} */ platform) => `完成 ${platform} 的设置`,
	disabled: "此身份提供商已禁用。启用之前，作业无法登录。",
	suspended: (/** @type {string} */ owner) => `${owner} 已被停用，其作业无法登录。`,
	ownersOnly: (/** @type {string} */ owner, /** @type {string} */ names) =>
		`作业无法创建 ${names}，因为 ${owner} 的“谁可以创建软件包”设为“仅所有者”。所有者可以先推送第一个版本，再重复此设置以授予写入权限；也可以允许成员和作业创建软件包：`,
	moved: (/** @type {string} */ name, /** @type {string} */ current) =>
		`软件包 ${name} 已移至 ${current}，原名称不接受推送。请在下面的文件中使用新名称。`,
	exists: (/** @type {string} */ repository, /** @type {string} */ name) => `软件包 ${name} 已存在，${repository} 的作业无法向其推送。`,
	grant: "授予写入权限",
	granted: (/** @type {string} */ repository, /** @type {string} */ name) => `${repository} 的作业现在可以向 ${name} 推送。`,
	askOwner: (/** @type {string} */ owner, /** @type {string} */ repository) =>
		`规则已保存，但您的账户无法确认 ${repository} 的作业能否推送。如果不能，${owner} 的管理者必须运行：`,
	registerPage: (/** @type {boolean} */ organization) =>
		`也可以在${organization ? "组织" : "个人设置"}的“代码仓库”页面注册该代码仓库。`,
	renamed: (/** @type {string} */ name, /** @type {string} */ current) =>
		`软件包 ${name} 已重命名为 ${current}，因此下面的文件会推送到新名称。`,
	others: (/** @type {string} */ owner) =>
		`同一文件适用于每个代码仓库。如需添加其他代码仓库，请重复此设置，或运行“packhouse repo add ${owner}/NAME”。`,
	automatic: (/** @type {string} */ owner) =>
		`同一文件适用于 ${owner} 的每个代码仓库。要向现有软件包推送，代码仓库需要拥有该软件包的角色。`,
	addFile: (/** @type {string} */ url) => `将此文件添加到含有 Dockerfile 的代码仓库。运行器必须能够访问 ${url}，且 Docker 必须信任该地址。`,
	copy: "复制工作流",
};
