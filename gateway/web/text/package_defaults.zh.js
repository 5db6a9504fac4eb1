// The Chinese texts of site/package_defaults.js.
export const texts = {
	makers: "谁可以创建软件包",
	makersWhy: "以新名称推送软件包即创建它。",
	makersChoices: {true: "所有成员", false: "仅所有者"},
	visibilities: "允许的可见性",
	visibilitiesWhy: "已是其他可见性的软件包保持不变。",
	first: "新软件包的可见性",
	firstWhy: "直到软件包的管理员更改为止。",
	inherits: "新软件包的访问权限",
	inheritsWhy: "适用于创建时已关联仓库的软件包。管理员可以逐个更改。",
	inheritsChoices: {true: "与其仓库相同", false: "使用自己的列表"},
	lifetime: "令牌最长有效期",
	lifetimeWhy: "创建时间早于此期限的个人令牌（包括现有令牌）只能读取本组织的公开内容。",
	base: "每个成员的权限",
	baseWhy: "适用于组织的所有仓库，以及继承其访问权限的软件包。",
	baseChoices: {none: "无", read: "读取", write: "读取和写入", admin: "管理"},
};
