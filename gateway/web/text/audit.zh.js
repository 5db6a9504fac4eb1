// The Chinese texts of site/audit.js.

const log = {
	find: "必须全部满足的条件",
	terms: "actor:ada, action:package.create, org:acme, package:acme/web, tag:1.0, created:2026-01-01..2026-01-31, token_last_eight:3dK9x2Ab",
	download: "下载全部",
	downloadFound: "下载这些",
	when: "时间",
	who: "操作者",
	from: "来源和令牌",
	what: "操作",
	where: "对象",
	itself: "镜像仓库",
	nothing: "没有符合条件的记录。",
};
