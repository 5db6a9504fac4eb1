// The English texts of site/package_table.js.
export const texts = {
	tag: "Tag",
	vulnerabilities: "Vulnerabilities",
	vulnerabilitiesWhy: "In the version that has this tag",
	allVersions: "Vulnerabilities in all versions",
	size: "Size",
	sizeWhy: "All versions, including the layers that are shared with other packages",
	pulls: "Pulls in 30 days",
};
