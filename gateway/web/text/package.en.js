// The English texts of site/package.js.

const overview = {
	description: "Description",
	repository: "Repository",
	missing: (/** @type {string} */ reference) => `This package has no version “${reference}”.`,
};
