// The English texts of site/sign_in_failed.js.

export const texts = {
	title: "Sign-in did not complete",
	linkPage: "the linking page",
	newPage: "the sign-up page",
	back: "Back to sign-in",
};
