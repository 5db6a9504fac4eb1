// The Chinese texts of site/compare.js.
import {words} from "./core.js";

const texts = {
	title: "比较版本",
	compare: "比较",
	swap: "交换",
	base: "从",
	head: "到",
	how: "请输入标签或摘要。",
	notFound: "此软件包中没有该标签或摘要。",
	identical: "两个引用指向同一个版本。",
	change: "变更",
	layers: "层",
	step: "构建步骤",
	size: (/** @type {string} */ change) => `各层总大小：${change}`,
	download: (/** @type {string} */ bytes) => `已有第一个版本的客户端需要下载 ${bytes} 才能得到第二个版本。`,
	reordered: "共有的层顺序不同或有重复。",
	configuration: "配置",
	environment: "环境变量",
	labels: "标记",
	annotations: "注解",
	indexAnnotations: "索引注解",
	firstPlatforms: "只比较每个索引的前 100 个清单。",
	noCommonPlatform: "这两个版本没有可比较的共同平台。",
	platform: "平台",
	tabs: words({vulnerabilities: "漏洞", components: "组件", layers: "层", files: "文件", configuration: "配置"}),
	scansFailed: "未比较漏洞和组件。",
};
