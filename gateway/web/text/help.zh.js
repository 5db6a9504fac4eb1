// The Chinese texts of site/help.js. They may contain `code` and [label](URL) markup.

const help = {
	title: "帮助",
	onThisPage: "本页内容",
	saysHello: "Says hello",

	logIn: "登录",
	logInHow:
		"`docker login` 的密码是令牌，不是您的账号密码。请先[创建令牌](/settings/tokens/new?scopes=write:packages&description=docker)，然后用它登录：",
	logInScript: "在脚本中，令牌保存在变量 `TOKEN` 里：",
	plainHttp:
		"此镜像仓库没有使用 https。在其他机器上，需要在 `/etc/docker/daemon.json` 中加入以下内容并重启 docker：",

	push: "推送",
	pushHow: "镜像名称以本仓库的地址和所有者开头。所有者是您本人或一个组织。推送时会自动创建软件包。",
	pushWho: "新的软件包是私有的，除非组织另有规定：起初只有您和组织的所有者可以拉取。",

	pull: "按标签或摘要拉取",
	pullByTag: "标签可以移到更新的镜像：",
	pullByDigest: "摘要始终指向同一镜像。每个版本的页面上都有它的摘要，推送或拉取之后 docker 也能显示完整名称：",
	pullDigestFor: "该名称可用于 `docker pull`，也可以写在 Dockerfile 的 `FROM` 之后。",

	labels: "描述镜像",
	labelsHow: "软件包会显示 `latest` 镜像的标签（label）内容；没有 `latest` 时，使用版本号最高的正式版本，其次是最新的镜像。在 Dockerfile 中：",
	labelList: /** @type {[string, string][]} */ ([
		["org.opencontainers.image.description", "用途说明，纯文本，最多 512 个字符"],
		["org.opencontainers.image.licenses", "许可证，如 `Apache-2.0`，最多 256 个字符"],
		["org.opencontainers.image.source", "源代码地址，用于[关联](#link)代码仓库"],
	]),
	labelLimits:
		"版本页面会列出全部 label：最多 128 个，每个最多 1,024 个字符，总共 16 KiB。超出部分会被截断，但不会导致推送失败。",

	platforms: "多平台镜像",
	platformsHow:
		"多平台镜像是一个索引，它用注解代替 label。如果没有注解，则显示其所有镜像的 label 中相同的内容。",

	link: "关联源代码仓库",
	linkHow:
		"推送镜像时，把 label `org.opencontainers.image.source` 设为本仓库已知、且您可以写入的代码仓库的地址。也可以在软件包设置中关联。",
	linkWhat: "之后软件包会显示来源和 README，该代码仓库的工作流可以推送，两者还可以使用相同的访问权限。",

	workflows: "工作流",
	workflowsHow:
		"[创建令牌](/settings/tokens/new?scopes=write:packages&description=workflow)，只允许推送到这一个软件包，并保存为密钥 `REGISTRY_TOKEN`。在 GitHub Actions 中：",
	workflowsWithoutSecret:
		"不使用密钥：带有 `permissions: {id-token: write}` 的任务可以证明自己的身份，并获得随任务失效的令牌。站点管理员需要先为此受众（audience）接受该身份提供商：",

	limits: "限制",
	layer: "最大的层",
	manifest: "最大的清单",
	requests: "有账号的请求",
	requestsWithoutAccount: "没有账号的请求（每个地址）",
	packagesAndTags: "软件包、版本、标签",
	anyNumber: "不限",
	perMinute: (/** @type {string} */ rate) => `每分钟 ${rate} 次`,

	errors: "错误",
	errorsHow: "客户端显示的信息，以及解决办法：",
	errorList: /** @type {[string, string][]} */ ([
		["authentication required", "请用令牌[登录](#log-in)。账号密码不能代替令牌。"],
		[
			"the token provided has expired",
			"请[创建新令牌](/settings/tokens/new)并重新登录。`was revoked`（已撤销）时也一样。",
		],
		[
			"requested access to the resource is denied",
			"您无权读取此软件包，或者它不存在；不会告诉您是哪一种。软件包的管理员可以授权。",
		],
		["you need the write role on the package", "您可以拉取，但不能推送。软件包的管理员可以更改。"],
		[
			"does not have the scope write:packages",
			"此令牌只能拉取。请[创建可以推送的令牌](/settings/tokens/new?scopes=write:packages)。",
		],
		["the token provided is limited to other packages", "请创建包含此软件包的令牌。"],
		["image names must have the form OWNER/NAME", "名称中缺少所有者。错误信息中有完整的名称。"],
		["no user or organization named", "名称的第一部分必须是本仓库的账号。"],
		["manifest unknown", "没有这个标签或摘要。如果已被删除，可能还能在已删除的版本中恢复。"],
		["name unknown", "没有这个软件包，或者您无权查看。"],
		["manifest references a manifest or blob unknown to registry", "镜像的一部分没有推送。请重新推送。"],
		["a blob must not exceed", "该层超过了[限制](#limits)。"],
		["too many requests", "请稍候：有[次数限制](#limits)。"],
		["the registry is read-only", "可以拉取，暂时不能推送。错误信息中有原因。"],
		["no space left on device", "镜像仓库的磁盘已满。可以拉取；需要运维人员腾出空间。"],
		["server gave HTTP response to HTTPS client", "此镜像仓库没有使用 https：请看[登录](#log-in)。"],
		[
			"certificate signed by unknown authority",
			"您的机器不认识镜像仓库证书的签发机构。请向运维人员索取该机构的证书文件。",
		],
	]),
	api: "REST API 的响应",
	statusList: /** @type {[string, string][]} */ ([
		["301", "名称已更改。新地址在 `Location` 头中。"],
		["307", "同上，用于修改操作：请重新发送到 `Location`。"],
		["400", "无法解析请求。错误信息指出了位置。"],
		["401", "请发送 `Authorization: Bearer TOKEN`，并使用有效的[令牌](/settings/tokens)。"],
		["403", "您的账号或令牌无权执行此操作。错误信息说明了所需的角色或权限范围。"],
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
