// The English texts of site/snippets.js.

export const snippets = {
	title: "Use this image",
	ctrPassword: "When ctr asks for a password, enter a read:packages token.",
	secret: "Create the pull secret first, with a read:packages token in $TOKEN.",
	logIn: "This package is not public. How to log in",
};
