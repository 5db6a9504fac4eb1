// The Chinese texts of site/admin_jobs.js.

/** @type {Record<string, string>} */
const JOBS = {
	"bootstrap": "初始化和心跳",
	"secrets": "密钥维护",
	"reconcile": "副本修复",
	"gc": "垃圾回收",
	"permission changes": "清理权限变更记录",
	"retention": "执行保留规则",
	"download totals": "下载量汇总",
	"pull records": "拉取记录",
	"usage totals": "用量汇总",
	"cache eviction": "缓存淘汰",
	"quota totals": "配额汇总",
	"group mappings": "应用组映射",
	"webhooks": "生成 Webhook 消息",
	"webhooks due": "投递 Webhook",
	"verdicts": "评估拉取策略",
	"scans": "维护扫描队列",
	"security summaries": "安全状况汇总",
	"forges": "代码托管平台同步",
	"sign-in renewal": "登录续期",
	"directories": "目录同步",
	"moves": "数据再平衡",
	"progress": "再平衡进度",
	"rollout": "滚动更新",
	"starts": "重启后检查",
	"problems": "问题检测",
	"bucket marker": "检查存储桶标记",
	"bucket figures": "存储桶统计",
	"bucket work": "存储桶传输",
	"bucket tiering": "存储桶分层",
	"bucket audit": "存储桶核对",
	"bucket deletion": "存储桶清理",
	"requested checks": "手动检查",
	"requested syncs": "手动同步",
	"reports": "状态报告",
};

export const texts = {
	checks: "一致性检查",
	syncs: "代码托管平台同步",
	jobs: "后台任务",
	// Logs and metrics use the English name.
	job: (/** @type {string} */ name) => (name in JOBS ? `${JOBS[name]}（${name}）` : name),
	why: {
		checks: "将数据库与所有磁盘上的副本进行比对，不做任何更改。",
		syncs: "从 GitHub 和 keeper.forges 所列的平台更新成员、团队和代码仓库。",
	},
	check: "开始检查",
	preview: "预览",
	sync: "立即同步",
	states: {
		queued: "排队中", running: "运行中", completed: "已完成", failed: "失败",
		ok: "正常", failing: "出错", stalled: "停滞", waiting: "等待中", unknown: "未知",
	},
	phases: {
		daemons: "正在等待存储服务", repairs: "正在等待修复",
		database: "正在检查数据库", replicas: "正在比对分区",
	},
	remaining: (/** @type {string} */ n) => `：剩余 ${n} 个`,
	summary: (/** @type {string} */ n, /** @type {string} */ parts, /** @type {string} */ copies) =>
		`发现 ${n} 个问题。已比对 ${parts} 个分区、${copies} 个副本。`,
	finding: "问题",
	warning: "警告",
	/** @type {Record<string, (n: string) => string>} */
	warnings: {
		postgresql_has_no_synchronous_standby: () => "镜像层有副本，但数据库没有。请备份数据库。",
		partition_owes_copies: n => `仍缺少副本的分区：${n}`,
		leftover_access: n => `需要检查的遗留权限：${n}`,
	},
	omitted: (/** @type {string} */ n) => `已省略 ${n} 行`,
	state: "状态",
	success: "最近成功",
	backlog: "积压",
	unreported: "不包括正在启动的 keeper。",
	noKeeper: "没有 keeper 报告其任务。",
};
