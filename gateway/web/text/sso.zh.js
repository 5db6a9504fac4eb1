// The Chinese texts of site/sso.js.
export const texts = {
	issuer: "身份提供商",
	issuerWhy: "组织成员在此登录。由站点管理员设置。更换后，下面的所有授权都会失效。",
	noIssuer: "无",
	noIssuers: "此镜像仓库尚未设置：站点管理员可以设置。",
	required: "谁必须在那里登录",
	requiredWhy: "其他人只能看到公开内容，令牌只有经其所有者授权才有效。这对您也适用：请先通过身份提供商登录。",
	requiredChoices: {false: "无人", true: "所有成员"},
	age: "登录最长有效期",
	ageWhy: "要求单点登录时，上次登录或续期早于此期限的成员及其令牌将无法访问，直到重新登录。",
	address: "成员登录地址",
	tokens: "已授权的令牌",
	noTokens: "还没有已授权的令牌。每个人可以在自己的令牌页面授权。",
	person: "人员",
	token: "令牌",
	authorized: "授权时间",
	withdraw: "撤回",
};
