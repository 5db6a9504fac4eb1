// The English texts of site/compare.js.
import {words} from "./core.js";

const texts = {
	title: "Compare versions",
	compare: "Compare",
	swap: "Swap",
	base: "From",
	head: "To",
	how: "Enter a tag or a digest.",
	notFound: "This package has no such tag or digest.",
	identical: "Both references point to the same version.",
	change: "Change",
	layers: "Layers",
	step: "Build step",
	size: (/** @type {string} */ change) => `Total size of the layers: ${change}`,
	download: (/** @type {string} */ bytes) => `A client that has the first version downloads ${bytes} to get the second.`,
	reordered: "The shared layers are in a different order or are repeated.",
	configuration: "Configuration",
	environment: "Environment",
	labels: "Labels",
	annotations: "Annotations",
	indexAnnotations: "Index annotations",
	firstPlatforms: "Only the first 100 manifests of each index are compared.",
	noCommonPlatform: "These versions have no platform in common whose files and layers can be compared.",
	platform: "Platform",
	tabs: words({vulnerabilities: "Vulnerabilities", components: "Components", layers: "Layers", files: "Files", configuration: "Configuration"}),
	scansFailed: "Vulnerabilities and components were not compared. ",
};
