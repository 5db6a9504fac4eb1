// The Chinese texts of site/repository.js.
export const texts = {
	register: "注册代码仓库",
	registerWhy: (/** @type {string} */ owner) =>
		`Packhouse 不存储源代码。注册代码仓库后，可以将 ${owner} 的软件包与其关联，并向其用户和 CI 作业授权。`,
	notMember: (/** @type {string} */ owner) => `您不是 ${owner} 的成员，因此无法在其中注册代码仓库。`,
	edit: "编辑代码仓库",
	nameRule: "最多 100 个字符，可使用字母、数字、句点、连字符和下划线。",
	description: "说明（可选）",
	source: "源代码 URL（可选）",
	sourceWhy: "推送的镜像若在 org.opencontainers.image.source 标记中包含此 URL，软件包将自动关联。",
	sourceOwners: "只有组织的所有者可以设置源代码 URL。",
	sourceTaken: "另一个代码仓库已使用此 URL。",
	sourceRule: "请输入 URL，例如 https://github.com/acme/web。",
	visibilityWhy: "决定谁能看到该代码仓库。软件包不继承此设置。",
	link: "关联代码仓库",
	linkWhy: "软件包将显示代码仓库的说明和 README。您需要拥有该代码仓库的写入角色。",
	repository: "代码仓库名称或 URL",
	registerThis: "注册此代码仓库…",
	unknown: (/** @type {string} */ name) => `“${name}”尚未注册，或您无权访问。您可以在下方注册。`,
	otherOwner: (/** @type {string} */ owner) => `代码仓库必须属于 ${owner}。`,
};
