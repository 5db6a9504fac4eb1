// The Chinese texts of site/checklist.js. A step has a title, an explanation and the text of its link.
const texts = {
	title: "设置您的镜像仓库",
	user: ["创建用户", "每位用户会获得一个设置密码的链接，以及自己的软件包命名空间。", "添加用户"],
	organization: ["创建组织", "组织的成员和团队可以共享软件包。", "添加组织"],
	ci: ["连接 CI", "让 GitHub Actions 或 GitLab CI 无需保存密钥即可推送。", "设置 CI"],
	done: "已完成",
	dismiss: "不再显示",
};
