// The Chinese texts of site/admin_sign_in.js.
const texts = {
	title: "登录规则",
	passwords: "允许使用密码登录",
	passwordsWhy: "关闭后，除应急账户外，所有使用本地密码登录的用户都将退出。令牌继续有效。",
	strong: "在 API 中拒绝容易猜到的密码",
	strongWhy: "网页界面始终会拒绝此类密码。已有的密码继续有效。",
	emergency: "应急账户",
	emergencyWhy: "用户名，以逗号分隔。这些账户始终可以使用密码，且不受登录有效期的限制。",
	age: "登录有效期",
	ageWhy: "例如 30d。超过此时间后，用户的令牌将停止工作，直到该用户重新登录。留空表示不限制。",
	lifetime: "个人令牌的最长有效期",
	lifetimeWhy: "例如 90d。留空表示不限制。",
	devices: "允许设备登录",
	devicesWhy: "用户在浏览器中批准 packhouse login。关闭后，已有的令牌继续有效。",
	invitations: "允许组织所有者邀请新用户",
	invitationsWhy: "受邀者可以创建账户，并因此可以读取内部软件包。关闭后，所有待处理的邀请都将被删除。",
};
