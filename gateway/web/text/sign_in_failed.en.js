// The English texts of site/sign_in_failed.js.

export const texts = {
	title: "Sign-in did not complete",
	thisPage: "this page",
	back: "Back to sign-in",
};
