// The Chinese texts of site/snippets.js.

export const snippets = {
	title: "使用此镜像",
	ctrPassword: "ctr 询问密码时，请输入具有 read:packages 权限的令牌。",
	secret: "请先创建拉取密钥，$TOKEN 为具有 read:packages 权限的令牌。",
	logIn: "此软件包未公开。如何登录",
};
