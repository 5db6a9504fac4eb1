// The Chinese texts of site/packages.js.
const texts = {
	hidden: (/** @type {string} */ org) => `${org} 要求单点登录：其非公开的软件包已隐藏。`,
	repository: "代码仓库",
	repositoryLike: "代码仓库的名称，前面是所有者和斜杠",
	creator: "创建者",
};
