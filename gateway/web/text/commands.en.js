// The English texts of site/commands.js.
export const texts = {
	copy: "Copy snippet",
	http: "Once per machine: allow plain HTTP",
	httpHow:
		"Add this setting to /etc/docker/daemon.json, and reload Docker. " +
		"In Docker Desktop, add it under Settings > Docker Engine.",
	certificate: "Certificate error?",
	logIn: "Log in with a token as the password. ",
	withBrowser: "Or, with the packhouse client, log in through your browser: ",
	install: "Install the client",
};
