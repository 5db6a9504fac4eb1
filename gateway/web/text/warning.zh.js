// The Chinese texts of site/warning.js.
const texts = {
	problems: {
		no_storage: "镜像仓库还没有存储。",
		lost_layers: "部分层已丢失。",
		unreachable_disks: "至少有一个磁盘无法访问。",
		low_space: "有磁盘已满或即将用完。",
		other: "镜像仓库需要处理。",
	},
	open: "查看运行状况",
};
