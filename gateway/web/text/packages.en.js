// The English texts of site/packages.js.
const texts = {
	hidden: (/** @type {string} */ org) =>
		`${org} requires single sign-on. Its private and internal packages are hidden until you sign in.`,
	repository: "Repository",
	repositoryLike: "A repository name, such as acme/web",
	creator: "Creator",
};
