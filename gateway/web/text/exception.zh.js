// The Chinese texts of site/exception.js.
export const texts = {
	add: "添加例外",
	edit: "编辑例外",
	apply: "应用",
	subject: "漏洞或摘要",
	subjectWhy: "填写漏洞（例如 CVE-2021-44228）时，策略在所有版本中忽略它。填写摘要时，该版本不受任何规则限制。",
	oneId: "请输入一个漏洞编号（例如 CVE-2021-44228）或一个摘要。每项需要单独的例外。",
	shortDigest: "请输入完整的摘要。",
	packagesWhy: "通配符，例如 prod/*，用逗号分隔。留空表示所有软件包。",
	reason: "原因",
	until: "到期时间",
	untilWhy: "按您所在的时区。留空表示永久有效。",
	past: "请输入将来的时间。",
	addTo: "为此软件包添加到",
	policyOf: (/** @type {string} */ name) => `${name} 的策略`,
	choosePolicy: "请选择一个策略。",
	noPolicy: (/** @type {string} */ owner) => `您能更改的策略中没有相关规则。只有 ${owner} 的所有者才能为其策略添加例外。`,
};
