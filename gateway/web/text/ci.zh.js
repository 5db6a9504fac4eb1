// The Chinese texts of site/ci.js.
const texts = {
	title: "设置 CI",
	why: "作业使用所在平台的 OIDC 令牌登录，无需保存密钥。",
	platform: "平台",
	issuer: "签发者 URL",
	issuerWhy: "仅自托管服务器需要更改：GitHub 为 https://HOST/_services/token，GitLab 为 https://HOST。",
	source: "平台上的代码仓库",
	sourceWhy: "例如 acme/web。输入 acme/* 表示 acme 的所有代码仓库。",
	id: "其所有者的数字 ID",
	branchRule: "只能使用英文字母、数字、下划线、句点、连字符和斜杠。",
	idRule: "请输入数字 ID，而不是名称。",
	idWhy: {
		github: "即 https://api.github.com/users/OWNER 中的 id 字段。该 ID 可防止他人日后冒用同一名称。",
		gitlab: "即项目所在群组的 ID。该 ID 可防止他人日后冒用同一名称。",
	},
	target: "本镜像仓库中的代码仓库",
	targetWhy: "OWNER/NAME。如果与平台上的名称相同，请留空。",
	branch: "可以推送的分支",
	branchWhy: "此分支以及以 v 开头的标签上的作业可以推送，其他作业只能拉取。",
	done: (/** @type {string} */ platform) => `${platform} 已设置完成`,
	disabled: "此身份提供商已禁用。启用之前，作业无法登录。",
	register: (/** @type {string} */ repository) =>
		`作业代表 ${repository} 操作，该代码仓库必须已在其所有者的“代码仓库”页注册。作业可以创建软件包，也可以使用已向该代码仓库授予 Actions 权限的软件包。`,
	copyFiles: "将 Packhouse 源代码中的 deploy/ci 目录复制到您的代码仓库，并添加以下文件：",
	copy: "复制工作流",
};
