// The Chinese texts of site/login.js.
export const texts = {
	or: "或",
	directory: "如果您在公司目录中有账户，请使用其用户名和密码。",
	noPassword: "还没有密码，或者忘记了？站点管理员可以给您发送设置密码的链接。",
	nameTaken: "此用户名已被使用",
	newAccount: "创建单独的账户",
	emergency: "使用应急账户登录",
	passwordsOff: "只有应急账户可以使用本地密码登录。",
	choosePassword: "设置密码",
	passwordRule: "至少 10 个字符。如果您已在别处登录，那些会话将会退出。",
	setPassword: "设置密码",
	noSetup: "链接不完整",
	noSetupWhy: "请打开站点管理员发给您的完整链接，直到最后一个字符。",
	passwordSet: "密码已设置，请登录。",
	usedSetup: "此链接已失效",
	usedSetupWhy: "链接已过期或已被使用。如果您还没有设置密码，请向站点管理员索取新链接。",
};
