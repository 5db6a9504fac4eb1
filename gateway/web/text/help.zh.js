// The Chinese texts of site/help.js. They may contain `code` and [label](URL) markup.

export const help = {
	title: "帮助",
	onThisPage: "本页内容",

	privateCa: "使用自签名证书或私有 CA？请先完成此步骤",
	privateCaHow: "向站点管理员索取 CA 证书（deploy/up 将其写入 var/tls/ca.crt），并保存为 ca.crt。然后在 Linux 上运行：",
	loginCa: "在其他系统上，请将其加入系统信任的证书。packhouse login 需要加上 --ca ca.crt。",
	logIn: "登录",
	logInScript: "在脚本中，令牌保存在变量 `TOKEN` 里：",

	push: "推送",
	pushHow: "镜像名称以本仓库的地址和所有者开头。所有者是您本人或一个组织。推送时会自动创建软件包。",
	pushWho: "新的软件包是私有的，除非组织另有规定：起初只有您和组织的所有者可以拉取。",

	pull: "拉取",

	topics: [
		["start", "入门", "[快速入门](/docs/quick-start-zh.md)、[投入生产](/docs/production.md)、[从 ghcr.io 迁移](/docs/moving-from-ghcr.md)、[从 Harbor 迁移](/docs/moving-from-harbor.md)"],
		["labels", "描述镜像", "[标记和注解](/docs/quick-start-zh.md#6-用标记描述镜像)"],
		["link", "共享软件包", "[可见性](/docs/quick-start-zh.md#7-设置可见性)、[关联代码仓库](/docs/access.md#linked-repositories)"],
		["workflows", "从 CI 推送", "[工作流令牌](/docs/quick-start-zh.md#8-在-ci-中使用工作流令牌)"],
		["kubernetes", "Kubernetes", "[拉取私有镜像](/docs/ci-authentication.md#kubernetes-pulls-without-secrets)"],
		["rules", "推送或拉取被拒绝", "[配额](/docs/quotas.md)、[拉取策略](/docs/pull-policies.md)"],
		["client", "命令行", "[packhouse 命令](/docs/command-line.md)"],
		["api", "REST API", "[API 参考](/docs/api/README.md)、[OpenAPI 描述](/api/v3/openapi.json)"],
	],

	limits: "限制",
	layer: "最大的层",
	manifest: "最大的清单",
	requests: "有账户的请求",
	requestsWithoutAccount: "匿名请求（每个地址）",
	packagesAndTags: "软件包、版本、标签",
	anyNumber: "不限",
	perMinute: (/** @type {string} */ rate) => `每分钟 ${rate} 次`,

	errors: "错误",
	errorsHow: "以下是常见的客户端错误及解决办法。更多内容请参见[故障排查](/docs/troubleshooting.md)。",
	errorList: /** @type {[string, string][]} */ ([
		["authentication required", "请用令牌[登录](#log-in)。账户密码不能代替令牌。"],
		[
			"the token provided has expired",
			"请[创建新令牌](/settings/tokens/new)并重新登录。`was revoked`（已撤销）时也一样。",
		],
		[
			"requested access to the resource is denied",
			"您无权读取此软件包，或者它不存在；只有能为该所有者创建软件包的人才会得知是哪一种。软件包的管理员可以授权。",
		],
		["you need the write role on the package", "您可以拉取，但不能推送。软件包的管理员可以更改。"],
		[
			"does not have the scope write:packages",
			"此令牌只能拉取。请[创建可以推送的令牌](/settings/tokens/new?scopes=write:packages)。",
		],
		["the token provided is limited to other packages", "请创建包含此软件包的令牌。"],
		["image names must have the form OWNER/NAME", "名称中缺少所有者。错误信息中有完整的名称。"],
		["no user or organization named", "名称的第一部分必须是本仓库的账户。"],
		["manifest unknown", "没有这个标签或摘要。如果已被删除，可能还能在已删除的版本中恢复。"],
		["name unknown", "没有这个软件包，或者您无权查看。"],
		["manifest references a manifest or blob unknown to registry", "镜像的一部分没有推送。请重新推送。"],
		["a blob must not exceed", "该层超过了[限制](#limits)。"],
		["too many requests", "[请求过于频繁](#limits)，请稍后重试。"],
		["the registry is read-only", "可以拉取，暂时不能推送。错误信息中有原因。"],
		["no space left on device", "镜像仓库的磁盘已满。可以拉取；需要运维人员腾出空间。"],
		["server gave HTTP response to HTTPS client", "此镜像仓库使用 HTTP。请在本页顶部选择客户端，[相应的命令](#log-in)已包含所需的选项或配置。"],
		[
			"certificate signed by unknown authority",
			"您的机器不认识镜像仓库证书的签发机构。请[安装 CA 证书](#log-in)。",
		],
	]),
	api: "REST API 的响应",
	statusList: /** @type {[string, string][]} */ ([
		["301", "名称已更改。新地址在 `Location` 头中。"],
		["307", "同上，用于修改操作：请重新发送到 `Location`。"],
		["400", "无法解析请求。错误信息指出了位置。"],
		["401", "请发送 `Authorization: Bearer TOKEN`，并使用有效的[令牌](/settings/tokens)。"],
		["403", "您的账户或令牌无权执行此操作。错误信息说明了所需的角色或权限范围。"],
		["404", "此地址没有内容，或者您无权查看。"],
		["405", "此地址不支持该操作，或者要删除的内容仍被需要。"],
		["409", "存在冲突，例如名称已被占用。错误信息说明了原因。"],
		["412", "已被他人先行更改。请重新查看。"],
		["413", "超过了[限制](#limits)。"],
		["422", "某个字段有误。`errors` 指出了字段和正确的写法。"],
		["429", "请求过多。`Retry-After` 头中有需要等待的秒数。"],
		["503", "镜像仓库暂时无法执行。错误信息说明了原因，请稍后重试。"],
	]),
};
