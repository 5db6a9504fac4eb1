// The English texts of site/artifact.js.
const a = {
	chart: "Helm chart",
	chartVersion: "Chart version",
	appVersion: "App version",
	kubeVersion: "Kubernetes version",
	chartReadme: "Chart README",
	copyValues: "Copy values.yaml",
	artifact: "Artifact",
	type: "Artifact type",
	file: "File",
	mediaType: "Media type",
	download: "Download",
	browse: "Browse files",
	foreign: (/** @type {string} */ bytes) => ` stored here; foreign layers: ${bytes}`,
};
