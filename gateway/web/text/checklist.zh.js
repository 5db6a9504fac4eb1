// The Chinese texts of site/checklist.js. A step has a title, an explanation and the text of its link.
export const texts = {
	title: "设置您的镜像仓库",
	organization: ["创建组织", "组织的成员和团队可以共享软件包。", "添加组织"],
	ci: ["连接 CI", "让 GitHub Actions 或 GitLab CI 无需保存密钥即可推送。", "设置 CI"],
	done: "已完成",
	dismiss: "不再显示",
	push: ["推送镜像", "首次推送会创建一个私有软件包。", "查看命令"],
	colleague: ["邀请同事", "将链接发给同事，对方打开后即可设置密码。", "邀请"],
	share: ["共享软件包", "同事加入后，还需要读取角色才能拉取。", "管理访问权限"],
};
