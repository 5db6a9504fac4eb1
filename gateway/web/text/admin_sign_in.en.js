// The English texts of site/admin_sign_in.js.
const texts = {
	title: "Sign-in policy",
	passwords: "Allow password sign-in",
	passwordsWhy: "If you turn this off, everyone who signed in with a local password is signed out, except for emergency accounts. Tokens keep working.",
	strong: "Refuse guessable passwords in the API",
	strongWhy: "The web UI always refuses them. Existing passwords remain valid.",
	emergency: "Emergency accounts",
	emergencyWhy: "Usernames, separated by commas. They can always use their password, and are exempt from the maximum sign-in age.",
	age: "Maximum sign-in age",
	ageWhy: "A duration such as 30d. After this time, a user's tokens stop working until the user signs in again. Leave empty for no limit.",
	lifetime: "Maximum lifetime of personal tokens",
	lifetimeWhy: "A duration such as 90d. Leave empty for no limit.",
	devices: "Allow device login",
	devicesWhy: "Users approve packhouse login in the browser. If you turn this off, existing tokens keep working.",
	invitations: "Allow organization owners to invite new people",
	invitationsWhy: "An invited person can create an account, and can then read internal packages. Turning this off deletes all pending invitations.",
};
